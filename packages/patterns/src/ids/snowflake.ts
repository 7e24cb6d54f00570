/**
 * The bit layout of Snowflake ids: 64-bit integers made of a timestamp, a worker id and a sequence number (Twitter,
 * "Announcing Snowflake", 2010).
 *
 * Uniqueness has two conditions. No two generators may use the same worker id at once; see `WorkerIdLease`. And a
 * generator that takes over a worker id must start after every timestamp that its predecessor may have used; see
 * `notBefore`.
 *
 *     next(now) returns a SnowflakeId,
 *               or { wait, ms }: the clock is behind, or the sequence is exhausted; retry after ms,
 *               or { refused, … }: the clock is too far behind, or beyond the reserved range.
 */
import { WallTime } from '../base/index.ts';
import { SnowflakeId } from './snowflake-id.ts';

export interface SnowflakeLayout {
  /** The epoch, in Unix milliseconds. */
  readonly epochMs: number;
  /** The resolution of the timestamp. */
  readonly unitMs: number;
  readonly timeBits: number;
  readonly workerBits: number;
  readonly sequenceBits: number;
  /** The order of the fields after the timestamp. */
  readonly order: 'worker-sequence' | 'sequence-worker';
}

/**
 * 41 bits of milliseconds since 4 November 2010, 10 of worker, 12 of sequence: 69 years, 1,024 workers, 4,096 ids per
 * millisecond each.
 */
export const TWITTER_LAYOUT: SnowflakeLayout = {
  epochMs: 1_288_834_974_657,
  unitMs: 1,
  timeBits: 41,
  workerBits: 10,
  sequenceBits: 12,
  order: 'worker-sequence',
};
/** 42 bits of milliseconds since 2015. The 10 worker bits hold Discord's 5-bit worker id and 5-bit process id. */
export const DISCORD_LAYOUT: SnowflakeLayout = { ...TWITTER_LAYOUT, epochMs: 1_420_070_400_000, timeBits: 42 };
/** 39 bits of 10 ms since September 2014, 8 of sequence, 16 of machine: 174 years, but 25,600 ids per second. */
export const SONYFLAKE_LAYOUT: SnowflakeLayout = {
  epochMs: 1_409_529_600_000,
  unitMs: 10,
  timeBits: 39,
  workerBits: 16,
  sequenceBits: 8,
  order: 'sequence-worker',
};

/**
 * What to do when the clock is behind the last id, or the sequence is exhausted:
 * - `wait`: return the time to wait, or refuse if the clock is more than `maxMs` behind.
 * - `borrow`: run ahead of the clock by up to `maxMs`, then wait.
 * - `refuse`: refuse if the clock is behind, and wait if the sequence is exhausted.
 */
export type ClockPolicy =
  | { readonly kind: 'wait'; readonly maxMs: number }
  | { readonly kind: 'borrow'; readonly maxMs: number }
  | { readonly kind: 'refuse' };

export type SnowflakeOutcome =
  | SnowflakeId
  | { readonly kind: 'wait'; readonly ms: number }
  /** `clock`: the clock is `ms` behind the last id. `reserved`: the time is `ms` beyond `notAfter`. */
  | { readonly kind: 'refused'; readonly why: 'clock' | 'reserved'; readonly ms: number };

export interface SnowflakeOptions {
  readonly worker: number;
  /** Default `TWITTER_LAYOUT`. */
  readonly layout?: SnowflakeLayout;
  /** Default: wait up to 1,000 ms. */
  readonly clock?: ClockPolicy;
  /**
   * Ids get timestamps strictly after this. Set it to the latest time that the worker id's previous holder may have
   * used.
   */
  readonly notBefore?: WallTime;
  /** Ids get no timestamp after this, until `reserve` extends it. */
  readonly notAfter?: WallTime;
}

/** Generates 64-bit, time-ordered ids for one worker id. */
export class Snowflake {
  readonly worker: number;
  readonly layout: SnowflakeLayout;
  readonly #clock: ClockPolicy;
  readonly #sequenceEnd: number;
  readonly #timeEnd: number;
  /** The multiplier that shifts the sequence into position, and the shifted worker id. */
  readonly #sequenceUnit: number;
  readonly #workerPart: number;
  readonly #tail: number;
  /** The last id's time, in units since the epoch; −1 before the first. */
  #unit = -1;
  #sequence = 0;
  #lastUnit: number;

  constructor(options: SnowflakeOptions) {
    const { worker, layout = TWITTER_LAYOUT, clock = { kind: 'wait', maxMs: 1000 } } = options;
    expectLayout(layout);
    if (!Number.isInteger(worker) || worker < 0 || worker >= 2 ** layout.workerBits)
      throw new RangeError(`worker must be an integer from 0 to ${2 ** layout.workerBits - 1}, not ${worker}`);
    if (clock.kind !== 'refuse' && !(clock.maxMs >= 0))
      throw new RangeError(`maxMs must not be negative, but is ${clock.maxMs}`);
    this.worker = worker;
    this.layout = layout;
    this.#clock = clock;
    this.#sequenceEnd = 2 ** layout.sequenceBits;
    this.#timeEnd = 2 ** layout.timeBits;
    const workerFirst = layout.order === 'worker-sequence';
    this.#sequenceUnit = workerFirst ? 1 : 2 ** layout.workerBits;
    this.#workerPart = workerFirst ? worker * 2 ** layout.sequenceBits : worker;
    this.#tail = 2 ** (layout.workerBits + layout.sequenceBits);
    this.#lastUnit = this.#timeEnd - 1;
    if (options.notAfter !== undefined) this.reserve(options.notAfter);
    if (options.notBefore !== undefined) {
      expectTime('notBefore', options.notBefore);
      this.#unit = Math.max(-1, this.#unitOf(options.notBefore));
      this.#sequence = this.#sequenceEnd - 1;
    }
  }

  /** The end of the last id's time unit, which a successor passes as `notBefore`. Undefined before the first id. */
  get usedUntil(): WallTime | undefined {
    const { epochMs, unitMs } = this.layout;
    return this.#unit < 0 ? undefined : WallTime.of(epochMs + (this.#unit + 1) * unitMs - 1);
  }

  /** Sets the latest timestamp that ids may use. Throws `RangeError` for NaN, which would disable the limit. */
  reserve(notAfter: WallTime): void {
    expectTime('notAfter', notAfter);
    this.#lastUnit = Math.min(this.#timeEnd - 1, this.#unitOf(notAfter));
  }

  /**
   * Returns an id greater than all earlier ones, or the reason why none is available. Throws `RangeError` if `now` does
   * not fit the layout. O(1).
   */
  next(now: WallTime): SnowflakeOutcome {
    const unit = this.#unitOf(now);
    if (!(unit >= 0 && unit < this.#timeEnd))
      throw new RangeError(`now must be within ${this.layout.timeBits} bits of time since the epoch, not ${now} ms`);
    if (unit > this.#unit) return this.#issue(unit, 0);
    const borrowed = this.#unit - unit;
    const clock = this.#clock;
    // Continue the sequence if still in the last id's time unit, or within the borrowing limit.
    if (borrowed === 0 || (clock.kind === 'borrow' && borrowed * this.layout.unitMs <= clock.maxMs)) {
      if (this.#sequence + 1 < this.#sequenceEnd) return this.#issue(this.#unit, this.#sequence + 1);
      if (
        clock.kind === 'borrow' &&
        (borrowed + 1) * this.layout.unitMs <= clock.maxMs &&
        this.#unit + 1 < this.#timeEnd
      )
        return this.#issue(this.#unit + 1, 0);
      return { kind: 'wait', ms: this.#untilUnit(this.#unit + 1, now) };
    }
    const behindMs = this.#untilUnit(this.#unit, now);
    if (clock.kind === 'refuse' || behindMs > clock.maxMs) return { kind: 'refused', why: 'clock', ms: behindMs };
    return { kind: 'wait', ms: behindMs };
  }

  #issue(unit: number, sequence: number): SnowflakeOutcome {
    if (unit > this.#lastUnit)
      return { kind: 'refused', why: 'reserved', ms: (unit - this.#lastUnit) * this.layout.unitMs };
    this.#unit = unit;
    this.#sequence = sequence;
    const tail = this.#workerPart + sequence * this.#sequenceUnit;
    // unit · 2^tailBits + tail, split into 32-bit halves.
    const perHigh = 0x1_0000_0000 / this.#tail;
    const high = Math.floor(unit / perHigh);
    return new SnowflakeId(high, (unit - high * perHigh) * this.#tail + tail);
  }

  #unitOf(time: WallTime): number {
    return Math.floor((time - this.layout.epochMs) / this.layout.unitMs);
  }

  #untilUnit(unit: number, now: WallTime): number {
    return this.layout.epochMs + unit * this.layout.unitMs - now;
  }
}

export interface SnowflakeParts {
  /** The start of the id's time unit. */
  readonly time: WallTime;
  readonly worker: number;
  readonly sequence: number;
}

/** Decodes an id, given as a `SnowflakeId`, bigint or decimal string. Throws `RangeError` if it is invalid. */
export function snowflakeParts(
  id: SnowflakeId | bigint | string,
  layout: SnowflakeLayout = TWITTER_LAYOUT,
): SnowflakeParts {
  const { high, low } = typeof id === 'object' && id !== null ? id : parsed(id);
  const tailSize = 2 ** (layout.workerBits + layout.sequenceBits);
  const tail = low % tailSize;
  const unit = high * (0x1_0000_0000 / tailSize) + Math.floor(low / tailSize);
  const lastSize = 2 ** (layout.order === 'worker-sequence' ? layout.sequenceBits : layout.workerBits);
  const [first, last] = [Math.floor(tail / lastSize), tail % lastSize];
  const [worker, sequence] = layout.order === 'worker-sequence' ? [first, last] : [last, first];
  return { time: WallTime.of(layout.epochMs + unit * layout.unitMs), worker, sequence };
}

function parsed(id: bigint | string): SnowflakeId {
  // Reject numbers, which cannot represent 64-bit ids exactly.
  const parsed = typeof id === 'bigint' || typeof id === 'string' ? SnowflakeId.parse(String(id)) : undefined;
  if (parsed === undefined)
    throw new RangeError(
      `id must be a SnowflakeId, or an integer below 2^64 as bigint or text, not ${typeof id} ${id}`,
    );
  return parsed;
}

function expectTime(name: string, time: WallTime): void {
  if (Number.isNaN(time)) throw new RangeError(`${name} must be a finite number of milliseconds, not ${time}`);
}

function expectLayout(layout: SnowflakeLayout): void {
  const { timeBits, workerBits, sequenceBits, unitMs } = layout;
  for (const [name, bits] of Object.entries({ timeBits, workerBits, sequenceBits }))
    if (!Number.isInteger(bits) || bits < 1) throw new RangeError(`${name} must be a positive integer, not ${bits}`);
  if (workerBits + sequenceBits > 32)
    throw new RangeError(`workerBits + sequenceBits must be at most 32 bits, not ${workerBits + sequenceBits}`);
  if (timeBits > 45 || timeBits + workerBits + sequenceBits > 64)
    throw new RangeError(
      `timeBits must be at most 45 and the whole id at most 64 bits, not ${timeBits} and ${timeBits + workerBits + sequenceBits}`,
    );
  if (!(unitMs >= 1)) throw new RangeError(`unitMs must be at least 1, not ${unitMs}`);
}
