/**
 * The timestamp oracle, as in Percolator (Peng and Dabek, OSDI 2010, section 2.3). It runs on the directory's leader.
 *
 * No timestamp exceeds a bound in the Raft log, and a new leader starts above that bound. A request is answered only
 * after a heartbeat round has confirmed the leadership. There is no lease, so a wrong clock cannot reorder timestamps.
 */
import type { Clock } from '@quorate/env';
import type { Instant } from '@quorate/patterns/base';
import { HybridClock } from '@quorate/patterns/time';
import { TICKS_PER_MS } from '../protocol/transactions.ts';
import type { Leadership } from '../support/leadership.ts';

/** How far ahead the bound is placed. */
const RESERVE_MS = 2000;
/**
 * How far timestamps are assumed to lead the wall clock. Each new leader starts up to `RESERVE_MS` ahead, and then lets
 * the clock catch up, so that the leads do not add up.
 */
const LEAD_MS_MAX = 5000;
/** A wall clock beyond this (the year 2200) is ignored, because timestamps must stay safe integers. */
const WALL_MS_MAX = 7_258_118_400_000;

interface OracleParts {
  readonly clock: Clock;
  readonly leadership: Leadership;
  /** The bound in the log when the leadership began. */
  readonly boundMs: number;
  /** Writes a bound to the log, and resolves with whether it was committed. */
  readonly persist: (boundMs: number) => Promise<boolean>;
}

/** A bound above the timestamps of any earlier cluster, including those that are not in its backup. */
export function boundAfterRestore(clock: Clock): number {
  return wallMsOf(clock) + LEAD_MS_MAX;
}

function wallMsOf(clock: Clock): number {
  const wallMs = Math.floor(clock.wall());
  return wallMs < WALL_MS_MAX ? wallMs : 0;
}

export class Oracle {
  readonly #parts: OracleParts;
  readonly #hybrid: HybridClock;
  #physical: { readonly ms: number; readonly at: Instant };
  #persisting: Promise<boolean> | undefined;

  constructor(parts: OracleParts) {
    this.#parts = parts;
    this.#hybrid = new HybridClock({ maxOffsetMs: RESERVE_MS, reserveMs: RESERVE_MS, persistedBoundMs: parts.boundMs });
    this.#physical = { ms: Math.max(0, parts.boundMs - LEAD_MS_MAX), at: parts.clock.monotonic() };
  }

  async issue(count: number): Promise<readonly number[] | undefined> {
    if (!(await this.#parts.leadership.confirm())) return undefined;
    const timestamps: number[] = [];
    let nowMs = this.#nowMs();
    while (timestamps.length < count) {
      const tick = this.#hybrid.tick(nowMs);
      if (tick.kind === 'refused') {
        if (!(await this.#raiseBound(nowMs))) return undefined;
      } else if (tick.logical < TICKS_PER_MS) timestamps.push(tick.wallMs * TICKS_PER_MS + tick.logical);
      else nowMs = tick.wallMs + 1;
    }
    // Raise the bound early, so that later requests do not wait for the log.
    if (this.#hybrid.wantedBoundMs(nowMs) !== undefined) void this.#raiseBound(nowMs);
    return timestamps;
  }

  /** The wall clock, except that time keeps passing after it was set back. Retention would otherwise stall. */
  #nowMs(): number {
    const { clock } = this.#parts;
    const at = clock.monotonic();
    const ms = Math.max(this.#physical.ms + (at - this.#physical.at), wallMsOf(clock));
    this.#physical = { ms, at };
    return ms;
  }

  #raiseBound(nowMs: number): Promise<boolean> {
    const boundMs = this.#hybrid.wantedBoundMs(nowMs);
    if (boundMs === undefined) return Promise.resolve(true);
    this.#persisting ??= this.#parts.persist(boundMs).then((isCommitted) => {
      this.#persisting = undefined;
      if (isCommitted) this.#hybrid.persisted(boundMs);
      return isCommitted;
    });
    return this.#persisting;
  }
}
