import type { NodeId, RaftMessage } from '@quorate/patterns/consensus/raft';

interface Held {
  readonly after: number;
  readonly to: NodeId;
  readonly message: RaftMessage;
}

/** Messages that must not be sent until a log write is durable, in ticket order. The kernel bounds their number. */
export class HeldMessages {
  readonly #held: Held[] = [];

  add(after: number, to: NodeId, message: RaftMessage): void {
    this.#held.push({ after, to, message });
  }

  /** Sends all messages that wait for `ticket` or an earlier one. */
  release(ticket: number, send: (to: NodeId, message: RaftMessage) => void): void {
    let released = 0;
    while (released < this.#held.length && this.#held[released]!.after <= ticket) {
      const { to, message } = this.#held[released]!;
      send(to, message);
      released += 1;
    }
    if (released > 0) this.#held.splice(0, released);
  }

  clear(): void {
    this.#held.length = 0;
  }
}
