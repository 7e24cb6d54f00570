/**
 * Holds messages until the writes that they depend on are durable. Writes that arrive while one is in flight are
 * batched. A write failure is fatal: no message that depends on it, or on a later write, is ever sent.
 *
 * The number of held messages is bounded by the number of requests in flight.
 */
interface DurableOutboxOptions<Write> {
  /** Makes the whole batch durable, in order, or rejects. Never called concurrently. */
  readonly write: (batch: readonly Write[]) => Promise<void>;
  /** Called once if `write` rejects, with the reason. */
  readonly failed: (reason: unknown) => void;
}

interface Held {
  readonly after: number;
  readonly send: () => void;
}

export class DurableOutbox<Write> {
  readonly #options: DurableOutboxOptions<Write>;
  #waiting: { readonly ticket: number; readonly write: Write }[] = [];
  #durableTicket = 0;
  #isWriting = false;
  /** Invariant: in ascending order of `after`. Undefined after a write failure, when messages are dropped instead. */
  #held: Held[] | undefined = [];

  constructor(options: DurableOutboxOptions<Write>) {
    this.#options = options;
  }

  /** Queues a write. Tickets must increase. */
  persist(ticket: number, write: Write): void {
    if (this.#held === undefined) return;
    this.#waiting.push({ ticket, write });
    if (!this.#isWriting) void this.#write();
  }

  send(after: number, send: () => void): void {
    if (after <= this.#durableTicket) send();
    else this.#held?.push({ after, send });
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    // Yield once, so that other writes from the current synchronous run join this batch.
    await undefined;
    const batch = this.#waiting;
    this.#waiting = [];
    try {
      await this.#options.write(batch.map(({ write }) => write));
    } catch (reason) {
      this.#held = undefined;
      this.#options.failed(reason);
      return;
    } finally {
      this.#isWriting = false;
    }
    const { ticket } = batch.at(-1)!;
    this.#durableTicket = ticket;
    if (this.#waiting.length > 0) void this.#write();
    const held = this.#held!;
    this.#held = held.filter(({ after }) => after > ticket);
    for (const { after, send } of held) if (after <= ticket) send();
  }
}
