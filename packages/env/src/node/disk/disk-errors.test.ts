import fs, { mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { afterAll, expect, test } from 'vitest';
import { DiskError } from '../../disk.ts';
import { createNodeEnv } from '../index.ts';
import { diskError } from './disk-errors.ts';

const root = mkdtempSync(join(tmpdir(), 'quorate-disk-'));
const env = createNodeEnv({ log: { level: 'silent' } });
afterAll(() => {
  env[Symbol.dispose]();
  rmSync(root, { recursive: true });
});

test.each([
  ['ENOSPC', 'no-space'],
  ['EDQUOT', 'no-space'],
  ['EIO', 'io'],
  ['EROFS', 'permission-denied'],
  ['ENOENT', 'not-found'],
  ['EWHATEVER', 'other'],
])('%s maps to %s', (errno, code) => {
  const error = diskError('write to', '/x', Object.assign(new Error(`${errno}: it says`), { code: errno }));
  expect(error).toBeInstanceOf(DiskError);
  expect(error).toMatchObject({ code, path: '/x', message: `write to /x: ${errno}: it says` });
});

test.runIf(process.platform === 'linux').each([
  ['EDQUOT', 'no-space'],
  ['ESTALE', 'io'],
] as const)('%s, which Node.js reports only by number, maps to %s', (errno, code) => {
  const number = -constants.errno[errno];
  const cause = { errno: number, code: `Unknown system error ${number}`, syscall: 'write' };
  expect(diskError('write to', '/x', Object.assign(new Error('it says'), cause)).code).toBe(code);
});

test('syncDirectory succeeds if the file system does not support it, and rejects if the sync fails', async () => {
  const own = fs.fsync;
  const outcomes: unknown[] = [];
  for (const code of ['EINVAL', 'ENOTSUP', 'EIO']) {
    fs.fsync = ((_fd: number, done: (cause: Error) => void) =>
      done(Object.assign(new Error(`${code}: fsync`), { code }))) as typeof fs.fsync;
    syncBuiltinESMExports();
    outcomes.push(await env.disk.syncDirectory(root).catch((error: DiskError) => error.code));
  }
  fs.fsync = own;
  syncBuiltinESMExports();
  expect(outcomes).toEqual([undefined, undefined, 'io']);
});

test('makeDirectory reports a read-only file system as the cause', async () => {
  const own = fs.promises.mkdir;
  const refuse = (code: string): Promise<never> => Promise.reject(Object.assign(new Error(`${code}: mkdir`), { code }));
  // As on the real platform, only a non-recursive call with an existing parent reports the cause.
  fs.promises.mkdir = ((path: string, options?: { recursive: boolean }) =>
    refuse(options?.recursive !== true && path === join(root, 'new') ? 'EROFS' : 'ENOENT')) as typeof own;
  syncBuiltinESMExports();
  const refused = await env.disk.makeDirectory(join(root, 'new', 'deep')).catch((error: unknown) => error);
  fs.promises.mkdir = own;
  syncBuiltinESMExports();
  expect(refused).toMatchObject({ code: 'permission-denied', cause: { code: 'EROFS' } });
});

test('a full device reports no-space, both in the pool and on the main thread', async () => {
  // /dev/full does not exist on every platform.
  if (!(await env.disk.exists('/dev/full'))) return;
  for (const slowSyncMs of [0, 1000]) {
    const own = createNodeEnv({ log: { level: 'silent' }, slowSyncMs });
    const warm = await own.disk.open(join(root, `warm-${slowSyncMs}`), 'create');
    for (let i = 0; i < 64; i++) await warm.writeDurably([new Uint8Array(8)], 0);
    await warm.close();
    const full = await own.disk.open('/dev/full', 'write');
    await expect(full.write([new Uint8Array(8)], 0)).rejects.toMatchObject({ code: 'no-space' });
    await expect(full.writeDurably([new Uint8Array(8)], 0)).rejects.toMatchObject({ code: 'no-space' });
    await full.close();
    own[Symbol.dispose]();
  }
});

test('a file opened for reading rejects writes', async () => {
  await (await env.disk.open(join(root, 'file'), 'create')).close();
  const file = await env.disk.open(join(root, 'file'), 'read');
  await expect(file.write([new Uint8Array(1)], 0)).rejects.toBeInstanceOf(DiskError);
  await file.close();
});

test('close waits for operations in flight', async () => {
  const file = await env.disk.open(join(root, 'busy'), 'create');
  const writes = Array.from({ length: 30 }, (_, i) => file.write([new Uint8Array(100_000).fill(i)], i * 100_000));
  await file.close();
  await Promise.all(writes);
  const again = await env.disk.open(join(root, 'busy'), 'read');
  expect(await again.size()).toBe(3_000_000);
  await again.close();
});

test('recognises an error from another realm, as under Jest', () => {
  const foreign: unknown = runInNewContext(`Object.assign(new Error('nothing there'), { code: 'ENOENT' })`);
  expect(diskError('look for', '/data', foreign).code).toBe('not-found');
});
