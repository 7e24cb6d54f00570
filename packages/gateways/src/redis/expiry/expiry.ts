import type { Env } from '@quorate/env';
import { after, sleep } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { TimingWheel, WheelTimer } from '@quorate/patterns/leases';
import type { Keyspace } from '../data/keyspace.ts';
import { LARGE_CELLS } from '../data/type-tags.ts';
import { WRITES_PER_SLICE } from '../work/steps.ts';

const SWEEP_INTERVAL_MS = 1000;
/** While there is a backlog, sweeps pause only long enough to serve clients. */
const BACKLOG_INTERVAL_MS = 1;
/** Clearing this many cells takes about as long as deleting a small key. */
const CELLS_PER_KEY = LARGE_CELLS / WRITES_PER_SLICE;

class ExpiryTimer extends WheelTimer {
  readonly key: string;
  /** When the key last changed. A write to a new value can overtake the write that removed the old expiry. */
  changedMs = 0;

  constructor(key: string) {
    super();
    this.key = key;
  }
}

/** Deletes expired keys to free their memory. Clients stop seeing them earlier. Every node does this independently. */
export class Expiry implements Disposable {
  /** Resolves when the keys that existed at the start have been scheduled. */
  readonly reviewed: Promise<void>;
  readonly #env: Pick<Env, 'clock' | 'timers'>;
  readonly #keyspace: Keyspace;
  readonly #subscription: Disposable;
  readonly #timers: Map<string, ExpiryTimer> = new Map();
  /** Runs on the wall clock. */
  readonly #wheel: TimingWheel<ExpiryTimer>;
  readonly #syncedUntilMs: () => number;
  /** Expired keys that are not deleted yet, each with the later of its expiry and its last change. */
  readonly #expired: Map<string, number> = new Map();
  #sweepTimer: Disposable;

  /** `syncedUntilMs` returns the time up to which all writes have arrived. A later expiry may have been extended. */
  constructor(
    env: Pick<Env, 'clock' | 'timers'>,
    keyspace: Keyspace,
    syncedUntilMs: () => number = () => keyspace.nowMs,
  ) {
    this.#syncedUntilMs = syncedUntilMs;
    this.#env = env;
    this.#keyspace = keyspace;
    this.#wheel = new TimingWheel(Instant.of(keyspace.nowMs));
    this.#subscription = keyspace.onChange((key, { expiresAt }) => {
      this.#schedule(key, expiresAt);
      const timer = this.#timers.get(key);
      if (timer !== undefined) timer.changedMs = keyspace.nowMs;
    });
    this.reviewed = keyspace.review(
      (key, { expiresAt }) => this.#schedule(key, expiresAt),
      () => sleep(env, 1),
    );
    syncedUntilMs();
    this.#sweepTimer = this.#sweepIn(SWEEP_INTERVAL_MS);
  }

  /** The number of keys with a TTL. */
  get size(): number {
    return this.#timers.size;
  }

  [Symbol.dispose](): void {
    this.#sweepTimer[Symbol.dispose]();
    this.#subscription[Symbol.dispose]();
  }

  #schedule(key: string, expiresAt: number | undefined): void {
    this.#expired.delete(key);
    const known = this.#timers.get(key);
    if (known?.dueAt === expiresAt) return;
    if (known !== undefined) this.#wheel.stop(known);
    // NaN can only come from a faulty process.
    if (expiresAt === undefined || Number.isNaN(expiresAt)) return void this.#timers.delete(key);
    const timer = known ?? new ExpiryTimer(key);
    this.#timers.set(key, timer);
    this.#wheel.start(timer, Instant.of(expiresAt));
  }

  #sweepIn(ms: number): Disposable {
    return after(this.#env, ms, () => {
      const hasMoreDue = this.#collectDue();
      const hasMoreExpired = this.#deleteExpired(this.#syncedUntilMs());
      this.#sweepTimer = this.#sweepIn(hasMoreDue || hasMoreExpired ? BACKLOG_INTERVAL_MS : SWEEP_INTERVAL_MS);
    });
  }

  /** Moves one batch of due keys to `#expired`. Returns whether more may be due. */
  #collectDue(): boolean {
    const now = Instant.of(this.#keyspace.nowMs);
    const early: ExpiryTimer[] = [];
    let count = 0;
    for (; count < WRITES_PER_SLICE; count++) {
      const due = this.#wheel.takeDue(now);
      if (due === undefined) break;
      if (due.dueAt > now) early.push(due);
      else {
        this.#timers.delete(due.key);
        this.#expired.set(due.key, Math.max(due.dueAt, Math.min(due.changedMs, now)));
        this.#keyspace.markExpired(due.key);
      }
    }
    // The clock was set back after these became due.
    for (const timer of early) this.#wheel.start(timer, Instant.of(timer.dueAt));
    return count === WRITES_PER_SLICE;
  }

  /** Deletes one batch of keys that expired before `untilMs`. Returns whether there are more. */
  #deleteExpired(untilMs: number): boolean {
    const keyspace = this.#keyspace;
    let remaining = WRITES_PER_SLICE;
    for (const [key, expiredMs] of this.#expired) {
      if (expiredMs > untilMs) return false;
      if (remaining <= 0) return true;
      const cells = keyspace.cellCount(key);
      remaining -= Math.ceil(cells / CELLS_PER_KEY) || 1;
      this.#expired.delete(key);
      void keyspace.purgeSlice(key);
      const timer = this.#timers.get(key);
      if (timer === undefined || cells <= LARGE_CELLS) continue;
      // Removing a slice has scheduled the key again. That change is no reason to wait for other nodes.
      timer.changedMs = expiredMs;
      return true;
    }
    return false;
  }
}
