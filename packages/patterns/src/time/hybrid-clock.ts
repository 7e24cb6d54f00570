/**
 * Hybrid logical clock: timestamps that respect causality, like Lamport's, and stay close to wall time.
 *
 * Kulkarni, Demirbas, Madappa, Avva, Leone, "Logical Physical Clocks", OPODIS 2014, figure 5. With pt the physical
 * time, l the highest wall time seen, and c a counter among events with equal l:
 *
 *     local or send    l' = max(l, pt)           c' = l' = l ? c + 1 : 0
 *     receive (m)      l' = max(l, m.l, pt)      c' = 1 + the highest counter of those of l, m that equal l', else 0
 *
 * Additions to the paper, following CockroachDB's `hlc`:
 * - A remote time more than `maxOffsetMs` ahead of the local wall clock is refused, so one bad clock cannot advance all
 *   the others.
 * - If the wall clock jumps back, l is held and c increments until it catches up. `backwardJumps` counts these jumps.
 * - If the counter overflows (65,536 events at one l), l advances by a millisecond, which preserves the order.
 * - Timestamps must keep increasing across a restart, even if the wall clock was set back. With `reserveMs`, no
 *   timestamp exceeds a persisted bound, and a restart begins at that bound. Without it, wait `maxOffsetMs` before the
 *   first timestamp.
 *
 * Pure: the wall-clock time is an argument. O(1), and allocates only the timestamp.
 */
import { assert } from '../base/index.ts';
import {
  compareHybrid,
  expectHybrid,
  type HybridTimestamp,
  hybridTimestamp,
  LOGICAL_MAX,
  WALL_MS_MAX,
} from './hybrid-timestamp.ts';

export interface HybridClockOptions {
  /** Maximum clock offset between nodes. Use the same value throughout a cluster. Default 500. */
  readonly maxOffsetMs?: number;
  /**
   * Enables a persisted upper bound and sets how far ahead it is placed. Each disk write lasts at least half this long.
   * An integer of at most `maxOffsetMs`. Default 0 (no bound).
   */
  readonly reserveMs?: number;
  /** The last persisted bound, as read from disk at startup. Default 0 (none). */
  readonly persistedBoundMs?: number;
}

export interface HybridRefusal {
  readonly kind: 'refused';
  /**
   * - `ahead`: the remote time is too far ahead. Either the sender's clock or the local one is wrong.
   * - `unpersisted`: the durable bound is too low. Persist `wantedBoundMs`, call `persisted`, and retry.
   * - `exhausted`: the wall time exceeds 48 bits, so the wall clock is broken.
   */
  readonly why: 'ahead' | 'unpersisted' | 'exhausted';
  /** For `ahead`, how far the remote time is ahead, in milliseconds. Otherwise 0. */
  readonly aheadMs: number;
}

const UNPERSISTED: HybridRefusal = { kind: 'refused', why: 'unpersisted', aheadMs: 0 };
const EXHAUSTED: HybridRefusal = { kind: 'refused', why: 'exhausted', aheadMs: 0 };

export class HybridClock {
  readonly #maxOffsetMs: number;
  readonly #reserveMs: number;
  #wallMs: number;
  #logical: number;
  /** Invariant: #wallMs <= #boundMs. Infinity if no bound is persisted. */
  #boundMs: number;
  /** NaN before the first reading, so that no comparison reports a jump. */
  #lastPhysicalMs: number = Number.NaN;
  #backwardJumps = 0;

  constructor(options: HybridClockOptions = {}) {
    const { maxOffsetMs = 500, reserveMs = 0, persistedBoundMs = 0 } = options;
    assert(
      Number.isFinite(maxOffsetMs) && maxOffsetMs > 0,
      `maxOffsetMs must be above 0 and finite, not ${maxOffsetMs}`,
    );
    // The persisted bound must be an integer, because it becomes a timestamp's `wallMs` after a restart.
    assert(
      Number.isInteger(reserveMs) && reserveMs >= 0 && reserveMs <= maxOffsetMs,
      'reserveMs must be an integer from 0 to maxOffsetMs',
    );
    this.#maxOffsetMs = maxOffsetMs;
    this.#reserveMs = reserveMs;
    // Earlier timestamps are at most (persistedBoundMs, LOGICAL_MAX), so resume from there.
    const restarted = persistedBoundMs > 0;
    this.#wallMs = hybridTimestamp(persistedBoundMs).wallMs;
    this.#logical = restarted ? LOGICAL_MAX : 0;
    this.#boundMs = reserveMs > 0 ? persistedBoundMs : Number.POSITIVE_INFINITY;
  }

  /** The last timestamp that `tick` or `receive` produced. */
  get last(): HybridTimestamp {
    return { kind: 'timestamp', wallMs: this.#wallMs, logical: this.#logical };
  }

  /** The number of backward jumps of the wall clock observed, for monitoring. */
  get backwardJumps(): number {
    return this.#backwardJumps;
  }

  /** Returns how far this clock is ahead of the wall clock, due to a backward jump or to remote timestamps. */
  aheadMs(physicalMs: number): number {
    return Math.max(0, this.#wallMs - Math.floor(physicalMs));
  }

  /**
   * Returns a timestamp for a local or send event, greater than all earlier ones. `physicalMs` is the wall-clock time.
   */
  tick(physicalMs: number): HybridTimestamp | HybridRefusal {
    const physical = this.#observe(physicalMs);
    if (physical > this.#wallMs) return this.#advance(physical, 0);
    return this.#advance(this.#wallMs, this.#logical + 1);
  }

  /**
   * Returns a timestamp for receiving a message, greater than `remote` and all earlier local ones. A refusal does not
   * advance the clock. Throws if `remote` is invalid, because a NaN would corrupt the clock permanently.
   */
  receive(remote: HybridTimestamp, physicalMs: number): HybridTimestamp | HybridRefusal {
    expectHybrid(remote.wallMs, remote.logical);
    const physical = this.#observe(physicalMs);
    const aheadMs = remote.wallMs - physical;
    if (aheadMs > this.#maxOffsetMs) return { kind: 'refused', why: 'ahead', aheadMs };
    if (physical > this.#wallMs && physical > remote.wallMs) return this.#advance(physical, 0);
    if (remote.wallMs > this.#wallMs) return this.#advance(remote.wallMs, remote.logical + 1);
    const logical = remote.wallMs === this.#wallMs ? Math.max(this.#logical, remote.logical) : this.#logical;
    return this.#advance(this.#wallMs, logical + 1);
  }

  /**
   * Returns whether the wall clock has jumped forward by at least half of `maxOffsetMs`. `sinceMs` is the monotonic
   * time elapsed since the last reading.
   */
  jumpedForward(physicalMs: number, sinceMs: number): boolean {
    return physicalMs - this.#lastPhysicalMs - sinceMs >= this.#maxOffsetMs / 2;
  }

  /**
   * Returns the bound to write to disk and then pass to `persisted`. Returns undefined if the current bound is far
   * enough ahead, or if bounds are disabled.
   */
  wantedBoundMs(physicalMs: number): number | undefined {
    const nowMs = Math.max(this.#wallMs + (this.#logical === LOGICAL_MAX ? 1 : 0), Math.floor(physicalMs));
    if (this.#boundMs - nowMs > this.#reserveMs / 2) return undefined;
    return Math.min(nowMs + this.#reserveMs, WALL_MS_MAX);
  }

  /** Reports that `boundMs` is durable. */
  persisted(boundMs: number): void {
    if (boundMs > this.#boundMs) this.#boundMs = boundMs;
  }

  #observe(physicalMs: number): number {
    const physical = Math.floor(physicalMs);
    assert(physical >= 0, 'the wall clock must give milliseconds since the epoch');
    if (physical < this.#lastPhysicalMs) this.#backwardJumps += 1;
    this.#lastPhysicalMs = physical;
    return physical;
  }

  #advance(wallMs: number, logical: number): HybridTimestamp | HybridRefusal {
    const full = logical > LOGICAL_MAX;
    const nextMs = full ? wallMs + 1 : wallMs;
    if (nextMs > WALL_MS_MAX) return EXHAUSTED;
    if (nextMs > this.#boundMs) return UNPERSISTED;
    this.#wallMs = nextMs;
    this.#logical = full ? 0 : logical;
    return { kind: 'timestamp', wallMs: this.#wallMs, logical: this.#logical };
  }
}

/**
 * A hybrid timestamp and the node that issued it. The pair is unique and totally ordered, as a last-writer-wins
 * register requires.
 */
export interface NodeTimestamp {
  readonly at: HybridTimestamp;
  readonly node: string;
}

/** Returns a negative number if `a` is earlier. Ties are broken by node name, in UTF-16 order. */
export function compareNodeTimestamps(a: NodeTimestamp, b: NodeTimestamp): number {
  const order = compareHybrid(a.at, b.at);
  return order !== 0 ? order : a.node < b.node ? -1 : a.node > b.node ? 1 : 0;
}
