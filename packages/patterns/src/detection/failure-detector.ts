import type { Instant } from '../base/index.ts';

/**
 * Estimates from heartbeats whether one peer is alive. It can err in both directions, because no detector in an
 * asynchronous network is both complete and accurate (Chandra and Toueg, "Unreliable Failure Detectors for Reliable
 * Distributed Systems", JACM 1996).
 *
 * Instants must be monotonic. Before the first heartbeat, a detector does not suspect the peer and has no deadline.
 */
export interface FailureDetector {
  /** Records a heartbeat. O(1). */
  heartbeat(now: Instant): void;
  /**
   * Reports that this process was paused for `delayMs`, ending at `now`. That time does not count against the peer.
   * O(1).
   */
  stalled(delayMs: number, now: Instant): void;
  /**
   * Returns the suspicion level on the detector's own scale. It is finite, non-negative, and never decreases between
   * heartbeats. O(1).
   */
  suspicion(now: Instant): number;
  /** False once the suspicion reaches the detector's threshold. O(1). */
  available(now: Instant): boolean;
  /** The instant at which `available` becomes false unless another heartbeat arrives. */
  readonly deadline: Instant | undefined;
}
