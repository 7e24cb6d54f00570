/** What one run of a publisher has published, each once and in its order, by whichever way it comes. */
import type { Instant } from '@quorate/patterns/base';

/** For so long one that is missing holds up those behind it: when it may be lost, and when its publisher will send it again. */
const GAP_MS = 1000;
const OWED_GAP_MS = 10_000;
const HELD_BYTES_MAX = 64 * 1024 * 1024;

export class InOrder {
  readonly #deliver: (payload: Uint8Array) => void;
  /** That have overtaken others, by number. */
  readonly #held: Map<number, Uint8Array> = new Map();
  #heldBytes = 0;
  #stuckSince: Instant | undefined;
  /** Invariant: all up to this one are delivered or given up. */
  #last = 0;
  /** The publisher sees to it that those after this one arrive; undefined while there is no connection with it. */
  #owedAfter: number | undefined;

  constructor(deliver: (payload: Uint8Array) => void) {
    this.#deliver = deliver;
  }

  get last(): number {
    return this.#last;
  }

  /** Also for what was published during a cut: that is given up before it holds up the next one. */
  get isWaiting(): boolean {
    return this.#held.size > 0 || this.#last < (this.#owedAfter ?? 0);
  }

  /** There is a connection with the publisher, which had published so many by then. */
  connected(published: number): void {
    this.#owedAfter = published;
    if (this.#last === 0) this.#giveUpTo(published);
  }

  disconnected(): void {
    this.#owedAfter = undefined;
  }

  /** `after`: the last one that it can have overtaken. Others that are missing before it are lost. */
  take(number: number, after: number, payload: Uint8Array): void {
    if (number <= this.#last) return;
    if (number === this.#last + 1 || (after <= this.#last && this.#held.size === 0)) {
      this.#last = number;
      this.#stuckSince = undefined;
      this.#deliver(payload);
      this.#goOn();
    } else if (!this.#held.has(number)) {
      // Without this one, which may be larger by itself.
      const isFull = this.#heldBytes > HELD_BYTES_MAX;
      this.#held.set(number, payload);
      this.#heldBytes += payload.length;
      if (isFull) this.#giveUpTo(number);
    }
  }

  /** To be called from time to time while it is waiting. */
  look(now: Instant): void {
    if (!this.isWaiting) return;
    this.#stuckSince ??= now;
    const owedAfter = this.#owedAfter ?? Number.POSITIVE_INFINITY;
    const isOwed = this.#last >= owedAfter;
    if (now - this.#stuckSince < (isOwed ? OWED_GAP_MS : GAP_MS)) return;
    const newest = [...this.#held.keys()].reduce((a, b) => Math.max(a, b), 0);
    this.#giveUpTo(isOwed ? newest : (this.#owedAfter ?? newest));
  }

  #giveUpTo(last: number): void {
    for (const number of [...this.#held.keys()].filter((each) => each <= last).sort((a, b) => a - b))
      this.#release(number);
    this.#last = Math.max(this.#last, last);
    this.#stuckSince = undefined;
    this.#goOn();
  }

  #goOn(): void {
    while (this.#held.has(this.#last + 1)) this.#release(this.#last + 1);
  }

  #release(number: number): void {
    const payload = this.#held.get(number)!;
    this.#held.delete(number);
    this.#heldBytes -= payload.length;
    this.#last = number;
    this.#deliver(payload);
  }
}
