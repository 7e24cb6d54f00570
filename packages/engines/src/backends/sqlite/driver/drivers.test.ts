import { expect, test } from 'vitest';
import { sqlite } from '../sqlite.ts';
import { type Driver, findDriver, hasWalResetFix } from './drivers.ts';
import { checkFilesystem } from './file-checks.ts';

/** A driver that can only report its version and its file. */
const driverWith = (version: string): Driver =>
  class {
    readonly inTransaction = false;
    exec(): void {}
    close(): void {}
    prepare() {
      return { get: () => ({ version, file: 'app.db' }), all: () => [], run: () => ({ changes: 0 }) };
    }
  };

test('only the versions with the fix for the WAL-reset bug count as safe', () => {
  const versions = ['3.44.5', '3.44.6', '3.45.1', '3.50.6', '3.50.7', '3.51.2', '3.51.3', '3.53.0', '4.0.0'];
  expect(versions.filter(hasWalResetFix)).toEqual(['3.44.6', '3.50.7', '3.51.3', '3.53.0', '4.0.0']);
});

test('an affected version is refused, unless the check is skipped', () => {
  const db = new (driverWith('3.50.4'))('app.db');
  expect(() => sqlite(db)).toThrow(/SQLite 3\.50\.4 can lose commits.*skipChecks/);
  expect(sqlite(db, { skipChecks: ['version'] }).backend.name).toBe('sqlite');
});

test('a safe driver is preferred to an affected one, and without any the error names the package', () => {
  const [affected, safe] = [driverWith('3.50.4'), driverWith('3.53.1')];
  expect(findDriver([affected, safe])).toBe(safe);
  expect(() => findDriver([])).toThrow('pass a connection of better-sqlite3');
});

test('network filesystems are refused, and local ones are not', () => {
  const [nfs, cifs, ext4] = [0x6969, 0xff534d42, 0xef53];
  expect(() => checkFilesystem('/data/app.db', nfs)).toThrow('network filesystem (NFS)');
  expect(() => checkFilesystem('/data/app.db', cifs)).toThrow('network filesystem (CIFS)');
  expect(() => checkFilesystem(String.raw`\\server\share\app.db`, ext4)).toThrow('a Windows share');
  for (const path of ['/data/app.db', String.raw`\\?\C:\app.db`])
    expect(() => checkFilesystem(path, ext4)).not.toThrow();
});

test.each([{ synchronous: 'off' }, { busyTimeoutMs: 0 }, { skipChecks: 'version' }, { schema: 'a' }])(
  'refuses the options %j',
  (options) => {
    const db = new (driverWith('3.53.1'))('app.db');
    expect(() => sqlite(db, options as never)).toThrow(expect.objectContaining({ code: 'invalid-argument' }));
  },
);
