/** Validates the points in time and the delays that calls accept. */
import { invalid, shown } from '../errors/engine-error.ts';
import { clampDuration } from './arguments.ts';

/** A `Date`, a `Temporal.Instant` or a `Temporal.ZonedDateTime`. */
export type PointInTime = Date | { readonly epochMilliseconds: number };

/**
 * Returns the milliseconds since the Unix epoch, or `NaN` for any other value. It checks the shape, because the value
 * may come from another realm or from a polyfill.
 */
export function epochMsOf(time: unknown): number {
  const given = Object(time) as { getTime?: unknown; epochMilliseconds?: unknown };
  const ms = typeof given.getTime === 'function' ? given.getTime() : given.epochMilliseconds;
  return Number.isFinite(ms) ? (ms as number) : Number.NaN;
}

/**
 * Like `epochMsOf`, but throws instead of returning `NaN`.
 *
 * @param others The other values that the caller accepts, for the message.
 */
export function checkTime(what: string, time: unknown, others: string = ''): number {
  const ms = epochMsOf(time);
  if (!Number.isNaN(ms)) return ms;
  throw invalid(`${what} must be ${others}a valid Date, Temporal.Instant or ZonedDateTime, not ${shown(time)}`);
}

/** Like `checkTime`, but also accepts milliseconds since the Unix epoch. */
export const checkTimeOrMs = (what: string, time: PointInTime | number): number =>
  checkTime(what, typeof time === 'number' ? new Date(time) : time, 'milliseconds since 1970, or ');

/** Validates a delay. A negative one counts as 0, because it usually comes from a time that has just passed. */
export function checkDelay(what: string, ms: number): number {
  if (typeof ms === 'number' && ms < Number.POSITIVE_INFINITY) return clampDuration(Math.max(0, ms));
  throw invalid(`${what} must be a number of milliseconds, not ${shown(ms)}: use a finite number`);
}
