/** Coordinators without the application's codec, on a backend that keeps what they store. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Codec, Coordinator } from '@quorate/engines';
import { type SqliteOptions, sqlite } from '@quorate/engines/sqlite';
import { expect, onTestFinished, test, vi } from 'vitest';

const codec: Codec = { encode: btoa, decode: atob };
const REFUSED = { reason: 'codec-required' };

function newFile(): (options?: SqliteOptions) => Coordinator<never> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-codec-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return (options) => {
    const shared = sqlite(join(directory, 'app.db'), { synchronous: 'normal', onWarning() {}, ...options });
    onTestFinished(() => shared.close());
    return shared as Coordinator<never>;
  };
}

const WRITES: Record<string, (shared: Coordinator<never>) => Promise<unknown>> = {
  jobs: (shared) =>
    Promise.any(Array.from({ length: 50 }, () => shared.queue('q').add('card'))).catch((all) =>
      Promise.reject(all.errors[0]),
    ),
  events: (shared) => shared.stream('s').append([{ key: 'k', body: 'card' }]),
  runs: (shared) => shared.workflow('w', async (_wf, _card: string) => {}).start('1', 'card'),
  schedules: (shared) => shared.queue('q').schedules.put('s', { everyMs: 60_000, input: 'card' }),
  settings: async (shared) => (await shared.settings('s', { card: '' })).set({ card: 'card' }),
};

test.each(Object.entries(WRITES))('%s are refused without the codec, with or without prepare()', async (_, write) => {
  const open = newFile();
  await open({ codec }).prepare();
  const prepared = open();
  await prepared.prepare();
  for (const shared of [prepared, open()]) {
    await expect(write(shared)).rejects.toMatchObject(REFUSED);
    await expect(write(shared)).rejects.toMatchObject(REFUSED);
    expect(await shared.lock('harmless').run(() => 'ran')).toBe('ran');
  }
  await write(open({ unencoded: true }));
});

test('a deployment can introduce a codec and remove it again', async () => {
  const open = newFile();
  const old = open();
  await old.prepare();
  await open({ codec }).prepare();
  await old.queue('q').add('during the deployment');
  await expect(open().queue('q').add('afterwards')).rejects.toMatchObject(REFUSED);
  expect([await old.admin.forgetCodec(), await old.admin.forgetCodec()]).toEqual([true, false]);
  await open().queue('q').add('without a codec');
});

test('a worker without the codec stores no error message in plain text', async () => {
  const open = newFile();
  const application = open({ codec });
  await application.prepare();
  const id = await open({ unencoded: true }).queue('q').add('early');
  const shared = open();
  await shared.prepare();
  shared.queue('q').work(() => Promise.reject(new Error('card 4242 declined')), { attemptsMax: 1 });
  await vi.waitFor(async () => expect((await application.queue('q').get(id))?.state).toBe('dead'), 5000);
  expect(JSON.stringify(await application.queue('q').get(id))).not.toContain('4242');
});
