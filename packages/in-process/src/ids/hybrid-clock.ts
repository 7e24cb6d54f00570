import {
  HybridClock as Clock,
  type HybridRefusal,
  type HybridTimestamp,
  hybridFromText,
  hybridToText,
} from '@quorate/patterns/time';
import { checkOptions, positive, type Rules, runtime } from '../platform/options.ts';
import { type RuntimeOptions, runtimeOf } from '../platform/runtime.ts';

/** Options of {@link hybridClock}. */
export interface HybridClockOptions extends RuntimeOptions {
  /**
   * How far a received timestamp may be ahead of the local clock, in milliseconds. Later timestamps are rejected, so
   * that one wrong clock cannot advance all the others. Default 60,000.
   */
  readonly aheadMaxMs?: number | undefined;
}

/**
 * A hybrid logical clock. Its timestamps are 16-character strings that sort in order and stay close to wall-clock time.
 */
export interface HybridClock {
  /** Returns a timestamp for a local event. It is later than every timestamp this clock has returned or received. */
  now(): string;
  /**
   * Returns a timestamp for the receipt of a message sent at `time`. It is later than `time` and than every earlier
   * local timestamp. Throws a `RangeError` if `time` is more than `aheadMaxMs` ahead.
   */
  after(time: string): string;
  /** Returns the wall-clock part of a timestamp, in milliseconds since the Unix epoch. */
  millisecondsOf(time: string): number;
}

const RULES: Rules<HybridClockOptions> = { env: runtime, aheadMaxMs: positive };

/**
 * Creates a hybrid logical clock. Its timestamps preserve causal order across processes that exchange them, even if
 * their clocks are skewed or are set back.
 *
 * @example
 * const clock = hybridClock();
 * const sentAt = clock.now();
 * const receivedAt = clock.after(message.sentAt);
 */
export function hybridClock(options: HybridClockOptions = {}): HybridClock {
  checkOptions('hybridClock', options, RULES);
  const { aheadMaxMs = 60_000 } = options;
  const { clock: source } = runtimeOf(options);
  const clock = new Clock({ maxOffsetMs: aheadMaxMs });
  const given = (time: HybridTimestamp | HybridRefusal): string => {
    if (time.kind === 'timestamp') return hybridToText(time);
    if (time.why !== 'ahead')
      throw new RangeError('hybridClock: the system time is after the year 10889, which a timestamp cannot represent');
    throw new RangeError(
      `hybridClock: the received timestamp is ${time.aheadMs} ms ahead of this clock, more than aheadMaxMs (${aheadMaxMs}); check the system time on both machines`,
    );
  };
  return {
    now: () => given(clock.tick(source.wall())),
    after: (time) => given(clock.receive(read(time), source.wall())),
    millisecondsOf: (time) => read(time).wallMs,
  };
}

function read(time: string): HybridTimestamp {
  const read = typeof time === 'string' ? hybridFromText(time) : undefined;
  if (read === undefined)
    throw new TypeError(`hybridClock: expected a timestamp from a hybrid clock, not ${JSON.stringify(time)}`);
  return read;
}
