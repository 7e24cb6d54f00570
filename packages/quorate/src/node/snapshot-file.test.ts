import { chmodSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, test } from 'vitest';
import { saveSnapshotFile, verifySnapshotFile } from './snapshot-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-snapshot-'));
afterAll(() => rmSync(directory, { recursive: true }));

test('removes the temporary file if the rename fails', async () => {
  const taken = join(directory, 'taken');
  async function* chunks(): AsyncGenerator<Uint8Array> {
    mkdirSync(join(taken, 'full'), { recursive: true });
    yield Buffer.from('content');
  }
  await expect(saveSnapshotFile(taken, chunks())).rejects.toMatchObject({ syscall: 'rename' });
  expect(readdirSync(directory)).toEqual(['taken']);
});

test('refuses a directory, or a path in a missing one, before it reads anything', async () => {
  const unread = { [Symbol.asyncIterator]: () => expect.unreachable() };
  await expect(saveSnapshotFile(directory, unread)).rejects.toThrow('it is a directory');
  await expect(saveSnapshotFile(join(directory, 'missing', 'backup'), unread)).rejects.toThrow('does not exist');
});

test('says so if a backup is a directory, or has been compressed', async () => {
  const file = join(mkdtempSync(join(directory, 'gzip-')), 'backup.gz');
  writeFileSync(file, gzipSync('content'));
  await expect(verifySnapshotFile(file)).rejects.toThrow('is compressed: unpack it with gunzip');
  await expect(verifySnapshotFile(directory)).rejects.toThrow('is a directory: pass a file');
});

test('overlapping saves to one name each leave a complete file', async () => {
  const file = join(mkdtempSync(join(directory, 'overlap-')), 'backup');
  async function* second(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('the second');
  }
  async function* first(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('first');
    const fileBytes = await saveSnapshotFile(file, second());
    expect(await verifySnapshotFile(file)).toMatchObject({ fileBytes });
  }
  const fileBytes = await saveSnapshotFile(file, first());
  expect(await verifySnapshotFile(file)).toMatchObject({ fileBytes });
});

test('removes only the temporary files that killed saves to the same name left behind', async () => {
  const own = mkdtempSync(join(directory, 'abandoned-'));
  for (const name of ['backup.part', 'backup.0123abcd.part', 'backup.old', 'backup.old.0123abcd.part']) {
    writeFileSync(join(own, name), 'old');
    utimesSync(join(own, name), 0, 0);
  }
  await saveSnapshotFile(join(own, 'backup'), (async function* () {})());
  expect(readdirSync(own).sort()).toEqual(['backup', 'backup.old', 'backup.old.0123abcd.part']);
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
    modeWhileWriting = modeOf(readdirSync(own).find((name) => name !== existing)!);
  }
  await saveSnapshotFile(join(own, 'backup'), chunks());
  expect([modeWhileWriting, modeOf('backup')]).toEqual([0o600, 0o600]);
});
