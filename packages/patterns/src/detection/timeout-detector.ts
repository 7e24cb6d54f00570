/**
 * A fixed-timeout failure detector: a peer is unavailable after `timeoutMs` without a heartbeat.
 *
 * Chandra and Toueg, JACM 1996, section 3; Joshi, "Patterns of Distributed Systems", 2023, chapter "HeartBeat". Set the
 * timeout well above the heartbeat interval plus the worst round-trip time. Unlike in these sources, local pauses do
 * not count against the peer.
 *
 * Pure: the time is an argument. O(1) time and memory.
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import type { FailureDetector } from './failure-detector.ts';

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/membership/peer-failure-detector.ts.
 */
export class TimeoutDetector implements FailureDetector {
  readonly #timeoutMs: number;
  #heardAt: Instant | undefined;

  constructor(timeoutMs: number) {
    assert(timeoutMs > 0 && Number.isFinite(timeoutMs), `timeoutMs must be a finite number above 0, not ${timeoutMs}`);
    this.#timeoutMs = timeoutMs;
  }

  get deadline(): Instant | undefined {
    return this.#heardAt === undefined ? undefined : Instant.add(this.#heardAt, this.#timeoutMs);
  }

  heartbeat(now: Instant): void {
    expectTime(now);
    if (this.#heardAt === undefined || now > this.#heardAt) this.#heardAt = now;
  }

  stalled(delayMs: number, now: Instant): void {
    expectTime(now);
    if (this.#heardAt === undefined || !(delayMs > 0)) return;
    this.#heardAt = Instant.of(Math.min(now, this.#heardAt + delayMs));
  }

  /** Returns the time since the last heartbeat as a multiple of the timeout. The threshold is 1. */
  suspicion(now: Instant): number {
    expectTime(now);
    return this.#heardAt === undefined ? 0 : Math.max(0, (now - this.#heardAt) / this.#timeoutMs);
  }

  available(now: Instant): boolean {
    expectTime(now);
    return this.#heardAt === undefined || now < this.#heardAt + this.#timeoutMs;
  }
}
