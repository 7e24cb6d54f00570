/**
 * How a retry delay is randomised (Brooker, "Exponential Backoff And Jitter", AWS Architecture Blog, 2015). Without
 * jitter, clients that fail together retry together. Full jitter causes the least load. Decorrelated jitter completes
 * as quickly but causes more load.
 */
import { assert } from '../../base/index.ts';
import { expectAtLeast, expectFraction } from '../../base/numbers.ts';
import type { RandomNumber } from '../world.ts';

export type Jitter =
  /** base · factor^(n−1). */
  | { readonly kind: 'none' }
  /** Uniform in [0, exponential). */
  | { readonly kind: 'full' }
  /** Uniform in [exponential / 2, exponential). */
  | { readonly kind: 'equal' }
  /** Uniform in [base, 3 · previous delay), starting from `base`. Ignores `factor`. */
  | { readonly kind: 'decorrelated' }
  /** The exponential delay, varied uniformly by ± `part`: `0.2` means ±20 %. `part` is in (0, 1]. */
  | { readonly kind: 'around'; readonly part: number };

export interface BackoffOptions {
  /** Delay after the first failure, before jitter. Default 100. */
  readonly baseMs?: number;
  /** Maximum delay, including jitter. Default 20,000. */
  readonly capMs?: number;
  /** Growth per attempt, at least 1. Default 2. */
  readonly factor?: number;
  /** Default full. */
  readonly jitter?: Jitter;
}

/** Computes retry delays with exponential backoff and jitter. */
export class Backoff {
  readonly #baseMs: number;
  readonly #capMs: number;
  readonly #factor: number;
  readonly #jitter: Jitter;

  constructor(options: BackoffOptions = {}) {
    this.#baseMs = options.baseMs ?? 100;
    // Keep delays finite even if `capMs` is infinite.
    this.#capMs = Math.min(options.capMs ?? 20_000, Number.MAX_SAFE_INTEGER);
    this.#factor = options.factor ?? 2;
    this.#jitter = options.jitter ?? { kind: 'full' };
    expectAtLeast('baseMs', this.#baseMs, 0);
    assert(this.#capMs >= this.#baseMs, `capMs must be at least baseMs (${this.#baseMs}), not ${this.#capMs}`);
    expectAtLeast('factor', this.#factor, 1);
    if (this.#jitter.kind === 'around')
      assert(
        this.#jitter.part > 0 && this.#jitter.part <= 1,
        `jitter around must be in (0, 1], not ${this.#jitter.part}`,
      );
  }

  /**
   * Returns the delay after `failures` consecutive failures, counted from 1. `previousMs` is the previous delay,
   * initially 0; only decorrelated jitter uses it.
   */
  delayMs(failures: number, previousMs: number, random: RandomNumber): number {
    expectAtLeast('failures', failures, 0);
    expectAtLeast('previousMs', previousMs, 0);
    const jitter = this.#jitter;
    // The power can overflow to Infinity, and 0 · Infinity is NaN.
    const exponential = this.#baseMs === 0 ? 0 : Math.min(this.#capMs, this.#baseMs * this.#factor ** (failures - 1));
    switch (jitter.kind) {
      case 'none':
        return exponential;
      case 'full':
        return draw(random) * exponential;
      case 'equal':
        return exponential / 2 + (draw(random) * exponential) / 2;
      case 'decorrelated': {
        const previous = Math.max(previousMs, this.#baseMs);
        return Math.min(this.#capMs, this.#baseMs + draw(random) * (previous * 3 - this.#baseMs));
      }
      case 'around':
        return Math.min(this.#capMs, exponential * (1 + jitter.part * (2 * draw(random) - 1)));
    }
  }
}

function draw(random: RandomNumber): number {
  return expectFraction('the result of random()', random());
}
