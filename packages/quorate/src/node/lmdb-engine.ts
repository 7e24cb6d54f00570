/** Keeps the keys of the transactional key-value store on disk, in LMDB. The application installs `lmdb`. */
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { EngineChange, EngineEntry, RangeEngine } from '@quorate/cluster/ranges';
import { DiskError } from '@quorate/env';
import { SettingsError } from '../config/settings-error.ts';

/** The part of `lmdb` that is used here. */
interface Lmdb {
  open(options: object): {
    getBinary(key: Uint8Array): Uint8Array | undefined;
    getRange(options: object): Iterable<EngineEntry>;
    put(key: Uint8Array, value: Uint8Array): unknown;
    remove(key: Uint8Array): unknown;
    batch(action: () => void): Promise<unknown>;
    close(): Promise<void>;
  };
}

/** Loads `lmdb`, and returns a function that opens a database. Throws a `SettingsError` if it is not installed. */
export function lmdbOpener(): (directory: string) => Promise<RangeEngine> {
  // A globally installed command finds the library in the project that it is run from.
  for (const from of [import.meta.url, join(process.cwd(), 'package.json')]) {
    try {
      const lmdb = createRequire(from ?? process.cwd())('lmdb') as Lmdb;
      return async (directory) => openEngine(lmdb, directory);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw error;
    }
  }
  throw new SettingsError('kvStorage is lmdb, but that package is not installed: run "npm install lmdb"');
}

function openEngine(lmdb: Lmdb, path: string): RangeEngine {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  const db = lmdb.open({
    path,
    noSubdir: false,
    encoding: 'binary',
    keyEncoding: 'binary',
    // With the default size, a key is limited to 1,978 bytes.
    pageSize: 8192,
    // A commit then resolves only when it is durable. It is written by another thread either way.
    overlappingSync: false,
  });
  return {
    get: (key) => db.getBinary(key),
    scan: (start, end, reverse) =>
      db.getRange(
        reverse ? { start: end, end: start, reverse, exclusiveStart: true, inclusiveEnd: true } : { start, end },
      ),
    async write(changes: readonly EngineChange[]) {
      try {
        await db.batch(() => {
          for (const { key, value } of changes) void (value === undefined ? db.remove(key) : db.put(key, value));
        });
      } catch (error) {
        // The real cause arrives as a second rejection.
        const cause = await Promise.resolve(Object(error).commitError).then(
          () => error,
          (reason: unknown) => reason,
        );
        throw new DiskError('io', path, `cannot write to ${path}: ${String(cause)}`, { cause });
      }
    },
    close: () => db.close(),
  };
}
