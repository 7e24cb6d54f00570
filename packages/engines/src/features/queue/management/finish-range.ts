/** Validates and applies the filters on the time at which a job or a run has finished. */
import type { FinishRange, StoredQueueJob } from '../../../ports/queue-store.ts';
import { invalid, shown } from '../../../runtime/errors/engine-error.ts';
import { checkTime, type PointInTime } from '../../../runtime/validation/times.ts';
import type { QueueListFilter } from '../options.ts';

/** The upper limit to which time filters are clamped. It is far in the future, but every store can represent it. */
const TIME_MAX_MS = 2 ** 47;

export function timeBoundOf(what: string, time: PointInTime | undefined): number | undefined {
  if (time === undefined) return undefined;
  return Math.min(Math.max(0, checkTime(what, time)), TIME_MAX_MS);
}

/** Validates the finish-time filters of a listing, and converts them to milliseconds. Undefined if neither is set. */
export function finishRangeOf(
  filter: Pick<QueueListFilter, 'finishedSince' | 'finishedUntil'>,
): FinishRange | undefined {
  const sinceMs = timeBoundOf('finishedSince', filter.finishedSince);
  const untilMs = timeBoundOf('finishedUntil', filter.finishedUntil);
  return (sinceMs ?? untilMs) === undefined ? undefined : { sinceMs, untilMs };
}

export function checkReverse(reverse: boolean = false): boolean {
  if (typeof reverse === 'boolean') return reverse;
  throw invalid(`reverse must be true or false, not ${shown(reverse)}`);
}

export const isInRange = (
  { sinceMs = 0, untilMs = Number.POSITIVE_INFINITY }: FinishRange,
  { finishedAtMs }: StoredQueueJob,
): boolean => finishedAtMs !== undefined && finishedAtMs >= sinceMs && finishedAtMs < untilMs;
