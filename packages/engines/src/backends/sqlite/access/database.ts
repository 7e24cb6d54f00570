/**
 * Quorate's private connection to the file. Background work never uses the application's connection, where it would
 * join any open transaction and roll back with it.
 */
import { existsSync, realpathSync } from 'node:fs';
import { nextTurn, sleep } from '@quorate/env/async';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { processEnv } from '../../../runtime/process/process-env.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { Connection, NEEDS_WRITE_LOCK, type Sql } from '../driver/connection.ts';
import type { Driver } from '../driver/drivers.ts';
import { BusyError, translateError } from '../driver/errors.ts';
import { OpenFile } from '../driver/file-checks.ts';
import { type Probe, Watcher } from './watcher.ts';
import { busyDelayMs, type WriteOptions, Writer, type WriteTarget } from './writer.ts';

/** After a checkpoint, the log is truncated to this size. */
const WAL_KEPT_BYTES = 64 * 2 ** 20;
const CACHE_KIB = 16_384;
const WAL_WARNING_BYTES = 512 * 2 ** 20;

export interface DatabaseOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly driver: Driver;
  /** An absolute path. */
  readonly path: string;
  readonly synchronous: 'full' | 'normal';
  readonly busyTimeoutMs: number;
  /** The application's connection, if it has passed one. */
  readonly application: Connection | undefined;
}

interface Open {
  readonly connection: Connection;
  readonly file: OpenFile;
  readonly wal: OpenFile;
}

export class Database implements WriteTarget {
  readonly options: DatabaseOptions;
  readonly #writer: Writer;
  readonly #watcher: Watcher;
  #open: Open | undefined;
  #mayCreate = false;

  constructor(options: DatabaseOptions) {
    this.options = options;
    this.#writer = new Writer(options.env, this, options.busyTimeoutMs);
    this.#watcher = new Watcher(options.env, () => this.connect());
  }

  /** Lets the next request create the file. Otherwise a mistyped path would leave an empty database behind. */
  allowCreation(): void {
    this.#mayCreate = true;
  }

  /**
   * Runs `work` on a snapshot, without the write lock. If it turns out to write, it runs again from the start under
   * the lock. So a request that finds nothing to do neither waits for other processes nor wakes them.
   */
  async run<T>(work: (sql: Sql) => T, options?: WriteOptions): Promise<T> {
    const { env, busyTimeoutMs } = this.options;
    // A caller that polls in a loop must not starve the event loop, and with it the writes that it is waiting for.
    await nextTurn(processEnv());
    for (const startedAt = env.clock.monotonic(); ; ) {
      try {
        options?.signal?.throwIfAborted();
        return this.#read(work);
      } catch (error) {
        if (error === NEEDS_WRITE_LOCK) return this.write(work, options);
        // A reader waits only while another connection recovers the log or switches to WAL mode.
        if (!(error instanceof BusyError)) throw error;
        const waitedMs = env.clock.monotonic() - startedAt;
        if (waitedMs >= busyTimeoutMs) throw this.blocked();
        await sleep(env, busyDelayMs(env, waitedMs));
      }
    }
  }

  /** Runs `work` under the write lock, after this process's earlier writes. It may run more than once. */
  write<T>(work: (sql: Connection) => T, options?: WriteOptions): Promise<T> {
    return this.#writer.add(work, options);
  }

  /** See {@link Watcher.listen}. */
  listen(topic: string, probe: Probe, signal: AbortSignal): AsyncGenerator<void, void> {
    return this.#watcher.listen(topic, probe, signal);
  }

  /** Makes the listeners of this process notice a commit sooner. */
  poke(): void {
    this.#watcher.poke();
  }

  /** Closes the connection. The next request opens it again. */
  disconnect(): void {
    this.#open?.connection.close();
    this.#open = undefined;
    this.poke();
  }

  /** Returns the connection. Throws a `BusyError` if another one prevents the switch to WAL mode. */
  connect(): Connection {
    this.#open ??= this.#openFile();
    return this.#open.connection;
  }

  begin(): Connection {
    const connection = this.connect();
    connection.control('begin immediate');
    return connection;
  }

  check(): void {
    const { file, wal } = this.#open!;
    file.check();
    if (wal.check() < WAL_WARNING_BYTES) return;
    const message = `the write-ahead log of ${this.options.path} exceeds ${WAL_WARNING_BYTES / 2 ** 20} MiB: end long read transactions and iterators, which keep SQLite from resetting it`;
    this.options.warnings.once('QUORATE_SQLITE', message);
  }

  ended(): void {
    try {
      this.#open?.connection.rollBack();
    } catch {
      // Closing the connection releases the write lock too.
      this.disconnect();
    }
    this.poke();
  }

  blocked(): EngineError {
    const { path, busyTimeoutMs, application, warnings } = this.options;
    const cause =
      application?.isInTransaction === true
        ? "this process's own connection has an open transaction: do not await calls inside it, unless you pass them its tx"
        : 'another connection is in a long transaction, or its process is paused: no process can write until that ends';
    const message = `SQLite: ${path} has been locked for ${busyTimeoutMs} ms, because ${cause}`;
    warnings.once('QUORATE_SQLITE', message);
    return new BusyError(message);
  }

  #read<T>(work: (sql: Sql) => T): T {
    const connection = this.connect();
    connection.control('begin');
    connection.isReadOnly = true;
    try {
      return work(connection);
    } finally {
      connection.isReadOnly = false;
      connection.rollBack();
    }
  }

  #openFile(): Open {
    const { driver, path, env, synchronous } = this.options;
    if (!this.#mayCreate && !existsSync(path))
      throw new EngineError(
        'not-prepared',
        `SQLite: ${path} does not exist: call prepare() to create it, or check the path`,
      );
    let connection: Connection;
    try {
      connection = new Connection(new driver(path), path, env.clock);
    } catch (error) {
      throw translateError(error, path);
    }
    try {
      connection.exec('pragma busy_timeout = 0');
      const mode = connection.get<{ journal_mode: string }>('pragma journal_mode = wal')?.journal_mode;
      if (mode !== 'wal')
        throw new EngineError('unsupported', `SQLite: ${path} cannot use WAL mode: put it on a local disk`);
      connection.exec(`pragma synchronous = ${synchronous}; pragma fullfsync = ${Number(synchronous === 'full')};
        pragma journal_size_limit = ${WAL_KEPT_BYTES}; pragma temp_store = memory; pragma cache_size = -${CACHE_KIB}`);
      // The first read creates the log.
      connection.get('select 1 from sqlite_master');
      if (connection.get<{ encoding: string }>('pragma encoding')?.encoding !== 'UTF-8')
        throw new EngineError('unsupported', `SQLite: ${path} is encoded in UTF-16: use a database in UTF-8`);
      this.#mayCreate = false;
      return { connection, file: new OpenFile(path), wal: new OpenFile(`${realpathSync(path)}-wal`) };
    } catch (error) {
      connection.close();
      throw error;
    }
  }
}
