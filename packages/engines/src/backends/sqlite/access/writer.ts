/**
 * Group commit without blocking. The writes of one event-loop turn share a transaction, and settle after its commit.
 * SQLite's own busy handler would sleep in this thread, so the write lock is polled on a timer instead. No transaction
 * spans an `await`.
 */
import { nextTurn, sleep } from '@quorate/env/async';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { processEnv } from '../../../runtime/process/process-env.ts';
import type { Connection } from '../driver/connection.ts';
import { BusyError } from '../driver/errors.ts';
import type { NewWork } from './page-limit.ts';

/** A transaction takes no further writes after this time. */
const BATCH_MS = 5;
/** SQLite's lock is not fair, so a process with a backlog leaves a gap for the others. */
const GAP_MS = 1;
const RETRY_MAX_MS = 20;
const QUEUED_MAX = 100_000;

/** The delay before the next attempt at a lock. It stays short at first, because most transactions are. */
export const busyDelayMs = (env: EngineEnv, waitedMs: number): number =>
  Math.min(RETRY_MAX_MS, 1 + waitedMs / 100) * (0.5 + env.random.stream('sqlite').float() / 2);

/** The connection that a {@link Writer} uses. */
export interface WriteTarget {
  /** Begins a transaction that has the write lock. Throws a `BusyError` if the lock is taken. */
  begin(runsCallback: boolean): Connection;
  /** Runs one write. If it throws after writing, the transaction is rolled back. */
  perform(sql: Connection, work: (sql: Connection) => unknown, options: WriteOptions): unknown;
  /** Called before the commit. If it throws, the transaction is rolled back. */
  check(): void;
  /** Called after each commit or rollback. */
  ended(): void;
  /** Returns the error for writes that have waited for `busyTimeoutMs`. `last` is that of the latest `begin()`. */
  blocked(last: BusyError): EngineError;
}

export interface WriteOptions {
  /** Puts the write ahead of the others. For lease renewals. */
  readonly isUrgent?: boolean;
  /** Gives the write its own transaction, and runs it at most once. For callbacks of the application. */
  readonly isAlone?: boolean;
  /** Refuses the write if it takes the file beyond `max_page_count`. */
  readonly isNewWork?: NewWork;
  readonly signal?: AbortSignal | undefined;
}

interface Write {
  readonly work: (sql: Connection) => unknown;
  readonly options: WriteOptions;
  readonly queuedAt: number;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

export class Writer {
  readonly #env: EngineEnv;
  readonly #target: WriteTarget;
  readonly #busyTimeoutMs: number;
  readonly #urgent: Write[] = [];
  #queue: Write[] = [];
  #isDraining = false;
  /** Since when every attempt has found the lock taken. */
  #blockedSince: number | undefined;

  constructor(env: EngineEnv, target: WriteTarget, busyTimeoutMs: number) {
    this.#env = env;
    this.#target = target;
    this.#busyTimeoutMs = busyTimeoutMs;
  }

  /** Resolves with the result of `work` once that is committed. Unless it is alone, `work` may run more than once. */
  add<T>(work: (sql: Connection) => T, options: WriteOptions = {}): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.#queue.length >= QUEUED_MAX && options.isUrgent !== true) {
        const message = `SQLite: ${QUEUED_MAX} writes are waiting in this process: make fewer calls concurrently`;
        throw new EngineError('unavailable', message, { reason: 'overloaded', outcome: 'not-applied' });
      }
      const write = { work, options, queuedAt: this.#env.clock.monotonic(), resolve, reject };
      (options.isUrgent === true ? this.#urgent : this.#queue).push(write);
      if (!this.#isDraining) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    while (this.#queue.length + this.#urgent.length > 0) {
      await nextTurn(processEnv());
      if (this.#urgent.length > 0) this.#queue = this.#urgent.splice(0).concat(this.#queue);
      const pauseMs = this.#attempt();
      if (pauseMs > 0 && this.#queue.length > 0) await sleep(this.#env, pauseMs);
    }
    this.#blockedSince = undefined;
    this.#isDraining = false;
  }

  /** Returns how long to pause before the next attempt. */
  #attempt(): number {
    let sql: Connection;
    try {
      sql = this.#target.begin(this.#queue[0]?.options.isAlone === true);
    } catch (error) {
      if (error instanceof BusyError) return this.#wait(error);
      for (const { reject } of this.#queue.splice(0)) reject(error);
      return 0;
    }
    this.#blockedSince = undefined;
    const endAt = this.#env.clock.monotonic() + BATCH_MS;
    const settles = this.#runBatch(sql, endAt);
    const isFull = this.#env.clock.monotonic() >= endAt;
    const batch = this.#queue.splice(0, settles.length);
    try {
      if (batch.length > 0) {
        this.#target.check();
        sql.control('commit');
      }
      for (const settle of settles) settle();
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
    this.#target.ended();
    return isFull ? GAP_MS : 0;
  }

  /**
   * Runs the first writes of the queue, and returns a function for each that settles it. If one fails halfway, it is
   * rejected and nothing is returned, so that the others run again. That is cheaper than a savepoint for every write.
   */
  #runBatch(sql: Connection, endAt: number): (() => void)[] {
    const settles: (() => void)[] = [];
    for (const { work, options, resolve, reject } of this.#queue) {
      const isAlone = options.isAlone === true;
      if (settles.length > 0 && (isAlone || this.#env.clock.monotonic() >= endAt)) break;
      const writesBefore = sql.writes;
      try {
        options.signal?.throwIfAborted();
        const result = this.#target.perform(sql, work, options);
        settles.push(() => resolve(result));
      } catch (error) {
        if (isAlone || sql.writes !== writesBefore || !sql.isInTransaction) {
          this.#queue.splice(settles.length, 1);
          reject(error);
          return [];
        }
        settles.push(() => reject(error));
      }
      if (isAlone) break;
    }
    return settles;
  }

  /** Rejects the writes that cannot wait any longer. */
  #wait(last: BusyError): number {
    const now = this.#env.clock.monotonic();
    this.#blockedSince ??= now;
    const waitedMs = now - this.#blockedSince;
    const isOverdue = (write: Write): boolean => Math.min(waitedMs, now - write.queuedAt) >= this.#busyTimeoutMs;
    this.#queue = this.#queue.filter((write) => {
      const { signal } = write.options;
      if (signal?.aborted === true) write.reject(signal.reason);
      else if (isOverdue(write)) write.reject(this.#target.blocked(last));
      else return true;
      return false;
    });
    return busyDelayMs(this.#env, waitedMs);
  }
}
