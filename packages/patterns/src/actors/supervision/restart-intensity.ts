/**
 * Erlang/OTP's maximum restart intensity: at most `restartsMax` restarts within `withinMs`. A restart exactly
 * `withinMs` ago still counts. Stores at most `restartsMax` + 1 timestamps; amortised O(1).
 */
import { assert, type Instant } from '../../base/index.ts';
import { expectTime } from '../../base/numbers.ts';
import { Deque } from '../deque.ts';

export interface RestartIntensityOptions {
  /** Maximum number of restarts within `withinMs`. 0 permits none. Default 1. */
  readonly restartsMax?: number;
  /** The period over which restarts are counted. Default 5,000. */
  readonly withinMs?: number;
}

/** Counts restarts and reports when there are too many within a period. */
export class RestartIntensity {
  readonly #restartsMax: number;
  readonly #withinMs: number;
  readonly #times: Deque<Instant> = new Deque();

  constructor(options: RestartIntensityOptions = {}) {
    this.#restartsMax = options.restartsMax ?? 1;
    this.#withinMs = options.withinMs ?? 5_000;
    assert(this.#restartsMax >= 0, `restartsMax must be >= 0, not ${options.restartsMax}`);
    assert(this.#withinMs > 0, `withinMs must be > 0, not ${options.withinMs}`);
  }

  /** Records a restart. Returns false if it exceeds the limit. */
  add(now: Instant): boolean {
    expectTime(now);
    while (this.#times.first !== undefined && this.#times.first < now - this.#withinMs) this.#times.shift();
    if (this.#times.size > this.#restartsMax) this.#times.shift();
    this.#times.push(now);
    return this.#times.size <= this.#restartsMax;
  }
}
