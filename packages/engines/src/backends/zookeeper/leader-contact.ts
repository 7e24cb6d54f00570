/**
 * Tracks a lower bound on when the leader last heard from a session. Only the leader expires sessions, and a follower
 * reports its active sessions only when it is pinged, twice per tick.
 *
 * So a request counts once a later one has reached the leader and returned on the same connection. Opening a connection
 * counts immediately, because the follower consults the leader.
 */
import type { Clock } from '@quorate/env';

export interface Timing {
  readonly clock: Pick<Clock, 'monotonic'>;
  /** The time within which a follower is pinged. */
  readonly reportMs: number;
}

interface Request {
  readonly sentAt: number;
  readonly respondedAt: number;
}

/** How many requests are remembered per `reportMs`. */
const NOTES = 16;

export class LeaderContact {
  readonly #clock: Timing['clock'];
  readonly #reportMs: number;
  #heardAt = Number.NEGATIVE_INFINITY;
  #askedAt = Number.NEGATIVE_INFINITY;
  #respondedAt = Number.NEGATIVE_INFINITY;
  /** Requests that the leader is not yet known to have heard of, oldest first. */
  #untold: Request[] = [];

  constructor({ clock, reportMs }: Timing) {
    this.#clock = clock;
    this.#reportMs = reportMs;
  }

  get renewalLagMs(): number {
    return this.#clock.monotonic() - this.#heardAt;
  }

  /** The time since the last answered request was sent. */
  get idleMs(): number {
    return this.#clock.monotonic() - this.#askedAt;
  }

  /** The time since its response arrived. */
  get quietMs(): number {
    return this.#clock.monotonic() - this.#respondedAt;
  }

  /**
   * Returns a function to call when the connection is open. The previous server may never report its remaining
   * requests.
   */
  connects(): () => void {
    const begunAt = this.#clock.monotonic();
    return () => {
      this.#heardAt = begunAt;
      this.#askedAt = begunAt;
      this.#respondedAt = this.#clock.monotonic();
      this.#untold = [];
    };
  }

  /** Returns a function to call when the response arrives. */
  asks(isByLeader: boolean): () => void {
    const sentAt = this.#clock.monotonic();
    return () => {
      this.#askedAt = sentAt;
      this.#respondedAt = this.#clock.monotonic();
      if (isByLeader) {
        const reported = this.#untold.findLastIndex(({ respondedAt }) => respondedAt + this.#reportMs <= sentAt);
        this.#heardAt = this.#untold.splice(0, reported + 1).at(-1)?.sentAt ?? this.#heardAt;
      }
      this.#note({ sentAt, respondedAt: this.#respondedAt });
    };
  }

  #note(request: Request): void {
    const last = this.#untold.at(-1);
    if (last === undefined || request.sentAt - last.sentAt >= this.#reportMs / NOTES) this.#untold.push(request);
    if (this.#untold.length > 2 * NOTES) this.#untold.shift();
  }
}
