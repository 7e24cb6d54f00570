/**
 * Keeps the timestamps of ids monotonic by reusing the last one when the clock goes backwards (RFC 9562, section 6.2).
 * A jump of more than `backMaxMs` suggests that the earlier clock was wrong.
 */
import type { WallTime } from '../base/index.ts';

/** The clock went backwards by more than `backMaxMs`. Earlier ids may have timestamps in the future. */
export class ClockRegressionError extends Error {
  override readonly name = 'ClockRegressionError';
  readonly behindMs: number;
  constructor(behindMs: number) {
    super(
      `the clock is ${behindMs} ms behind the last id; wait for it to catch up, or create a new generator if the earlier time was wrong`,
    );
    this.behindMs = behindMs;
  }
}

export interface HeldTimeOptions {
  /** How far the clock may fall behind the last id. That id's timestamp is reused meanwhile. Default 10,000. */
  readonly backMaxMs?: number;
  /**
   * What to do beyond `backMaxMs`. `refuse` throws `ClockRegressionError`. `restart` adopts the clock's time, so ids
   * stay unique but their order breaks once. Default `refuse`.
   */
  readonly beyond?: 'restart' | 'refuse';
}

/** 2^48: the first millisecond that ULID and UUIDv7 cannot hold. */
const TIME_END = 2 ** 48;

export class HeldTime {
  readonly #backMaxMs: number;
  readonly #beyond: 'restart' | 'refuse';
  #last = -1;

  constructor(options: HeldTimeOptions) {
    this.#backMaxMs = options.backMaxMs ?? 10_000;
    this.#beyond = options.beyond ?? 'refuse';
    if (!(this.#backMaxMs >= 0)) throw new RangeError(`backMaxMs must not be negative, but is ${this.#backMaxMs}`);
  }

  /** The timestamp of the last id, or −1 before the first. */
  get last(): number {
    return this.#last;
  }

  /** Updates `last` from the clock. Returns true if it changed, or false if the previous timestamp must be reused. */
  advance(now: WallTime): boolean {
    // `last` starts at −1, which must not be accepted as a valid time.
    if (now === this.#last && now >= 0) return false;
    if (!(now >= 0 && now < TIME_END)) throw new RangeError(`now must be from 0 to 2^48 − 1 ms, not ${now}`);
    const ms = Math.floor(now);
    if (ms <= this.#last) {
      const behindMs = this.#last - ms;
      if (behindMs <= this.#backMaxMs) return false;
      if (this.#beyond === 'refuse') throw new ClockRegressionError(behindMs);
    }
    this.#last = ms;
    return true;
  }

  /** Advances one millisecond ahead of the clock, when the current one has no ids left. */
  borrow(): void {
    if (this.#last + 1 >= TIME_END) throw new RangeError('the 48-bit timestamp range is exhausted');
    this.#last += 1;
  }
}
