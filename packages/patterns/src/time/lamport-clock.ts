/**
 * Lamport's logical clock: a counter that increases along every causal chain.
 *
 * Lamport, "Time, Clocks, and the Ordering of Events in a Distributed System", CACM 21(7), 1978: the clock condition
 * (if a happened before b then C(a) < C(b)), implementation rules IR1 and IR2, and the total order "⇒" that breaks ties
 * by process. The converse does not hold: C(a) < C(b) implies only that b did not happen before a. Use a vector clock
 * to detect concurrency.
 *
 * Immutable: each event returns a new clock. O(1).
 */
import { assert } from '../base/index.ts';

/** An event's position in the total order. `node` breaks ties, so it must be unique. */
export interface LamportStamp {
  readonly time: number;
  readonly node: string;
}

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/records/write-clock.ts.
 */
export class LamportClock {
  readonly node: string;
  /** The time of the last local event, or 0 before the first. A safe integer. */
  readonly time: number;

  constructor(node: string, time: number = 0) {
    assert(Number.isSafeInteger(time) && time >= 0, 'a Lamport time must be a safe integer that is not negative');
    this.node = node;
    this.time = time;
  }

  /** Returns the clock after a local event (rule IR1). Sending is an event: attach its `stamp` to the message. */
  tick(): LamportClock {
    return new LamportClock(this.node, this.time + 1);
  }

  /** Returns the clock after receiving a message, later than both the local time and `sentAt` (rule IR2 b). */
  receive(sentAt: number): LamportClock {
    return new LamportClock(this.node, Math.max(this.time, sentAt) + 1);
  }

  get stamp(): LamportStamp {
    return { time: this.time, node: this.node };
  }
}

/**
 * Lamport's total order "⇒". Negative if `a` comes first, and 0 only for the same event. Node names compare as strings.
 */
export function compareLamport(a: LamportStamp, b: LamportStamp): number {
  if (a.time !== b.time) return a.time - b.time;
  return a.node < b.node ? -1 : a.node > b.node ? 1 : 0;
}
