/**
 * The φ accrual failure detector. It learns the distribution of heartbeat intervals and reports how unlikely the
 * current silence is. One threshold therefore suits both fast and slow links, and callers can act at several levels.
 *
 * Hayashibara, Défago, Yared, Katayama, "The φ Accrual Failure Detector", SRDS 2004, section 4. As in Akka, the first
 * interval is an estimate, the deviation has a minimum, and an acceptable pause is added to the mean. Differences from
 * Akka:
 * - Akka discards an interval that exceeded the threshold. Here it is recorded, capped at the threshold, and three in a
 *   row reset the history. Otherwise a peer that is slower than estimated would be suspected before every heartbeat.
 * - A local pause (`stalled`) does not count against the peer, and its interval is not recorded.
 * - φ stays finite in the far tail. See `phi.ts`.
 *
 * Use it on links with unknown or drifting delay. There is no published evidence that it beats a tuned timeout within
 * one data centre.
 *
 * O(1) per call, and 8 bytes per sample.
 */

import { assert, Instant } from '../base/index.ts';
import { expectTime } from '../base/numbers.ts';
import type { FailureDetector } from './failure-detector.ts';
import { IntervalHistory } from './interval-history.ts';
import { deviationsAtPhi, exponentialPhi, logisticPhi, normalPhi, type PhiCurve } from './phi.ts';

export interface PhiAccrualOptions {
  /**
   * The φ at which the peer is considered unavailable. Lower values detect faster but err more often. Default 8: one
   * false positive in 10^8, if intervals follow the distribution.
   */
  readonly threshold?: number;
  /** The number of intervals in the sampling window. A smaller window adapts faster. Default 1,000. */
  readonly maxSamples?: number;
  /** Minimum standard deviation, so that a small delay after very regular heartbeats is not a failure. Default 100. */
  readonly minDeviationMs?: number;
  /** Extra silence to tolerate, for example for garbage collection or lost heartbeats. Default 0. */
  readonly acceptablePauseMs?: number;
  /**
   * The initial estimate of the interval. It seeds the history with two samples, 25% below and above it. Default 1,000.
   */
  readonly firstIntervalMs?: number;
  /** The distribution used to compute φ. Default `logistic`. */
  readonly curve?: PhiCurve;
}

/** This many consecutive late heartbeats mean that the peer's rate has changed, rather than that it had outages. */
const LATE_BEFORE_RESET = 3;

export class PhiAccrualDetector implements FailureDetector {
  readonly #threshold: number;
  readonly #minDeviationMs: number;
  readonly #pauseMs: number;
  readonly #firstIntervalMs: number;
  readonly #curve: PhiCurve;
  readonly #history: IntervalHistory;
  /** The number of standard deviations above the mean at which φ reaches the threshold. */
  readonly #limit: number;
  #heardAt: Instant | undefined;
  #pausedInInterval = false;
  #lateInRow = 0;

  constructor(options: PhiAccrualOptions = {}) {
    this.#threshold = options.threshold ?? 8;
    this.#minDeviationMs = options.minDeviationMs ?? 100;
    this.#pauseMs = options.acceptablePauseMs ?? 0;
    this.#firstIntervalMs = options.firstIntervalMs ?? 1000;
    this.#curve = options.curve ?? 'logistic';
    assert(
      this.#threshold > 0 && this.#threshold < 1e6,
      `threshold must be above 0 and below 1,000,000, not ${this.#threshold}`,
    );
    const isMs = Number.isFinite;
    assert(
      this.#minDeviationMs > 0 && isMs(this.#minDeviationMs),
      `minDeviationMs must be above 0 and finite, not ${this.#minDeviationMs}`,
    );
    assert(
      this.#pauseMs >= 0 && isMs(this.#pauseMs),
      `acceptablePauseMs must be finite and not negative, got ${this.#pauseMs}`,
    );
    assert(
      this.#firstIntervalMs > 0 && isMs(this.#firstIntervalMs),
      `firstIntervalMs must be above 0 and finite, not ${this.#firstIntervalMs}`,
    );
    this.#history = new IntervalHistory(options.maxSamples ?? 1000);
    this.#limit = this.#curve === 'exponential' ? 0 : deviationsAtPhi(this.#curve, this.#threshold);
  }

  /** Mean interval between heartbeats, 0 before the first. */
  get meanMs(): number {
    return this.#history.meanMs;
  }

  /** Standard deviation of the intervals, not below `minDeviationMs`. */
  get deviationMs(): number {
    return Math.max(this.#minDeviationMs, this.#history.deviationMs);
  }

  get deadline(): Instant | undefined {
    return this.#heardAt === undefined ? undefined : Instant.add(this.#heardAt, this.#pauseMs + this.#learnedMs);
  }

  /** The length of silence at which φ reaches the threshold, excluding the acceptable pause. */
  get #learnedMs(): number {
    const learnedMs =
      this.#curve === 'exponential'
        ? this.meanMs * this.#threshold * Math.LN10
        : this.meanMs + this.#limit * this.deviationMs;
    return Math.max(0, learnedMs);
  }

  heartbeat(now: Instant): void {
    expectTime(now);
    const heardAt = this.#heardAt;
    if (heardAt === undefined) this.#begin(this.#firstIntervalMs);
    else if (now < heardAt) return;
    else if (!this.#pausedInInterval) this.#learn(now - heardAt, this.available(now));
    this.#heardAt = now;
    this.#pausedInInterval = false;
  }

  #begin(intervalMs: number): void {
    this.#history.clear();
    this.#history.add(intervalMs * 0.75);
    this.#history.add(intervalMs * 1.25);
    this.#lateInRow = 0;
  }

  #learn(intervalMs: number, isInTime: boolean): void {
    this.#lateInRow = isInTime ? 0 : this.#lateInRow + 1;
    if (this.#lateInRow >= LATE_BEFORE_RESET) this.#begin(intervalMs);
    else this.#history.add(isInTime ? intervalMs : this.#learnedMs);
  }

  stalled(delayMs: number, now: Instant): void {
    expectTime(now);
    if (this.#heardAt === undefined || !(delayMs > 0)) return;
    this.#heardAt = Instant.of(Math.min(now, this.#heardAt + delayMs));
    this.#pausedInInterval = true;
  }

  /** Returns φ, or 0 before the first heartbeat. */
  suspicion(now: Instant): number {
    expectTime(now);
    if (this.#heardAt === undefined) return 0;
    const silentMs = Math.max(0, now - this.#heardAt) - this.#pauseMs;
    if (this.#curve === 'exponential') return exponentialPhi(silentMs / this.meanMs);
    const deviations = (silentMs - this.meanMs) / this.deviationMs;
    return this.#curve === 'logistic' ? logisticPhi(deviations) : normalPhi(deviations);
  }

  available(now: Instant): boolean {
    expectTime(now);
    const deadline = this.deadline;
    return deadline === undefined || now < deadline;
  }
}
