/** What Quorate's own connection and the application's have in common. */
import { realpathSync } from 'node:fs';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { processEnv } from '../../../runtime/process/process-env.ts';
import type { Connection, Sql } from '../driver/connection.ts';
import { OpenFile, OpenLog } from '../driver/file-checks.ts';

/** After a checkpoint, the log is truncated to this size. */
export const WAL_KEPT_BYTES: number = 64 * 2 ** 20;

export type Synchronous = 'full' | 'normal';

export interface DatabaseFiles {
  readonly file: OpenFile;
  readonly wal: OpenLog;
}

/** A connection on which Quorate runs transactions. No method waits: each throws a `BusyError` instead. */
export interface Session {
  /** Defined once a transaction has begun. */
  readonly files: DatabaseFiles | undefined;
  /** Runs `work` on a snapshot of the committed data. */
  read<T>(work: (sql: Sql) => T): T;
  /** Begins a transaction that has the write lock. With `runsCallback`, the application writes in it too. */
  begin(runsCallback: boolean): Connection;
  /** Follows every `begin()` that has succeeded. Rolls the transaction back, unless it was committed. */
  end(): void;
  /** Releases what Quorate has opened. The next transaction opens it again. */
  close(): void;
}

/** Switches the database to WAL mode, and checks that Quorate can use it. */
export function enterWalMode(connection: Connection, path: string): DatabaseFiles {
  const mode = connection.get<{ journal_mode: string }>('pragma main.journal_mode = wal')?.journal_mode;
  if (mode !== 'wal')
    throw new EngineError('unsupported', `SQLite: ${path} cannot use WAL mode: put it on a local disk`);
  // The first read creates the log.
  connection.get('select 1 from sqlite_master');
  if (connection.get<{ encoding: string }>('pragma encoding')?.encoding !== 'UTF-8')
    throw new EngineError('unsupported', `SQLite: ${path} is encoded in UTF-16: use a database in UTF-8`);
  return { file: new OpenFile(path), wal: new OpenLog(`${realpathSync(path)}-wal`, processEnv().clock) };
}

export function readSnapshot<T>(connection: Connection, work: (sql: Sql) => T): T {
  connection.control('begin');
  connection.isReadOnly = true;
  try {
    return work(connection);
  } finally {
    connection.isReadOnly = false;
    connection.rollBack();
  }
}
