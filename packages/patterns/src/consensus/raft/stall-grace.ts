/**
 * Extends timeouts by one heartbeat interval after this node's own event loop has stalled.
 *
 * When a tick is very late, the apparent silence may be local: messages from peers may still be unread. So the first
 * late tick neither starts an election nor fails check-quorum. A second one does, if no message arrived in between. The
 * grace period never extends a lease, which depends only on the clock.
 */
import { Instant } from '../../base/index.ts';

export class StallGrace {
  readonly #graceMs: number;
  #until = Instant.of(Number.NEGATIVE_INFINITY);
  #spent = false;

  constructor(graceMs: number) {
    this.#graceMs = graceMs;
  }

  /** The end of the grace period. Election and check-quorum timeouts do not fire before it. */
  get until(): Instant {
    return this.#until;
  }

  ticked(now: Instant, dueAt: Instant | undefined): void {
    if (this.#spent || dueAt === undefined || now - dueAt <= this.#graceMs) return;
    this.#spent = true;
    this.#until = Instant.add(now, this.#graceMs);
  }

  /** Called for each received message. Allows a grace period for the next stall. */
  heard(): void {
    this.#spent = false;
  }
}
