import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { expect, test, vi } from 'vitest';
import { ChangeLog, type LogPage, type LogPosition, logPageIn, writePoll } from './change-log.ts';

const FOLLOWED = { replicas: 3, namespace: 'names' };
const env = {
  clock: { monotonic: () => Instant.of(0) },
  timers: { at: () => ({ [Symbol.dispose]: () => {} }) },
} as unknown as ConstructorParameters<typeof ChangeLog>[0];

async function ask(changeLog: ChangeLog, heard: LogPosition): Promise<LogPage> {
  const writer = new ByteWriter(64);
  writePoll(FOLLOWED, heard, writer);
  return logPageIn(await changeLog.answer(new ByteReader(writer.take())))!;
}

const changed = (changeLog: ChangeLog, i: number, namespace = 'names') =>
  changeLog.note(3, { namespace, kind: 'register', key: `key ${i}`, state: Uint8Array.of(i % 256) });

test('a repeated poll returns the changes since the last one, for that store only', async () => {
  const changeLog = new ChangeLog(env, 'first');
  const heard = await ask(changeLog, { run: '', count: 0 });
  changed(changeLog, 1);
  changed(changeLog, 2, 'others');
  const told = await ask(changeLog, heard);
  expect(told.changed.map(({ key }) => key)).toEqual(['key 1']);
  changed(changeLog, 3);
  expect((await ask(changeLog, told)).changed.map(({ key }) => key)).toEqual(['key 3']);
});

test('changes of other stores neither wake a subscriber nor hide its own changes', async () => {
  const at = vi.fn(env.timers.at);
  const changeLog = new ChangeLog({ ...env, timers: { ...env.timers, at } }, 'first');
  const waiting = ask(changeLog, await ask(changeLog, { run: '', count: 0 }));
  for (let i = 0; i < 20_001; i++) await Promise.resolve(changed(changeLog, i, 'others'));
  changed(changeLog, 1);
  expect(await waiting).toMatchObject({ isMissing: false, changed: [{ key: 'key 1' }] });
  expect(at).toHaveBeenCalledOnce();
});

test('a subscriber whose position has left the log is told that it missed changes', async () => {
  const changeLog = new ChangeLog(env, 'first');
  const heard = await ask(changeLog, { run: '', count: 0 });
  for (let i = 0; i < 20_001; i++) changed(changeLog, i);
  expect((await ask(changeLog, heard)).isMissing).toBe(true);
});

test('a stopping node answers pending polls, and answers later ones immediately', async () => {
  const changeLog = new ChangeLog(env, 'first');
  const heard = await ask(changeLog, { run: '', count: 0 });
  const waiting = ask(changeLog, heard);
  changeLog[Symbol.dispose]();
  expect((await waiting).changed).toEqual([]);
  expect((await ask(changeLog, heard)).changed).toEqual([]);
});

test('the response of a release without change logs is ignored', () => {
  expect(
    logPageIn(Uint8Array.of(2, ...new TextEncoder().encode('this version does not know that question'))),
  ).toBeUndefined();
});
