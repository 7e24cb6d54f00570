/**
 * A reorder buffer for the messages of one publisher run. It delivers each once and in order, whichever route it takes.
 */
import type { Instant } from '@quorate/patterns/base';

/** How long a missing message blocks later ones: if it may be lost, and if the publisher is going to resend it. */
const GAP_MS = 1000;
const GUARANTEED_GAP_MS = 10_000;
const BUFFER_BYTES_MAX = 64 * 1024 * 1024;

export class ReorderBuffer {
  readonly #deliver: (payload: Uint8Array) => void;
  /** Messages that arrived early, by number. */
  readonly #early: Map<number, Uint8Array> = new Map();
  #earlyBytes = 0;
  #stuckSince: Instant | undefined;
  /** Invariant: all messages up to this number have been delivered or skipped. */
  #last = 0;
  /** The publisher guarantees delivery of the messages after this number. Undefined while it is disconnected. */
  #guaranteedAfter: number | undefined;

  constructor(deliver: (payload: Uint8Array) => void) {
    this.#deliver = deliver;
  }

  get last(): number {
    return this.#last;
  }

  /**
   * Also true for messages published during a network partition, so that they are skipped before they can delay a new
   * one.
   */
  get isWaiting(): boolean {
    return this.#early.size > 0 || this.#last < (this.#guaranteedAfter ?? 0);
  }

  /** Records a new connection to the publisher, which had published this many messages by then. */
  connected(published: number): void {
    this.#guaranteedAfter = published;
    if (this.#last === 0) this.#skipTo(published);
  }

  disconnected(): void {
    this.#guaranteedAfter = undefined;
  }

  /**
   * `after` is the last message that this one can have overtaken. Any other earlier message that is missing is lost.
   */
  take(number: number, after: number, payload: Uint8Array): void {
    if (number <= this.#last) return;
    if (number === this.#last + 1 || (after <= this.#last && this.#early.size === 0)) {
      this.#last = number;
      this.#stuckSince = undefined;
      this.#deliver(payload);
      this.#deliverReady();
    } else if (!this.#early.has(number)) {
      // Check before adding this message, which may exceed the limit by itself.
      const isFull = this.#earlyBytes > BUFFER_BYTES_MAX;
      this.#early.set(number, payload);
      this.#earlyBytes += payload.length;
      if (isFull) this.#skipTo(number);
    }
  }

  /** Must be called periodically while `isWaiting`. */
  tick(now: Instant): void {
    if (!this.isWaiting) return;
    this.#stuckSince ??= now;
    const guaranteedAfter = this.#guaranteedAfter ?? Number.POSITIVE_INFINITY;
    const isGuaranteed = this.#last >= guaranteedAfter;
    if (now - this.#stuckSince < (isGuaranteed ? GUARANTEED_GAP_MS : GAP_MS)) return;
    const newest = [...this.#early.keys()].reduce((a, b) => Math.max(a, b), 0);
    this.#skipTo(isGuaranteed ? newest : (this.#guaranteedAfter ?? newest));
  }

  #skipTo(last: number): void {
    for (const number of [...this.#early.keys()].filter((each) => each <= last).sort((a, b) => a - b))
      this.#release(number);
    this.#last = Math.max(this.#last, last);
    this.#stuckSince = undefined;
    this.#deliverReady();
  }

  #deliverReady(): void {
    while (this.#early.has(this.#last + 1)) this.#release(this.#last + 1);
  }

  #release(number: number): void {
    const payload = this.#early.get(number)!;
    this.#early.delete(number);
    this.#earlyBytes -= payload.length;
    this.#last = number;
    this.#deliver(payload);
  }
}
