import type { SessionHeader } from '../../commands/encoding.ts';
import type { Call } from './call.ts';

/** How far sequence numbers may run ahead of the oldest unanswered write. The state machine enforces the same limit. */
export const SESSION_WINDOW = 4096;
/** Settled calls are removed from the front of the array once there are this many. */
const COMPACT_AT = 1024;

/**
 * The client's side of write deduplication. It numbers the writes, and tracks the number below which all responses have
 * arrived, so that the state machine can discard them (Ongaro's thesis, section 6.3; Joshi, "Patterns of Distributed
 * Systems", Idempotent Receiver).
 */
export class Session {
  /** 0 while no session is open. */
  #id = 0;
  #next = 1;
  /** Calls in sequence order. Those before `#head` are settled and have been cleared to free their memory. */
  #issued: (Call<unknown> | undefined)[] = [];
  #head = 0;
  /** Reused for every write to avoid an allocation. */
  readonly #header: { -readonly [K in keyof SessionHeader]: SessionHeader[K] } = {
    session: 0,
    sequence: 0,
    acknowledgedBelow: 0,
  };

  get id(): number {
    return this.#id;
  }

  /** Whether the next write must wait for the oldest outstanding response. */
  get full(): boolean {
    return this.#next - this.#lowest() >= SESSION_WINDOW;
  }

  /** Starts a session whose first write gets the sequence number `first`. */
  opened(id: number, first = 1): void {
    this.#id = id;
    this.#next = first;
    this.#issued = [];
    this.#head = 0;
  }

  closed(): void {
    this.#id = 0;
  }

  /** Assigns the call its sequence number. The returned header is valid until this method is called again. */
  number(call: Call<unknown>): SessionHeader {
    const header = this.#header;
    call.session = this.#id;
    call.sequence = this.#next;
    this.#next += 1;
    this.#issued.push(call);
    header.session = call.session;
    header.sequence = call.sequence;
    header.acknowledgedBelow = this.#lowest();
    return header;
  }

  #lowest(): number {
    while (this.#issued[this.#head]?.settled === true) this.#issued[this.#head++] = undefined;
    const lowest = this.#issued[this.#head]?.sequence ?? this.#next;
    if (this.#head >= COMPACT_AT) {
      this.#issued = this.#issued.slice(this.#head);
      this.#head = 0;
    }
    return lowest;
  }
}
