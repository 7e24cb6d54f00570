/**
 * Wakes actors whose rows are due. The store has the durable schedule. This keeps timers for its next few seconds,
 * which it learns from regular scans and from commits. A wake-up is only a hint: the actor checks what is really due.
 */
import { isOutage, sleepUnlessAborted } from '@quorate/engines/internal';
import { Instant, reasonOf } from '@quorate/patterns/base';
import type { Scope } from '../runtime/scope.ts';

export interface WakerOwner {
  /** The shards that this process serves. */
  shards(): readonly number[];
  wake(row: string, done: () => void): void;
}

const HORIZON_MS = 5000;
const SCAN_INTERVAL_MS = HORIZON_MS / 2;
const SCAN_GAP_MIN_MS = 100;
const ROWS_PER_SHARD = 32;
/** Rows beyond this are left to a later scan. */
const SCHEDULED_MAX = 20_000;
/** Limits the rate at which a backlog of overdue alarms fires. */
const RUNNING_MAX = 256;

export class Waker {
  readonly #scope: Scope;
  readonly #owner: WakerOwner;
  readonly #timers = new Map<string, Disposable>();
  readonly #ready = new Set<string>();
  readonly #running = new Set<string>();
  #rescan = new AbortController();
  #isDraining = false;

  constructor(scope: Scope, owner: WakerOwner) {
    this.#scope = scope;
    this.#owner = owner;
  }

  /** Starts the next scan early, because this process has gained a shard. */
  rescan(): void {
    this.#rescan.abort(null);
  }

  drain(): void {
    this.#isDraining = true;
  }

  /** Notes the due time of a row. */
  schedule(row: string, dueAt: number | undefined): void {
    const { env, now, stopped } = this.#scope;
    this.#timers.get(row)?.[Symbol.dispose]();
    this.#timers.delete(row);
    if (dueAt === undefined || stopped.aborted || this.#timers.size + this.#ready.size >= SCHEDULED_MAX) return;
    const delayMs = dueAt - now();
    if (delayMs > HORIZON_MS) return;
    const fire = (): void => {
      // The estimate of the server's time may have been corrected meanwhile.
      if (now() < dueAt) return this.schedule(row, dueAt);
      this.#timers.delete(row);
      this.#ready.add(row);
      this.#wakeReady();
    };
    this.#timers.set(row, env.timers.at(Instant.add(env.clock.monotonic(), Math.max(0, delayMs)), fire));
  }

  /** Runs until the scope is stopped. */
  async run(): Promise<void> {
    const { env, stopped, warn } = this.#scope;
    while (!stopped.aborted) {
      if (this.#rescan.signal.aborted) this.#rescan = new AbortController();
      const pauseMs = await this.#scan().catch((error: unknown) => {
        if (!isOutage(error))
          warn('QUORATE_ACTORS', 'scan', `cannot read the alarms of the actors: ${reasonOf(error)}`);
        return SCAN_INTERVAL_MS / 4;
      });
      await sleepUnlessAborted(env, SCAN_GAP_MIN_MS, stopped);
      await sleepUnlessAborted(env, pauseMs, stopped, this.#rescan.signal);
    }
    for (const timer of this.#timers.values()) timer[Symbol.dispose]();
  }

  /** Returns the time until the next scan. */
  async #scan(): Promise<number> {
    const { store, settings, now, request } = this.#scope;
    const shards = this.#owner.shards();
    if (shards.length === 0) return SCAN_INTERVAL_MS;
    if (this.#ready.size > RUNNING_MAX) return 0;
    // Rows whose handlers are still running stay due, and must not hide the rows behind them.
    const limit = ROWS_PER_SHARD + this.#running.size;
    const rows = await request('reading alarms', () => store.due(settings.group, shards, now() + HORIZON_MS, limit));
    const pages = new Map<number, { count: number; lastDueAt: number }>();
    for (const { shard, key, dueAt } of rows) {
      const { count, lastDueAt } = pages.get(shard) ?? { count: 0, lastDueAt: 0 };
      pages.set(shard, { count: count + 1, lastDueAt: Math.max(lastDueAt, dueAt) });
      if (!this.#timers.has(key) && !this.#ready.has(key) && !this.#running.has(key)) this.schedule(key, dueAt);
    }
    const full = [...pages.values()].filter(({ count }) => count >= limit);
    return Math.max(0, Math.min(SCAN_INTERVAL_MS, ...full.map(({ lastDueAt }) => lastDueAt - now())));
  }

  #wakeReady(): void {
    for (const row of this.#ready) {
      if (this.#running.size >= RUNNING_MAX || this.#isDraining || this.#scope.stopped.aborted) return;
      if (this.#running.has(row)) continue;
      this.#ready.delete(row);
      this.#running.add(row);
      this.#owner.wake(row, () =>
        this.#scope.env.tasks.defer(() => {
          this.#running.delete(row);
          this.#wakeReady();
        }),
      );
    }
  }
}
