/**
 * Presence entries also expire while the server is unreachable. Members get a grace period to rejoin after an outage,
 * before iterators report that they have left.
 */
import type { Json } from '@quorate/patterns/crdt';

/** A longer gap between two reads counts as an outage. Entries survive shorter ones. */
const GAP_MS = 5000;
/** Enough time to reconnect and renew. */
const GRACE_MS = 10_000;
/** Each further outage uses up this much of a grace period, so that it ends however many there are. */
const COUNTED_MS = 1000;

/** The members' data by id. */
export type View = ReadonlyMap<string, Json>;

export class RejoinGrace {
  /** The end of each member's grace period. */
  readonly #until = new Map<string, number>();
  #read: View = new Map();
  #told: View = new Map();
  #readAt = 0;
  #hasFailed = false;

  failed(): void {
    this.#hasFailed = true;
  }

  /** Returns the view for iterators: `read`, plus the members within their grace period. */
  around(read: View, now: number): View {
    const gapMs = now - this.#readAt;
    if (this.#hasFailed || gapMs > GAP_MS) {
      for (const [id, until] of this.#until) this.#until.set(id, until + Math.max(0, gapMs - COUNTED_MS));
      for (const id of this.#read.keys()) this.#until.set(id, now + GRACE_MS);
    }
    this.#hasFailed = false;
    for (const [id, until] of this.#until) if (until <= now) this.#until.delete(id);
    this.#told =
      this.#until.size === 0 ? read : new Map([...[...this.#told].filter(([id]) => this.#until.has(id)), ...read]);
    [this.#read, this.#readAt] = [read, now];
    return this.#told;
  }
}
