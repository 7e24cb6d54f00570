/**
 * Quorate's transactions on the application's connection. Each is synchronous, begins only while the application has
 * nothing open, and restores the settings that it changes.
 */
import type { Connection, Sql } from '../driver/connection.ts';
import { BusyError, OpenReadError, OpenTransactionError } from '../driver/errors.ts';
import {
  type DatabaseFiles,
  enterWalMode,
  readSnapshot,
  type Session,
  type Synchronous,
  WAL_KEPT_BYTES,
} from './session.ts';

const SYNCHRONOUS_LEVELS = { normal: 1, full: 2 } as const;

export class BorrowedSession implements Session {
  files: DatabaseFiles | undefined;
  readonly #connection: Connection;
  readonly #path: string;
  readonly #synchronous: Synchronous;
  /** The application's `synchronous` level, while a transaction has changed it. */
  #levelToRestore: number | undefined;

  constructor(connection: Connection, path: string, synchronous: Synchronous) {
    this.#connection = connection;
    this.#path = path;
    this.#synchronous = synchronous;
  }

  read<T>(work: (sql: Sql) => T): T {
    return this.#borrow(() => readSnapshot(this.#connection, work));
  }

  begin(runsCallback: boolean): Connection {
    return this.#borrow(() => {
      try {
        this.#setSynchronous(runsCallback);
        this.#connection.control('begin immediate');
        return this.#connection;
      } catch (error) {
        this.end();
        throw error;
      }
    });
  }

  end(): void {
    const level = this.#levelToRestore;
    this.#levelToRestore = undefined;
    try {
      this.#connection.rollBack();
      if (level !== undefined) this.#connection.exec(`pragma synchronous = ${level}`);
    } catch {
      // A callback has closed the connection, which the next transaction reports.
    }
  }

  close(): void {
    this.#connection.forgetStatements();
  }

  /** Runs `work` without the busy timeout, which would sleep in this thread. */
  #borrow<T>(work: () => T): T {
    const connection = this.#connection;
    // Even a read has to wait: it would see writes that may be rolled back.
    if (connection.isInTransaction) throw new OpenTransactionError(this.#path);
    const timeoutMs = connection.setting('busy_timeout');
    connection.exec('pragma busy_timeout = 0');
    try {
      this.#expectNoOpenStatement();
      this.files ??= this.#configure();
      return work();
    } finally {
      connection.exec(`pragma busy_timeout = ${timeoutMs}`);
    }
  }

  /**
   * An unfinished iterator pins the connection to an old snapshot, or has writes that a rollback would undo. No driver
   * reports one, but SQLite refuses a checkpoint meanwhile, even one that does nothing.
   */
  #expectNoOpenStatement(): void {
    try {
      this.#connection.setting('main.wal_checkpoint(noop)');
    } catch (error) {
      const isLocked = error instanceof BusyError && error.message.includes('table is locked');
      throw isLocked ? new OpenReadError(this.#path, error.cause) : error;
    }
  }

  /** These settings stay. Changing `fullfsync` for each transaction would recompile all prepared statements. */
  #configure(): DatabaseFiles {
    const files = enterWalMode(this.#connection, this.#path);
    if (this.#synchronous === 'full') this.#connection.exec('pragma fullfsync = 1');
    if (this.#connection.setting('journal_size_limit') < 0)
      this.#connection.exec(`pragma journal_size_limit = ${WAL_KEPT_BYTES}`);
    return files;
  }

  /** The option applies, except that the application's own writes never get a lower level than it has chosen. */
  #setSynchronous(runsCallback: boolean): void {
    const level = this.#connection.setting('synchronous');
    const needed = SYNCHRONOUS_LEVELS[this.#synchronous];
    if (level === needed || (level > needed && runsCallback)) return;
    this.#connection.exec(`pragma synchronous = ${needed}`);
    this.#levelToRestore = level;
  }
}
