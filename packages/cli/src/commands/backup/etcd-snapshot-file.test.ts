import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { summarizeSnapshot } from '@quorate/cluster/core/machine';
import { afterAll, expect, test } from 'vitest';
import { openSnapshotFile } from './etcd-snapshot-file.ts';

const directory = mkdtempSync(join(tmpdir(), 'quorate-etcd-file-'));
afterAll(() => rmSync(directory, { recursive: true }));

const PAGE = 4096;
const FNV_PRIME = 0x100000001b3n;

/** Builds an empty bbolt database: two meta pages, a freelist page and a root page without buckets. */
function database(): Buffer {
  const file = Buffer.alloc(4 * PAGE);
  for (const page of [0, 1, 2, 3]) file.writeUInt32LE(page, page * PAGE);
  for (const [page, kind] of [4, 4, 16, 2].entries()) file.writeUInt16LE(kind, page * PAGE + 8);
  for (const page of [0, 1]) {
    const meta = file.subarray(page * PAGE + 16, page * PAGE + 80);
    for (const [at, value] of [
      [0, 0xed0cdaed],
      [4, 2],
      [8, PAGE],
      [16, 3],
      [32, 2],
      [40, 4],
      [48, 2 - page],
    ] as const) {
      meta.writeUInt32LE(value, at);
    }
    let hash = 0xcbf29ce484222325n;
    for (const byte of meta.subarray(0, 56)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * FNV_PRIME);
    meta.writeBigUInt64LE(hash, 56);
  }
  return file;
}

const opened = async (content: Buffer, skipHashCheck = false) => {
  const file = join(directory, 'snapshot.db');
  writeFileSync(file, content);
  return await openSnapshotFile(file, { skipHashCheck });
};

test('detects an etcd snapshot by its content and verifies its trailing checksum', async () => {
  const content = database();
  const digest = createHash('sha256').update(content).digest();
  const whole = Buffer.concat([content, digest]);
  const snapshot = await opened(whole);
  expect(snapshot).toMatchObject({ fileBytes: whole.length, digest: digest.toString('hex'), etcdUsers: { users: [] } });
  expect(await summarizeSnapshot(snapshot.chunks())).toMatchObject({ revision: 1, keys: 0, leases: 0 });
  const changed = Buffer.from(whole);
  changed[3 * PAGE - 1]! ^= 1;
  await expect(opened(changed)).rejects.toThrow(/snapshot.db is damaged: its checksum does not match its content/);
});

test('accepts a database without a checksum only with skipHashCheck', async () => {
  await expect(opened(database())).rejects.toThrow(/has no checksum: it is truncated, or was copied/);
  expect((await opened(database(), true)).fileBytes).toBe(4 * PAGE);
  const cut = database().subarray(0, 3 * PAGE);
  await expect(opened(cut, true)).rejects.toThrow(/snapshot.db is truncated: expected 16384 bytes/);
});
