/**
 * Wakes actors whose rows are due. The store has the durable schedule. This keeps timers for its next few seconds,
 * which it learns from regular scans and from commits. A wake-up is only a hint: the actor checks what is really due.
 *
 * Each type has lanes of its own, with a limit on concurrency and a position in the schedule. The scans of one lane
 * move past the overdue rows of the others, so a type that is slow or no longer deployed delays nobody else.
 */
import { isOutage, sleepUnlessAborted } from '@quorate/engines/internal';
import { after } from '@quorate/env/async';
import { reasonOf } from '@quorate/patterns/base';
import type { ActorType } from '../api/definition.ts';
import { actorOfRow, typeOf } from '../runtime/keys.ts';
import type { Scope } from '../runtime/scope.ts';

export interface WakerOwner {
  /** The shards that this process serves. */
  shards(): readonly number[];
  /** Passes false to `done` if the row may still be due, and no commit has reported that. */
  wake(row: string, done: (isHandled: boolean) => void): void;
}

const HORIZON_MS = 5000;
const SCAN_INTERVAL_MS = HORIZON_MS / 2;
const SCAN_GAP_MIN_MS = 100;
/** How often the scans start from the beginning, in case a row was missed. */
const RESTART_INTERVAL_MS = 300_000;
const ROWS_PER_SHARD = 32;
/** The size of a page over all shards, while there is a backlog. */
const BACKLOG_PAGE_ROWS = 16_384;
/** Rows beyond this are left to a later scan. */
const SCHEDULED_MAX = 20_000;
/** A lane with more rows that wait for their turn needs no scan. */
const READY_MAX = 256;
/** Limits the rate at which a backlog of overdue alarms fires. */
const CONCURRENT_MAX = 256;

class Lane {
  readonly concurrentMax: number;
  readonly timers = new Map<string, Disposable>();
  /** The rows that wait for their turn, with their due times. */
  readonly ready = new Map<string, number>();
  readonly running = new Set<string>();
  /**
   * Where its next scan starts. Invariant: each of its rows that is due earlier has a timer, is ready or is running.
   */
  from = 0;
  /** The earliest `rewind` since its last scan was sent. */
  rewoundTo = Number.POSITIVE_INFINITY;
  /** The rows per shard of its next scan. */
  limit = ROWS_PER_SHARD;
  isSkipped = false;

  constructor(concurrentMax: number) {
    this.concurrentMax = concurrentMax;
  }

  has(row: string): boolean {
    return this.timers.has(row) || this.ready.has(row) || this.running.has(row);
  }

  /** Leaves a row with this due time to a later scan. */
  rewind(dueAt: number): void {
    this.from = Math.min(this.from, dueAt);
    this.rewoundTo = Math.min(this.rewoundTo, dueAt);
  }
}

export class Waker {
  readonly #scope: Scope;
  readonly #owner: WakerOwner;
  /** The side rows have a lane of their own, so that their cleanup does not compete with alarms. */
  readonly #lanesByType = new Map<string, { readonly actors: Lane; readonly sideRows: Lane }>();
  /** The side rows of types that are no longer deployed still expire. */
  readonly #unknownSideRows = new Lane(CONCURRENT_MAX);
  readonly #lanes: Lane[];
  #restartAt = 0;
  #rescan = new AbortController();
  #isDraining = false;

  constructor(scope: Scope, types: Iterable<ActorType>, owner: WakerOwner) {
    this.#scope = scope;
    this.#owner = owner;
    for (const { name, alarmsConcurrentMax = CONCURRENT_MAX } of types)
      this.#lanesByType.set(name, { actors: new Lane(alarmsConcurrentMax), sideRows: new Lane(CONCURRENT_MAX) });
    this.#lanes = [...this.#lanesByType.values()].flatMap(({ actors, sideRows }) => [actors, sideRows]);
    // An operator's process that stands in for a host has no types, and wakes nothing.
    if (this.#lanes.length > 0) this.#lanes.push(this.#unknownSideRows);
  }

  /** Scans early and from the beginning, because this process has gained a shard. */
  rescan(): void {
    this.#restartAt = 0;
    this.#rescan.abort(null);
  }

  drain(): void {
    this.#isDraining = true;
  }

  /** Notes the due time of a row. */
  schedule(row: string, dueAt: number | undefined): void {
    const { env, now, stopped } = this.#scope;
    const lane = this.#laneOf(row);
    if (lane === undefined) return;
    lane.timers.get(row)?.[Symbol.dispose]();
    lane.timers.delete(row);
    if (dueAt === undefined || stopped.aborted) return;
    const delayMs = dueAt - now();
    if (delayMs > HORIZON_MS || lane.timers.size + lane.ready.size >= SCHEDULED_MAX) return lane.rewind(dueAt);
    const fire = (): void => {
      // The estimate of the server's time may have been corrected meanwhile.
      if (now() < dueAt) return this.schedule(row, dueAt);
      lane.timers.delete(row);
      lane.ready.set(row, dueAt);
      this.#wakeReady(lane);
    };
    lane.timers.set(row, after(env, Math.max(0, delayMs), fire));
  }

  /** Runs until the scope is stopped. */
  async run(): Promise<void> {
    const { env, settings, stopped, waitLoop, warn } = this.#scope;
    while (!stopped.aborted) {
      if (this.#rescan.signal.aborted) this.#rescan = new AbortController();
      const pauseMs = await this.#scan().catch((error: unknown) => {
        if (!isOutage(error))
          warn('QUORATE_ACTORS', 'scan', `cannot read the alarms of the actors: ${reasonOf(error)}`);
        return SCAN_INTERVAL_MS / 4;
      });
      await sleepUnlessAborted(env, SCAN_GAP_MIN_MS, stopped);
      const signals = [stopped, this.#rescan.signal];
      const query = {
        kind: 'alarms',
        group: settings.group,
        shards: this.#owner.shards(),
        withinMs: HORIZON_MS,
      } as const;
      if (pauseMs < SCAN_INTERVAL_MS) await sleepUnlessAborted(env, pauseMs, ...signals);
      else await waitLoop.wait(query, { pollMs: SCAN_INTERVAL_MS, signals });
    }
    for (const { timers } of this.#lanes) for (const timer of timers.values()) timer[Symbol.dispose]();
  }

  #laneOf(row: string): Lane | undefined {
    const lanes = this.#lanesByType.get(typeOf(row));
    return actorOfRow(row) === row ? lanes?.actors : (lanes?.sideRows ?? this.#unknownSideRows);
  }

  /** Returns the time until the next scan. Without a backlog, one page serves all lanes. */
  async #scan(): Promise<number> {
    const { now } = this.#scope;
    const shards = this.#owner.shards();
    if (shards.length === 0) return SCAN_INTERVAL_MS;
    if (now() >= this.#restartAt) {
      this.#restartAt = now() + RESTART_INTERVAL_MS;
      for (const lane of this.#lanes) lane.rewind(0);
    }
    for (const lane of this.#lanes) lane.isSkipped = lane.ready.size > READY_MAX;
    let lanes = this.#lanes.filter(({ isSkipped }) => !isSkipped);
    let pauseMs = SCAN_INTERVAL_MS;
    while (lanes.length > 0) {
      const { unserved, completeUntil } = await this.#readPage(shards, lanes);
      pauseMs = Math.min(pauseMs, completeUntil - now());
      lanes = unserved;
    }
    return Math.max(0, pauseMs);
  }

  /** Reads one page from the earliest position of `lanes`, and advances those that it reaches. */
  async #readPage(
    shards: readonly number[],
    lanes: readonly Lane[],
  ): Promise<{ readonly unserved: Lane[]; readonly completeUntil: number }> {
    const { store, settings, now, request } = this.#scope;
    const { from, limit } = lanes.reduce((first, lane) => (lane.from < first.from ? lane : first));
    for (const lane of lanes) lane.rewoundTo = Number.POSITIVE_INFINITY;
    const until = now() + HORIZON_MS;
    const rows = await request('reading alarms', () => store.due(settings.group, shards, until, limit, from));
    const pages = new Map<number, { count: number; lastDueAt: number }>();
    for (const { shard, dueAt } of rows) {
      const { count, lastDueAt } = pages.get(shard) ?? { count: 0, lastDueAt: 0 };
      pages.set(shard, { count: count + 1, lastDueAt: Math.max(lastDueAt, dueAt) });
    }
    const full = [...pages.values()].filter(({ count }) => count >= limit).map(({ lastDueAt }) => lastDueAt);
    const completeUntil = Math.max(from, Math.min(until, ...full));
    const served = new Set(lanes.filter((lane) => lane.from <= completeUntil));
    for (const { key, dueAt } of rows) {
      const lane = this.#laneOf(key);
      if (lane === undefined) this.#warnOfUnknown(typeOf(key));
      else if (served.has(lane) && !lane.has(key)) this.schedule(key, dueAt);
    }
    // If more rows share one due time than a page holds, only a larger page gets past them.
    const backlogLimit = completeUntil === from ? 4 * limit : Math.ceil(BACKLOG_PAGE_ROWS / shards.length);
    for (const lane of served) {
      lane.limit = full.length === 0 ? ROWS_PER_SHARD : Math.max(ROWS_PER_SHARD, backlogLimit);
      // A few rows are cheap to read again.
      if (rows.length >= ROWS_PER_SHARD) lane.from = Math.min(completeUntil, lane.rewoundTo);
    }
    return { unserved: lanes.filter((lane) => !served.has(lane)), completeUntil };
  }

  #warnOfUnknown(type: string): void {
    const message = `actors of the type ${type} have alarms or messages that are due, but no process has this type: pass it to startActors(), or remove them with quorate actors delete ${type} --all`;
    this.#scope.warn('QUORATE_ACTORS', `type ${type}`, message);
  }

  #wakeReady(lane: Lane): void {
    const { env, stopped } = this.#scope;
    for (const [row, dueAt] of lane.ready) {
      if (lane.running.size >= lane.concurrentMax || this.#isDraining || stopped.aborted) break;
      if (lane.running.has(row)) continue;
      lane.ready.delete(row);
      lane.running.add(row);
      this.#owner.wake(row, (isHandled) =>
        env.tasks.defer(() => {
          lane.running.delete(row);
          if (!isHandled) lane.rewind(dueAt);
          this.#wakeReady(lane);
        }),
      );
    }
    if (!lane.isSkipped || lane.ready.size > READY_MAX) return;
    lane.isSkipped = false;
    this.#rescan.abort(null);
  }
}
