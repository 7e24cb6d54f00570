import { PhiAccrualDetector } from '@quorate/patterns/detection';
import { checkOptions, count, duration, positive, type Rules, runtime } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';
import { PauseDetector } from './pause-detector.ts';

/** Options of {@link failureDetector}. */
export interface FailureDetectorOptions extends RuntimeOptions {
  /** Expected heartbeat interval until the real one has been measured, in milliseconds. Default 1,000. */
  readonly intervalMs?: number | undefined;
  /**
   * Additional silence to tolerate, such as a garbage collection or a lost message, in milliseconds. A larger value
   * means fewer false suspicions and slower detection. Default 3,000.
   */
  readonly pauseMs?: number | undefined;
  /** The phi value at which a peer is suspected. 8 means an estimated error probability of 10^-8. Default 8. */
  readonly threshold?: number | undefined;
  /** Maximum number of peers. A heartbeat from a further peer throws a `RangeError`. Default 10,000. */
  readonly peersMax?: number | undefined;
}

/** Tracks the heartbeats of peers and reports which have probably failed. */
export interface FailureDetector {
  /** Records a heartbeat, or any other message, from `peer`. */
  heartbeat(peer: string): void;
  /** Returns the peers that have been silent for unusually long. */
  suspects(): string[];
  /** Returns false if `peer` is suspected or has never sent a heartbeat. */
  isAlive(peer: string): boolean;
  /** Stops monitoring `peer`. */
  remove(peer: string): void;
}

const RULES: Rules<FailureDetectorOptions> = {
  env: runtime,
  intervalMs: positive,
  pauseMs: duration,
  threshold: positive,
  peersMax: count,
};

/**
 * Creates a phi accrual failure detector. It learns each peer's heartbeat interval and suspects peers that are overdue.
 * A suspicion can be wrong, and other processes may disagree; agreeing on membership requires consensus.
 *
 * @example
 * const peers = failureDetector();
 * socket.on('message', () => peers.heartbeat('node-b'));
 * const down = peers.suspects();
 */
export function failureDetector(options: FailureDetectorOptions = {}): FailureDetector {
  checkOptions('failureDetector', options, RULES);
  const { intervalMs: firstIntervalMs = 1_000, pauseMs: acceptablePauseMs = 3_000, threshold = 8 } = options;
  const { peersMax = 10_000 } = options;
  const env = runtimeOf(options);
  const peers = new Map<string, PhiAccrualDetector>();
  // Time during which this process was paused must not count as silence of its peers.
  const pauses = new PauseDetector(env, (delayMs, now) => {
    for (const detector of peers.values()) detector.stalled(delayMs, now);
  });
  return {
    heartbeat(peer) {
      let detector = peers.get(peer);
      if (detector === undefined) {
        if (peers.size >= peersMax)
          throw new RangeError(
            `failureDetector: peersMax (${peersMax}) is reached; call remove() for peers that have left`,
          );
        detector = new PhiAccrualDetector({ firstIntervalMs, acceptablePauseMs, threshold });
        peers.set(peer, detector);
      }
      detector.heartbeat(pauses.now());
    },
    suspects() {
      const now = pauses.now();
      return [...peers].flatMap(([peer, detector]) => (detector.available(now) ? [] : [peer]));
    },
    isAlive: (peer) => peers.get(peer)?.available(pauses.now()) ?? false,
    remove: (peer) => void peers.delete(peer),
  };
}
