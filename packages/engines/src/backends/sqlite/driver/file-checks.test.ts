import { appendFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Instant } from '@quorate/patterns/base';
import { expect, onTestFinished, test } from 'vitest';
import { OpenLog } from './file-checks.ts';

/** Returns a log of one byte whose directory has been unchanged for long enough. */
async function settledLog(): Promise<{ path: string; log: OpenLog; time: { ms: number } }> {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const path = join(directory, 'app.db-wal');
  writeFileSync(path, 'a');
  writeFileSync(`${path}.new`, 'b');
  const time = { ms: 0 };
  const log = new OpenLog(path, { monotonic: () => Instant.of(time.ms) });
  log.check();
  time.ms += 50;
  await sleep(50);
  log.check();
  return { path, log, time };
}

test('the size of a log in an unchanged directory is read once a second', async () => {
  const { path, log, time } = await settledLog();
  appendFileSync(path, 'b');
  expect(log.check()).toBe(1);
  time.ms += 1000;
  expect(log.check()).toBe(2);
});

test('after a change of the directory, every check reads the log until a further change would be visible', async () => {
  const { path, log, time } = await settledLog();
  rmSync(`${path}.new`);
  const sizes = [0, 49, 1, 1].map((ms) => {
    time.ms += ms;
    appendFileSync(path, 'b');
    return log.check();
  });
  expect(sizes).toEqual([2, 3, 4, 4]);
});

test.each([
  ['deleted', (path: string) => rmSync(path)],
  ['replaced', (path: string) => renameSync(`${path}.new`, path)],
  ['deleted with its directory', (path: string) => rmSync(dirname(path), { recursive: true })],
])('a log that was %s fails the next check and all later ones', async (_what, damage) => {
  const { path, log, time } = await settledLog();
  damage(path);
  for (const ms of [0, 0, 100, 100, 2000]) {
    time.ms += ms;
    expect(() => log.check()).toThrow('deleted or replaced');
  }
});
