import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { saveSnapshotFile } from './snapshot-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-snapshot-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('removes the temporary file if the rename fails', async () => {
  const taken = join(directory, 'taken');
  mkdirSync(join(taken, 'full'), { recursive: true });
  await expect(saveSnapshotFile(taken, (async function* () {})())).rejects.toThrow();
  expect(readdirSync(directory)).toEqual(['taken']);
});

test.each([
  ['is new', undefined],
  ['replaces a world-readable file', 'backup'],
  ['finds a world-readable temporary file', 'backup.part'],
])('only the owner can read a snapshot that %s', async (_case, existing) => {
  const own = mkdtempSync(join(directory, 'mode-'));
  if (existing !== undefined) {
    writeFileSync(join(own, existing), 'old');
    chmodSync(join(own, existing), 0o644);
  }
  const modeOf = (name: string): number => statSync(join(own, name)).mode & 0o777;
  let modeWhileWriting = 0;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('secret');
    modeWhileWriting = modeOf('backup.part');
  }
  await saveSnapshotFile(join(own, 'backup'), chunks());
  expect([modeWhileWriting, modeOf('backup')]).toEqual([0o600, 0o600]);
});
