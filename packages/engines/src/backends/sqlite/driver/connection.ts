/** One connection of `node:sqlite`, better-sqlite3 or `bun:sqlite`, behind the interface that the stores use. */
import type { Clock } from '@quorate/env';
import { translateError } from './errors.ts';

/** A prepared statement of a {@link SqliteDatabase}. */
export interface SqliteStatement {
  /** Runs the statement, and reports how many rows it changed. */
  run(...parameters: unknown[]): { readonly changes: number | bigint };
  /** Returns the first row, if there is one. */
  get(...parameters: unknown[]): unknown;
  /** Returns all rows. */
  all(...parameters: unknown[]): unknown[];
}

/** A connection of `node:sqlite`, better-sqlite3 or `bun:sqlite`. */
export interface SqliteDatabase {
  /** Runs SQL that has no parameters. */
  exec(sql: string): unknown;
  /** Compiles one statement. */
  prepare(sql: string): SqliteStatement;
  /** Closes the connection. */
  close(): unknown;
  /** Whether a transaction is open, in `node:sqlite`. */
  readonly isTransaction?: boolean;
  /** Whether a transaction is open, in the other drivers. */
  readonly inTransaction?: boolean;
}

/** The methods that undo the settings with which an application may have changed the form of its rows. */
interface ConfigurableStatement extends SqliteStatement {
  setReadBigInts?(isOn: boolean): unknown;
  setReturnArrays?(isOn: boolean): unknown;
  safeIntegers?(isOn: boolean): unknown;
  finalize?(): unknown;
  pluck?(): unknown;
}

export type Parameter = string | number | bigint | Uint8Array | null;

/** The statements of one transaction. All integers are safe integers, and every error is an `EngineError`. */
export interface Sql {
  /** The machine's time in whole milliseconds since the Unix epoch. */
  readonly now: number;
  get<Row>(text: string, ...parameters: Parameter[]): Row | undefined;
  all<Row>(text: string, ...parameters: Parameter[]): Row[];
  /** Runs a statement that writes, and returns the number of changed rows. */
  run(text: string, ...parameters: Parameter[]): number;
  /** Runs a statement that writes, and returns the rows of its `returning` clause. */
  returning<Row>(text: string, ...parameters: Parameter[]): Row[];
}

/** Thrown by the first write while {@link Connection.isReadOnly} is set. */
export const NEEDS_WRITE_LOCK: unique symbol = Symbol('needs the write lock');

export class Connection implements Sql {
  readonly db: SqliteDatabase;
  isReadOnly = false;
  /** The number of writing statements that have been started. */
  writes = 0;
  readonly #path: string;
  readonly #clock: Clock;
  /** Bounded, because the texts of all statements are constants. */
  readonly #statements = new Map<string, ConfigurableStatement>();

  constructor(db: SqliteDatabase, path: string, clock: Clock) {
    this.db = db;
    this.#path = path;
    this.#clock = clock;
  }

  get now(): number {
    return Math.floor(this.#clock.wall());
  }

  get isInTransaction(): boolean {
    try {
      return (this.db.isTransaction ?? this.db.inTransaction) === true;
    } catch {
      // `node:sqlite` throws once the connection is closed.
      return false;
    }
  }

  get<Row>(text: string, ...parameters: Parameter[]): Row | undefined {
    try {
      return (this.#statement(text).get(...parameters) ?? undefined) as Row | undefined;
    } catch (error) {
      throw translateError(error, this.#path);
    }
  }

  /** Reads a pragma that has a number. */
  setting(name: string): number {
    try {
      const statement = this.#statement(`pragma ${name}`);
      // SQLite compiles a pragma again for each run, and better-sqlite3 then does the same for the shape of its rows.
      statement.pluck?.();
      const row = statement.get();
      return typeof row === 'number' ? row : Object.values(row as object)[0];
    } catch (error) {
      throw translateError(error, this.#path);
    }
  }

  all<Row>(text: string, ...parameters: Parameter[]): Row[] {
    try {
      return this.#statement(text).all(...parameters) as Row[];
    } catch (error) {
      throw translateError(error, this.#path);
    }
  }

  run(text: string, ...parameters: Parameter[]): number {
    this.#willWrite();
    return this.control(text, ...parameters);
  }

  returning<Row>(text: string, ...parameters: Parameter[]): Row[] {
    this.#willWrite();
    return this.all(text, ...parameters);
  }

  /** Like `run`, for statements such as `begin` that do not count as writes. */
  control(text: string, ...parameters: Parameter[]): number {
    try {
      return Number(this.#statement(text).run(...parameters).changes);
    } catch (error) {
      throw translateError(error, this.#path, text === 'commit');
    }
  }

  /** Runs statements without caching them. Many pragmas take effect only while they are being compiled. */
  exec(text: string): void {
    try {
      this.db.exec(text);
    } catch (error) {
      throw translateError(error, this.#path);
    }
  }

  /** Ends the open transaction, unless SQLite has already done so because of an error. */
  rollBack(): void {
    if (this.isInTransaction) this.control('rollback');
  }

  /** Bun keeps the file open for as long as a statement exists. */
  forgetStatements(): void {
    for (const statement of this.#statements.values()) statement.finalize?.();
    this.#statements.clear();
  }

  close(): void {
    this.forgetStatements();
    this.db.close();
  }

  #willWrite(): void {
    if (this.isReadOnly) throw NEEDS_WRITE_LOCK;
    this.writes += 1;
  }

  #statement(text: string): ConfigurableStatement {
    let statement = this.#statements.get(text);
    if (statement === undefined) {
      statement = this.db.prepare(text);
      statement.setReadBigInts?.(false);
      statement.setReturnArrays?.(false);
      statement.safeIntegers?.(false);
      this.#statements.set(text, statement);
    }
    return statement;
  }
}

/** A stored blob as a plain `Uint8Array`. better-sqlite3 returns a `Buffer`, whose `slice` does not copy. */
export const bytesOf = (blob: Uint8Array): Uint8Array => new Uint8Array(blob.buffer, blob.byteOffset, blob.byteLength);

/** A placeholder for a blob. Some driver versions bind an empty array as null. */
export const BLOB = "coalesce(?, x'')";

/** The condition that `column` starts with a prefix, which is bound twice. No UTF-8 text contains the byte 0xFF. */
export const startsWith = (column: string): string => `${column} >= ? and ${column} < ? || x'ff'`;
