import { contains, type Span } from '../reads/spans.ts';

export interface Reservation {
  readonly spans: readonly Span[];
  readonly released: Promise<void>;
  release(): void;
}

/**
 * Protects what a repeatedly failing transaction reads. For the length of one attempt, the other transactions of this
 * process delay commits that write there. An attempt waits only for older reservations, so there is no deadlock.
 */
export class Reservations {
  /** Oldest first. */
  readonly #active = new Set<Reservation>();

  get isEmpty(): boolean {
    return this.#active.size === 0;
  }

  reserve(spans: readonly Span[]): Reservation {
    const { promise: released, resolve } = Promise.withResolvers<void>();
    const release = (): void => {
      this.#active.delete(reservation);
      resolve();
    };
    const reservation = { spans, released, release };
    this.#active.add(reservation);
    return reservation;
  }

  /** Resolves when the reservations that cover one of `keys` now, and are older than `own`, have been released. */
  async waitFor(keys: readonly string[], own: Reservation | undefined): Promise<void> {
    const blocking: Promise<void>[] = [];
    for (const reservation of this.#active) {
      if (reservation === own) break;
      if (reservation.spans.some((span) => keys.some((key) => contains(span, key))))
        blocking.push(reservation.released);
    }
    await Promise.all(blocking);
  }
}
