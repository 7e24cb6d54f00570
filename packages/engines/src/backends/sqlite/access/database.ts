/**
 * Runs the stores' reads and writes on one connection: the application's if it has passed one, or else Quorate's own.
 */
import { nextTurn, sleep } from '@quorate/env/async';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import type { EngineError } from '../../../runtime/errors/engine-error.ts';
import { processEnv } from '../../../runtime/process/process-env.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { type Connection, NEEDS_WRITE_LOCK, type Sql } from '../driver/connection.ts';
import type { Driver } from '../driver/drivers.ts';
import { BusyError, OpenReadError, OpenTransactionError } from '../driver/errors.ts';
import { BorrowedSession } from './borrowed-session.ts';
import { OwnSession } from './own-session.ts';
import { type NewWork, PageLimit } from './page-limit.ts';
import type { Session, Synchronous } from './session.ts';
import { type Probe, Watcher } from './watcher.ts';
import { busyDelayMs, type WriteOptions, Writer, type WriteTarget } from './writer.ts';

const WAL_WARNING_BYTES = 512 * 2 ** 20;

export interface DatabaseOptions {
  readonly env: EngineEnv;
  readonly warnings: Warnings;
  readonly driver: Driver;
  /** An absolute path. */
  readonly path: string;
  readonly synchronous: Synchronous;
  readonly busyTimeoutMs: number;
  /** The application's connection, if it has passed one. */
  readonly application: Connection | undefined;
}

export class Database implements WriteTarget {
  readonly options: DatabaseOptions;
  readonly pages: PageLimit;
  readonly #writer: Writer;
  readonly #watcher: Watcher;
  readonly #session: Session;
  #isNewWork: NewWork = false;

  constructor(options: DatabaseOptions) {
    const { application, path, synchronous } = options;
    this.options = options;
    this.pages = new PageLimit(path);
    this.#session = application ? new BorrowedSession(application, path, synchronous) : new OwnSession(options);
    this.#writer = new Writer(options.env, this, options.busyTimeoutMs);
    this.#watcher = new Watcher(options.env, (work) => this.#session.read(work));
  }

  /** Lets the next request create the file. */
  allowCreation(): void {
    if (this.#session instanceof OwnSession) this.#session.mayCreate = true;
  }

  /** Says whether the requests that `call` makes before it returns are new work. */
  marking<T>(isNewWork: NewWork, call: () => T): T {
    this.#isNewWork = isNewWork;
    try {
      return call();
    } finally {
      this.#isNewWork = false;
    }
  }

  #marked(options: WriteOptions | undefined): WriteOptions | undefined {
    return this.#isNewWork ? { ...options, isNewWork: this.#isNewWork } : options;
  }

  /**
   * Runs `work` on a snapshot, without the write lock. If it turns out to write, it runs again from the start under
   * the lock. So a request that finds nothing to do neither waits for other processes nor wakes them.
   */
  async run<T>(work: (sql: Sql) => T, given?: WriteOptions): Promise<T> {
    const options = this.#marked(given);
    const { env, busyTimeoutMs } = this.options;
    // A caller that polls in a loop must not starve the event loop, and with it the writes that it is waiting for.
    await nextTurn(processEnv());
    for (const startedAt = env.clock.monotonic(); ;) {
      try {
        options?.signal?.throwIfAborted();
        return this.#session.read(work);
      } catch (error) {
        if (error === NEEDS_WRITE_LOCK) return this.write(work, options);
        // A reader waits for the application, or while another connection recovers the log or switches to WAL mode.
        if (!(error instanceof BusyError)) throw error;
        const waitedMs = env.clock.monotonic() - startedAt;
        if (waitedMs >= busyTimeoutMs) throw this.blocked(error);
        await sleep(env, busyDelayMs(env, waitedMs));
      }
    }
  }

  /** Runs `work` under the write lock, after this process's earlier writes. It may run more than once. */
  write<T>(work: (sql: Connection) => T, options?: WriteOptions): Promise<T> {
    return this.#writer.add(work, this.#marked(options));
  }

  /** See {@link Watcher.listen}. */
  listen(topic: string, probe: Probe, signal: AbortSignal): AsyncGenerator<void, void> {
    return this.#watcher.listen(topic, probe, signal);
  }

  /** Makes the listeners of this process notice a commit sooner. */
  poke(): void {
    this.#watcher.poke();
  }

  /** Closes Quorate's own connection. The next request opens it again. */
  disconnect(): void {
    this.#session.close();
    this.poke();
  }

  begin(runsCallback: boolean): Connection {
    const sql = this.#session.begin(runsCallback);
    try {
      this.pages.lift(sql);
    } catch (error) {
      this.#session.end();
      throw error;
    }
    return sql;
  }

  perform(sql: Connection, work: (sql: Connection) => unknown, { isNewWork = false }: WriteOptions): unknown {
    return this.pages.run(sql, isNewWork, work);
  }

  check(): void {
    const { file, wal } = this.#session.files!;
    file.check();
    if (wal.check() < WAL_WARNING_BYTES) return;
    const message = `the write-ahead log of ${this.options.path} exceeds ${WAL_WARNING_BYTES / 2 ** 20} MiB: end long read transactions and iterators, which keep SQLite from resetting it`;
    this.options.warnings.once('QUORATE_SQLITE', message);
  }

  ended(): void {
    this.#session.end();
    this.pages.restore();
    this.poke();
  }

  blocked(last: BusyError): EngineError {
    const { path, busyTimeoutMs, warnings } = this.options;
    const isApplication = last instanceof OpenTransactionError || last instanceof OpenReadError;
    const message = isApplication
      ? `${last.message} (waited for ${busyTimeoutMs} ms)`
      : `SQLite: ${path} has been locked for ${busyTimeoutMs} ms, because another connection is in a long transaction, or its process is paused: no process can write until that ends`;
    warnings.once('QUORATE_SQLITE', message);
    return new BusyError(message);
  }
}
