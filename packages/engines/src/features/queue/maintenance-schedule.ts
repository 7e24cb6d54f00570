/** Decides when a worker calls the store's `maintain`, which promotes due jobs and deletes old finished ones. */
import type { WakeableWait } from '@quorate/env/async';
import type { Instant } from '@quorate/patterns/base';
import type { Retention } from './management/retention.ts';
import type { WorkerConfig } from './worker/attempt.ts';

/** Old finished jobs are deleted at this interval. */
const CLEANUP_MS = 10_000;
/**
 * The cleanup interval if `keepMax` or `keepDeadMax` is set. With `CLEANUP_MS`, a busy queue would far exceed those
 * limits.
 */
const COUNTED_CLEANUP_MS = 250;
/**
 * The shortest pause before the next call of `maintain`, if the last call made no job claimable. That happens when a
 * transaction has locked the due jobs, for example.
 */
const CONTENDED_MS = 25;

export class MaintenanceSchedule<Tx> implements Disposable {
  readonly #config: WorkerConfig<Tx>;
  readonly #retention: Retention;
  /** The worker's loop sleeps on this object. The schedule wakes the loop when a cleanup becomes due. */
  readonly #pause: WakeableWait;
  /** When to call `maintain` next: `#maintainAt` for jobs that become due, and `#cleanUpAt` to delete old jobs. */
  #maintainAt: number = Number.POSITIVE_INFINITY;
  #cleanUpAt: number = Number.NEGATIVE_INFINITY;
  /** True if the worker has called the store's `maintain`, and has not called its `exchange` since. */
  #hasJustMaintained = false;
  #maintainedAt: number = Number.NEGATIVE_INFINITY;
  /**
   * While the worker is idle, the shared poller (`WaitLoop`) checks for old jobs to delete. Disposing of this handle
   * stops those checks.
   */
  #retentionWatch: Disposable | undefined;

  constructor(config: WorkerConfig<Tx>, retention: Retention, pause: WakeableWait) {
    this.#config = config;
    this.#retention = retention;
    this.#pause = pause;
  }

  get nextAt(): number {
    return Math.min(this.#maintainAt, this.#cleanUpAt);
  }

  /** Whether `maintain` has succeeded at least once. */
  get hasMaintained(): boolean {
    return Number.isFinite(this.#maintainedAt);
  }

  /**
   * Whether a stopping worker must call `maintain` once more to delete old jobs. That is needed if a cleanup is
   * scheduled and retention is tight: `keepMs` or `keepDeadMs` is below `CLEANUP_MS`, or a count limit is set.
   */
  get owesCleanup(): boolean {
    return this.#cleanupMs < CLEANUP_MS && this.#cleanUpAt < Number.POSITIVE_INFINITY;
  }

  /** Schedules `maintain` for a job that becomes due in `dueInMs` milliseconds, unless it is scheduled sooner. */
  dueIn(dueInMs: number): void {
    this.#maintainAt = Math.min(this.#maintainAt, this.#now + dueInMs);
  }

  /**
   * Reschedules `maintain` after an exchange, which has reported that the next job is due in `dueInMs`.
   *
   * @param isEmpty Whether the exchange has neither settled nor claimed a job.
   */
  exchanged(dueInMs: number, isEmpty: boolean): void {
    const pauseMs = this.#hasJustMaintained && isEmpty ? CONTENDED_MS : 0;
    this.#maintainAt = this.#now + Math.max(dueInMs, pauseMs);
    this.#hasJustMaintained = false;
  }

  /**
   * Schedules the next cleanup after a successful `maintain`.
   *
   * @param hasMore Whether `maintain` has left work undone, so that it must be called again immediately.
   * @param isWorking False if the worker is stopping.
   */
  maintained(hasMore: boolean, isWorking: boolean): void {
    this.#maintainedAt = this.#now;
    this.#cleanUpAt = hasMore ? this.#now : this.#retention.retryAt;
    if (isWorking) this.#watchRetention();
    // The worker's next exchange reports when the next job is due, and `exchanged()` then sets `#maintainAt` again.
    this.#maintainAt = Number.POSITIVE_INFINITY;
    this.#hasJustMaintained = true;
  }

  failed(): void {
    this.#maintainAt = this.#cleanUpAt = this.#now + this.#config.settings.pollMs;
  }

  /**
   * Schedules a call of `maintain` to delete old jobs, after this worker has ended `endedCount` jobs. It also stops
   * `#retentionWatch`. A busy worker calls `maintain` regularly, so it need not poll for old jobs.
   */
  cleanUpSoon(endedCount: number): void {
    this.#retention.ended(endedCount);
    this.#retentionWatch?.[Symbol.dispose]();
    this.#cleanUpAt = Math.min(this.#cleanUpAt, this.#maintainedAt + this.#cleanupMs);
  }

  [Symbol.dispose](): void {
    this.#retentionWatch?.[Symbol.dispose]();
  }

  get #now(): Instant {
    return this.#config.context.env.clock.monotonic();
  }

  get #cleanupMs(): number {
    const { keepMs, keepDeadMs, keepMax, keepDeadMax } = this.#retention.current;
    return Math.min(keepMs, keepDeadMs, (keepMax ?? keepDeadMax) === undefined ? CLEANUP_MS : COUNTED_CLEANUP_MS);
  }

  #watchRetention(): void {
    const { context, name } = this.#config;
    const { keepMs, keepDeadMs, keepIdsMs } = this.#retention.current;
    const query = { kind: 'retention', name, keepMs, keepDeadMs, keepIdsMs } as const;
    this.#retentionWatch?.[Symbol.dispose]();
    this.#retentionWatch = context.waitLoop.watch(query, { pollMs: CLEANUP_MS }, () => {
      this.#cleanUpAt = Number.NEGATIVE_INFINITY;
      this.#pause.wake();
    });
  }
}
