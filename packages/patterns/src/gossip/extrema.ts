/**
 * Gossip aggregates that tolerate message loss and duplication, because merging is idempotent: the minimum and maximum
 * over all members, and a size estimate derived from minima.
 *
 * See Jelasity, Montresor and Babaoglu, "Gossip-Based Aggregation in Large Dynamic Networks", TOCS 2005, and Cardoso,
 * Baquero and Almeida, "Probabilistic Estimation of Network Size and Diameter", LADC 2009. Each member draws k
 * exponential variates. Their minima over N members are exponential with rate N, so (k - 1) / sum estimates N with a
 * relative standard deviation of 1/√(k - 2).
 *
 * Immutable. O(1), or O(k) for the size estimate.
 */
import { assert, type RandomNumber } from '../base/index.ts';

/**
 * The minimum and maximum of all merged values.
 *
 * A reference implementation: no Quorate feature uses it.
 */
export class Extrema {
  static readonly none: Extrema = new Extrema(Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY);
  readonly min: number;
  readonly max: number;

  private constructor(min: number, max: number) {
    this.min = min;
    this.max = max;
  }

  static of(value: number): Extrema {
    assert(!Number.isNaN(value), 'a value must be a number');
    return new Extrema(value, value);
  }

  merge(other: Extrema): Extrema {
    return new Extrema(Math.min(this.min, other.min), Math.max(this.max, other.max));
  }

  equals(other: Extrema): boolean {
    return this.min === other.min && this.max === other.max;
  }
}

/** Estimates the number of members from the minima of their random draws. */
export class SizeEstimate {
  /** The element-wise minima. Do not modify. */
  readonly minima: Float64Array;

  constructor(minima: Float64Array) {
    assert(minima.length >= 3, 'an estimate needs three minima or more');
    // A NaN would spread to every member through `Math.min`.
    for (const minimum of minima) if (!(minimum >= 0)) assert(false, 'minima must be numbers of 0 or more');
    this.minima = minima;
  }

  /**
   * Draws one member's `k` variates. 400 give a standard deviation of 5 %. The estimate never decreases, so draw again
   * after members leave.
   */
  static ofMember(random: RandomNumber, k: number): SizeEstimate {
    // 1 - random() is never 0, so the logarithm is finite.
    return new SizeEstimate(Float64Array.from({ length: k }, () => -Math.log(1 - random())));
  }

  get members(): number {
    let sum = 0;
    for (const minimum of this.minima) sum += minimum;
    return (this.minima.length - 1) / sum;
  }

  merge(other: SizeEstimate): SizeEstimate {
    assert(other.minima.length === this.minima.length, 'estimates must have the same number of minima to be merged');
    return new SizeEstimate(this.minima.map((minimum, at) => Math.min(minimum, other.minima[at]!)));
  }

  equals(other: SizeEstimate): boolean {
    return this.minima.length === other.minima.length && this.minima.every((one, at) => one === other.minima[at]);
  }
}
