/**
 * Adaptive throttling of hint replay to one target. The rate grows while the target responds in time, and halves when
 * it does not. This is AIMD with slow start, on bytes per second (Chiu and Jain, 1989; Jacobson, "Congestion Avoidance
 * and Control", SIGCOMM 1988).
 *
 * A fixed rate can be wrong in both directions. By Cassandra's own figures, ten minutes of hints at 100 Mbit/s take two
 * hours to replay at its default of 1 MiB/s. Yet a target that has just restarted, with many nodes replaying to it, may
 * not manage even that.
 *
 * The class has no clock. O(1).
 */
import { assert, Instant } from '../../base/index.ts';
import { expectAtLeast, expectFinite, expectTime } from '../../base/numbers.ts';

export interface HandoffThrottleOptions {
  /** The initial rate. Default 1 MiB/s. */
  readonly startBytesPerSecond?: number;
  /** The lowest rate, which bounds the time that a replay takes. Default 64 KiB/s. */
  readonly minBytesPerSecond?: number;
  /** The highest rate. Default 1 GiB/s. */
  readonly maxBytesPerSecond?: number;
  /** The additive increase per window. Default 1 MiB/s. */
  readonly stepBytesPerSecond?: number;
  /** A delivery slower than this is a sign of overload. Default 100. */
  readonly slowMs?: number;
  /** The rate changes at most once in each direction per window of this length. Default 250. */
  readonly windowMs?: number;
}

const MIB = 1024 * 1024;

/** Adapts the rate of hint replay to one target's capacity. */
export class HandoffThrottle {
  readonly #min: number;
  readonly #max: number;
  readonly #step: number;
  readonly #slowMs: number;
  readonly #windowMs: number;
  #rate: number;
  /**
   * The slow-start threshold: half of the rate at the last overload. The rate doubles below it and grows linearly above
   * it.
   */
  #threshold = Number.POSITIVE_INFINITY;
  #windowEndsAt: Instant | undefined;
  #sawSuccess = false;
  #sawOverload = false;
  #wasOverloaded = false;
  #nextAt: Instant = Instant.of(Number.NEGATIVE_INFINITY);

  constructor(options: HandoffThrottleOptions = {}) {
    this.#min = options.minBytesPerSecond ?? MIB / 16;
    this.#max = options.maxBytesPerSecond ?? 1024 * MIB;
    this.#step = options.stepBytesPerSecond ?? MIB;
    this.#slowMs = options.slowMs ?? 100;
    this.#windowMs = options.windowMs ?? 250;
    this.#rate = options.startBytesPerSecond ?? MIB;
    assert(
      this.#min > 0 && this.#min <= this.#rate && this.#rate <= this.#max,
      'the rates must satisfy 0 < minBytesPerSecond <= startBytesPerSecond <= maxBytesPerSecond',
    );
    assert(
      this.#step > 0 && this.#slowMs > 0 && this.#windowMs > 0,
      'stepBytesPerSecond, slowMs and windowMs must be above 0',
    );
  }

  get bytesPerSecond(): number {
    return this.#rate;
  }

  /** The earliest time at which the next hint may be sent. */
  get nextAt(): Instant {
    return this.#nextAt;
  }

  sent(sizeBytes: number, now: Instant): void {
    expectTime(now);
    expectAtLeast('sizeBytes', sizeBytes, 0);
    this.#windowEndsAt ??= Instant.add(now, this.#windowMs);
    this.#nextAt = Instant.add(Instant.of(Math.max(now, this.#nextAt)), (sizeBytes / this.#rate) * 1000);
  }

  /** Records a successful delivery and its latency. */
  took(tookMs: number, now: Instant): void {
    expectFinite('tookMs', tookMs);
    this.#endWindow(now);
    if (tookMs > this.#slowMs) this.#slower();
    else this.#sawSuccess = true;
  }

  /** Records a delivery that was rejected, failed or timed out. */
  failed(now: Instant): void {
    this.#endWindow(now);
    this.#slower();
  }

  /** Restarts slow start for a target that has come back up, since its capacity may have changed. */
  restart(): void {
    this.#threshold = Number.POSITIVE_INFINITY;
    this.#windowEndsAt = undefined;
    this.#sawSuccess = false;
    this.#sawOverload = false;
    this.#wasOverloaded = false;
  }

  #slower(): void {
    if (this.#sawOverload) return;
    this.#sawOverload = true;
    // Set the threshold only when an overload starts. Lowering it in every bad window would slow the recovery.
    if (!this.#wasOverloaded) this.#threshold = this.#rate / 2;
    this.#rate = Math.max(this.#min, this.#rate / 2);
  }

  #endWindow(now: Instant): void {
    expectTime(now);
    if (this.#windowEndsAt === undefined || now < this.#windowEndsAt) return;
    if (this.#sawSuccess && !this.#sawOverload)
      this.#rate = Math.min(this.#max, this.#rate < this.#threshold ? this.#rate * 2 : this.#rate + this.#step);
    this.#wasOverloaded = this.#sawOverload;
    this.#sawSuccess = false;
    this.#sawOverload = false;
    this.#windowEndsAt = Instant.add(now, this.#windowMs);
  }
}
