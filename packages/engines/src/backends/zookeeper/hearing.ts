/**
 * When the leader has last heard of a session, at the least. It alone ends sessions, and a follower tells it of those that asked something only when it is pinged, twice in
 * a tick. So a request counts once a later one has been to the leader and back, by the same connection. Opening a connection counts at once: the follower asks the leader.
 */
import type { Clock } from '@quorate/env';

export interface Timing {
  readonly clock: Pick<Clock, 'monotonic'>;
  /** Within which a follower is pinged. */
  readonly tellsMs: number;
}

interface Request {
  readonly sentAt: number;
  readonly answeredAt: number;
}

/** So many requests are remembered of each `tellsMs`. */
const NOTES = 16;

export class Hearing {
  readonly #clock: Timing['clock'];
  readonly #tellsMs: number;
  #heardAt = Number.NEGATIVE_INFINITY;
  #askedAt = Number.NEGATIVE_INFINITY;
  #answeredAt = Number.NEGATIVE_INFINITY;
  /** Not known to have been told yet, the oldest first. */
  #untold: Request[] = [];

  constructor({ clock, tellsMs }: Timing) {
    this.#clock = clock;
    this.#tellsMs = tellsMs;
  }

  get renewalLagMs(): number {
    return this.#clock.monotonic() - this.#heardAt;
  }

  /** Since the last request was sent that has been answered. */
  get idleMs(): number {
    return this.#clock.monotonic() - this.#askedAt;
  }

  /** Since that answer. */
  get quietMs(): number {
    return this.#clock.monotonic() - this.#answeredAt;
  }

  /** Gives what is to be called when the connection is open. What the server before has not told yet, it may never. */
  connects(): () => void {
    const begunAt = this.#clock.monotonic();
    return () => {
      this.#heardAt = begunAt;
      this.#askedAt = begunAt;
      this.#answeredAt = this.#clock.monotonic();
      this.#untold = [];
    };
  }

  /** Gives what is to be called with the answer. */
  asks(isByLeader: boolean): () => void {
    const sentAt = this.#clock.monotonic();
    return () => {
      this.#askedAt = sentAt;
      this.#answeredAt = this.#clock.monotonic();
      if (isByLeader) {
        const told = this.#untold.findLastIndex(({ answeredAt }) => answeredAt + this.#tellsMs <= sentAt);
        this.#heardAt = this.#untold.splice(0, told + 1).at(-1)?.sentAt ?? this.#heardAt;
      }
      this.#note({ sentAt, answeredAt: this.#answeredAt });
    };
  }

  #note(request: Request): void {
    const last = this.#untold.at(-1);
    if (last === undefined || request.sentAt - last.sentAt >= this.#tellsMs / NOTES) this.#untold.push(request);
    if (this.#untold.length > 2 * NOTES) this.#untold.shift();
  }
}
