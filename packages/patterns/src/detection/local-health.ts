/**
 * Lifeguard's local health multiplier. A node that misses acks from several peers, is suspected by others, or pauses is
 * probably slow itself, so it lengthens its timeouts.
 *
 * Dadgar, Phillips, Currey, "Lifeguard: Local Health Awareness for More Accurate Failure Detection", DSN-W 2018,
 * section IV.A. The score is a saturating counter that is 0 when healthy. Intervals and timeouts are multiplied by
 * score + 1. In addition to the paper's signals, a blocked event loop raises the score.
 */
import { assert } from '../base/index.ts';

export interface LocalHealthOptions {
  /**
   * Maximum score. Timeouts grow by at most a factor of `maxScore + 1`. Default 7, which matches memberlist's
   * multiplier of 8.
   */
  readonly maxScore?: number;
  /** A pause adds 1 to the score for each multiple of this duration. Default 500. */
  readonly stallMs?: number;
}

export class LocalHealth {
  readonly #maxScore: number;
  readonly #stallMs: number;
  #score = 0;

  constructor(options: LocalHealthOptions = {}) {
    this.#maxScore = options.maxScore ?? 7;
    this.#stallMs = options.stallMs ?? 500;
    assert(
      Number.isInteger(this.#maxScore) && this.#maxScore >= 0,
      `maxScore must be an integer of 0 or more, not ${this.#maxScore}`,
    );
    assert(this.#stallMs > 0, `stallMs must be above 0, not ${this.#stallMs}`);
  }

  /** The current score: 0 when healthy, and higher when this node appears to be slow. */
  get score(): number {
    return this.#score;
  }

  /** Changes the score. Pass a negative value for a sign of health and a positive one for a sign of trouble. */
  adjust(delta: number): void {
    assert(!Number.isNaN(delta), 'delta must be a number');
    this.#score = Math.min(this.#maxScore, Math.max(0, this.#score + delta));
  }

  /** Reports that the event loop was blocked for `delayMs`. */
  stalled(delayMs: number): void {
    if (delayMs > 0) this.adjust(Math.floor(delayMs / this.#stallMs));
  }

  scale(durationMs: number): number {
    return durationMs * (this.#score + 1);
  }
}
