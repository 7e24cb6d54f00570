import { ByteReader, ByteWriter, Instant } from '@quorate/patterns/base';
import { expect, test, vi } from 'vitest';
import { type Heard, News, type Told, toldIn, writeFollowed } from './change-log.ts';

const FOLLOWED = { replicas: 3, namespace: 'names' };
const env = {
  clock: { monotonic: () => Instant.of(0) },
  timers: { at: () => ({ [Symbol.dispose]: () => {} }) },
} as unknown as ConstructorParameters<typeof News>[0];

async function ask(news: News, heard: Heard): Promise<Told> {
  const writer = new ByteWriter(64);
  writeFollowed(FOLLOWED, heard, writer);
  return toldIn(await news.answer(new ByteReader(writer.take())))!;
}

const changed = (news: News, i: number, namespace = 'names') =>
  news.note(3, { namespace, kind: 'register', key: `key ${i}`, state: Uint8Array.of(i % 256) });

test('whoever asks again hears what has changed since, of that store alone', async () => {
  const news = new News(env, 'first');
  const heard = await ask(news, { run: '', count: 0 });
  changed(news, 1);
  changed(news, 2, 'others');
  const told = await ask(news, heard);
  expect(told.changed.map(({ key }) => key)).toEqual(['key 1']);
  changed(news, 3);
  expect((await ask(news, told)).changed.map(({ key }) => key)).toEqual(['key 3']);
});

test('changes of other stores wake nobody, however many, and hide none of his own', async () => {
  const at = vi.fn(env.timers.at);
  const news = new News({ ...env, timers: { ...env.timers, at } }, 'first');
  const waiting = ask(news, await ask(news, { run: '', count: 0 }));
  for (let i = 0; i < 20_001; i++) await Promise.resolve(changed(news, i, 'others'));
  changed(news, 1);
  expect(await waiting).toMatchObject({ isMissing: false, changed: [{ key: 'key 1' }] });
  expect(at).toHaveBeenCalledOnce();
});

test('whoever has been away for more than is remembered is told so', async () => {
  const news = new News(env, 'first');
  const heard = await ask(news, { run: '', count: 0 });
  for (let i = 0; i < 20_001; i++) changed(news, i);
  expect((await ask(news, heard)).isMissing).toBe(true);
});

test('a process that stops answers whoever waits, and keeps nobody waiting after that', async () => {
  const news = new News(env, 'first');
  const heard = await ask(news, { run: '', count: 0 });
  const waiting = ask(news, heard);
  news[Symbol.dispose]();
  expect((await waiting).changed).toEqual([]);
  expect((await ask(news, heard)).changed).toEqual([]);
});

test('the answer of a release that does not know the question is none', () => {
  expect(
    toldIn(Uint8Array.of(2, ...new TextEncoder().encode('this version does not know that question'))),
  ).toBeUndefined();
});
