/**
 * Decides how long a worker keeps finished jobs. Every worker deletes the old jobs of the whole queue, so a worker with
 * the default `keepMs` would delete jobs that another worker is meant to keep for longer. A `keepMs` above the default
 * is therefore stored in a record, which workers without the option read.
 */
import type { QueueRetention } from '../../../ports/queue-store.ts';
import type { RecordStore, StoredRecord } from '../../../ports/record-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { fingerprintOf } from '../../../runtime/fingerprint.ts';
import { withTimeouts } from '../../../runtime/intercept.ts';
import { FOREVER_MS, type WorkSettings } from '../options.ts';

/** The shortest interval at which a worker reads or writes the `keepMs` that is stored for its queue. */
const RECHECK_MS = 10_000;
const TIMEOUT_MS = 1000;

/**
 * A `keepMax` or `keepDeadMax` up to this number is enforced by every `maintain`. A larger limit is enforced less
 * often, because the store must scan past all the jobs that it keeps.
 *
 * A larger limit of N jobs is enforced once the worker has finished `COUNTED_FRACTION * N` jobs. It is also enforced
 * after N milliseconds, or after `COUNT_WAIT_MAX_MS` if that is shorter.
 */
const ALWAYS_COUNTED_MAX = 1000;
const COUNTED_FRACTION = 0.1;
const COUNT_WAIT_MAX_MS = 60_000;

const keyOf = (queue: string): string => `queue-retention/${fingerprintOf([queue])}`;

/** Stores the `keepMs` of a queue. Passing undefined deletes the record. */
export async function storeKeepMs(records: RecordStore, queue: string, keepMs: number | undefined): Promise<void> {
  const stored = await records.get(keyOf(queue));
  if (keepMsIn(stored) === keepMs) return;
  const value = keepMs === undefined ? undefined : new TextEncoder().encode(JSON.stringify({ queue, keepMs }));
  await records.put(keyOf(queue), value, stored?.revision ?? 0n);
}

const keepMsIn = (record: StoredRecord | undefined): number | undefined =>
  record && JSON.parse(new TextDecoder().decode(record.value)).keepMs;

const isLarge = (max: number = 0): boolean => max > ALWAYS_COUNTED_MAX;

export class Retention {
  readonly #context: Context<unknown>;
  readonly #queue: string;
  readonly #settings: WorkSettings;
  #checkedAt: number = Number.NEGATIVE_INFINITY;
  #hasFailed = false;
  /** The worker's own `keepMs`, or else the stored or default one. Undefined until the stored one has been read. */
  #keepMs: number | undefined;
  /** The smallest of the limits `keepMax` and `keepDeadMax` that exceeds `ALWAYS_COUNTED_MAX`, or Infinity. */
  readonly #largeMax: number;
  /** When the limits above `ALWAYS_COUNTED_MAX` were last enforced, and how many jobs have ended since. */
  #countedAt: number = Number.NEGATIVE_INFINITY;
  #uncounted = 0;

  constructor(context: Context<unknown>, queue: string, settings: WorkSettings) {
    this.#context = context;
    this.#queue = queue;
    this.#settings = settings;
    this.#keepMs = settings.keepMs;
    this.#largeMax = Math.min(...[settings.keepMax ?? 0, settings.keepDeadMax ?? 0].filter(isLarge));
  }

  /**
   * The time at which the worker must run maintenance again, even if no job is old enough to delete. It is the earliest
   * of these times:
   * - when a failed `refresh` is retried
   * - when a `keepMax` or `keepDeadMax` above `ALWAYS_COUNTED_MAX` must next be enforced
   * - when the `Sweeper` is due
   */
  get retryAt(): number {
    const isCountOwed = this.#uncounted > 0 && Number.isFinite(this.#largeMax);
    const sweepAt = (this.#keepMs === undefined ? undefined : this.#settings.defaults.sweeper?.dueAt) ?? Infinity;
    const refreshAt = this.#hasFailed ? this.#checkedAt + RECHECK_MS : Infinity;
    return Math.min(refreshAt, isCountOwed ? this.#countAt : Infinity, sweepAt);
  }

  get #countAt(): number {
    return this.#countedAt + Math.min(this.#largeMax, COUNT_WAIT_MAX_MS);
  }

  ended(count: number): void {
    this.#uncounted += count;
  }

  /**
   * Calls `maintain` with the current retention, and returns its result. Limits above `ALWAYS_COUNTED_MAX` are left out
   * unless they are due to be enforced.
   *
   * @param isLast Whether the worker is stopping, so that nothing may be put off.
   */
  async enforce(maintain: (retention: QueueRetention) => Promise<boolean>, isLast: boolean): Promise<boolean> {
    const { sweeper } = this.#settings.defaults;
    if (sweeper !== undefined && this.#keepMs !== undefined) await sweeper.sweep(this.#keepMs);
    const now = this.#context.env.clock.monotonic();
    const { current } = this;
    if (!isLast && now < this.#countAt && this.#uncounted < COUNTED_FRACTION * this.#largeMax) {
      const unlessLarge = (max: number | undefined): number | undefined => (isLarge(max) ? undefined : max);
      return maintain({
        ...current,
        keepMax: unlessLarge(current.keepMax),
        keepDeadMax: unlessLarge(current.keepDeadMax),
      });
    }
    const hasMore = await maintain(current);
    this.#countedAt = hasMore ? Number.NEGATIVE_INFINITY : now;
    this.#uncounted = 0;
    return hasMore;
  }

  get current(): QueueRetention {
    const { defaults, keepDeadMs, keepMax, keepDeadMax } = this.#settings;
    const keepMs = defaults.sweeper?.isActive === true ? FOREVER_MS : (this.#keepMs ?? FOREVER_MS);
    const idsMs = this.#settings.keepMs === undefined ? defaults.keepIdsMs : undefined;
    const keepIdsMs = idsMs && Math.max(keepMs, idsMs);
    return { keepMs, keepIdsMs, keepDeadMs, keepMax, keepDeadMax };
  }

  /**
   * Shares `keepMs` among the queue's workers through a stored record. A worker whose `keepMs` is above the default
   * writes the record. A worker with any other `keepMs` deletes it. A worker without the option reads it.
   *
   * Never rejects, because maintenance must still promote delayed jobs and end expired claims while the record is
   * unreachable.
   */
  async refresh(): Promise<void> {
    const { env, backend } = this.#context;
    const { keepMs, defaults } = this.#settings;
    if (env.clock.monotonic() - this.#checkedAt < RECHECK_MS) return;
    const records = withTimeouts(env, backend.records, TIMEOUT_MS);
    try {
      if (keepMs !== undefined) await storeKeepMs(records, this.#queue, keepMs > defaults.keepMs ? keepMs : undefined);
      else this.#keepMs = keepMsIn(await records.get(keyOf(this.#queue))) ?? defaults.keepMs;
      this.#hasFailed = false;
    } catch {
      this.#hasFailed = true;
    }
    this.#checkedAt = env.clock.monotonic();
  }
}
