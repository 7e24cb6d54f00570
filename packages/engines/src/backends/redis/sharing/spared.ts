/** Entries end also while it is the server that is away. Whoever was there before has some time to say so again, before loops are told that he has left. */
import type { Json } from '@quorate/patterns/crdt';

/** Between two readings. Entries outlast less. */
const GAP_MS = 5000;
/** To connect again, and for a renewal. */
const SPARED_MS = 10_000;
/** Of a further outage: so that this time ends, however many there are. */
const COUNTED_MS = 1000;

/** Data by id. */
export type View = ReadonlyMap<string, Json>;

export class Spared {
  /** By id. */
  readonly #until = new Map<string, number>();
  #read: View = new Map();
  #told: View = new Map();
  #readAt = 0;
  #hasFailed = false;

  failed(): void {
    this.#hasFailed = true;
  }

  /** What loops are to see. */
  around(read: View, now: number): View {
    const gapMs = now - this.#readAt;
    if (this.#hasFailed || gapMs > GAP_MS) {
      for (const [id, until] of this.#until) this.#until.set(id, until + Math.max(0, gapMs - COUNTED_MS));
      for (const id of this.#read.keys()) this.#until.set(id, now + SPARED_MS);
    }
    this.#hasFailed = false;
    for (const [id, until] of this.#until) if (until <= now) this.#until.delete(id);
    this.#told =
      this.#until.size === 0 ? read : new Map([...[...this.#told].filter(([id]) => this.#until.has(id)), ...read]);
    [this.#read, this.#readAt] = [read, now];
    return this.#told;
  }
}
