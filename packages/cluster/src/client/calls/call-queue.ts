import type { Call } from './call.ts';

/** The array is compacted once this many calls have left it and they make up at least half of it. */
const COMPACT_AT = 1024;

/** A FIFO queue of calls waiting to be sent. Calls that settle while queued are skipped. */
export class CallQueue {
  #calls: Call<unknown>[] = [];
  #head = 0;

  /** The oldest unsettled call, if any. */
  get first(): Call<unknown> | undefined {
    while (this.#calls[this.#head]?.settled === true) this.#advance();
    return this.#calls[this.#head];
  }

  add(call: Call<unknown>): void {
    this.#calls.push(call);
  }

  /** Removes and returns `first`, which must exist. */
  take(): Call<unknown> {
    const call = this.#calls[this.#head]!;
    this.#advance();
    return call;
  }

  takeAll(): readonly Call<unknown>[] {
    const calls = this.#calls.slice(this.#head);
    this.#calls = [];
    this.#head = 0;
    return calls;
  }

  #advance(): void {
    this.#head += 1;
    if (this.#head < this.#calls.length && (this.#head < COMPACT_AT || this.#head * 2 < this.#calls.length)) return;
    this.#calls.splice(0, this.#head);
    this.#head = 0;
  }
}
