import { mkdir, mkdtemp, readFile, rename, rm, rmdir, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { AuditFile } from './audit-file.ts';

const output: string[] = [];
const log = { debug() {}, info: (m: string) => output.push(m), warn() {}, error: (m: string) => output.push(m) };
const options = { log, now: () => 0 };
const put = { protocol: 'etcd', address: '10.0.0.1', command: 'put', keys: ['a'], revision: 2 } as const;
const time = '1970-01-01T00:00:00.000Z';
let directory: string;
let path: string;
beforeEach(async () => {
  output.length = 0;
  directory = await mkdtemp(join(tmpdir(), 'quorate-audit-'));
  path = join(directory, 'audit.log');
});
afterEach(() => rm(directory, { recursive: true }));

const linesOf = async (file: string): Promise<unknown[]> => {
  const lines = (await readFile(file, 'utf8')).split('\n').filter((line) => line !== '');
  return lines.map((line) => JSON.parse(line) as unknown);
};

test('appends one JSON line per entry to a file that only the owner can read', async () => {
  for (const user of ['ann', undefined]) {
    await using file = await AuditFile.open(path, options);
    file.audit({ ...put, user });
  }
  expect(await linesOf(path)).toEqual([
    { time, ...put, user: 'ann' },
    { time, ...put },
  ]);
  if (process.platform !== 'win32') expect((await stat(path)).mode & 0o777).toBe(0o600);
});

test('recreates the file after rotation', async () => {
  const file = await AuditFile.open(path, options);
  file.audit(put);
  await file[Symbol.asyncDispose]();
  await rename(path, `${path}.1`);
  file.audit({ ...put, revision: 3 });
  await file[Symbol.asyncDispose]();
  expect([await linesOf(`${path}.1`), await linesOf(path)]).toEqual([
    [{ time, ...put }],
    [{ time, ...put, revision: 3 }],
  ]);
});

test('counts dropped entries, logs the failure once, and records the count on recovery', async () => {
  const file = await AuditFile.open(path, options);
  await rm(path);
  await mkdir(path);
  for (const revision of [2, 3]) {
    file.audit({ ...put, revision });
    await file[Symbol.asyncDispose]();
  }
  await rmdir(path);
  file.audit({ ...put, revision: 4 });
  await file[Symbol.asyncDispose]();
  expect(await linesOf(path)).toEqual([
    { time, lost: 2 },
    { time, ...put, revision: 4 },
  ]);
  expect(output).toEqual(['the audit log cannot be written', 'the audit log can be written again']);
});

test('an unwritable file fails at start-up with the name of the setting', async () => {
  await expect(AuditFile.open(join(directory, 'missing', 'x'), options)).rejects.toThrow(/^auditLog: ENOENT/);
});
