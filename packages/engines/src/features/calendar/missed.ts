/**
 * The rules for late times, which cron jobs and stored schedules share. Times are milliseconds since the Unix epoch.
 */
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { Calendar } from './calendar.ts';

/**
 * What to do about scheduled times that passed while no instance was up, or while the previous run continued: run only
 * the `last`, run `all` in order, or run `none`.
 */
export type MissedRunPolicy = 'last' | 'all' | 'none';

/** A run that starts up to this late has not been missed. */
export const LATE_MS = 60_000;

export function checkMissed(missed: MissedRunPolicy = 'last'): MissedRunPolicy {
  if (['last', 'all', 'none'].includes(missed)) return missed;
  throw invalid(`missed must be 'last', 'all' or 'none', not ${shown(missed)}`);
}

export interface ChosenTime {
  readonly scheduledAt: number;
  /** The first of the missed times that it replaces. */
  readonly missedSince: number | undefined;
  /** Whether it must not run either. */
  readonly isMissed: boolean;
}

export interface Lateness {
  /** Waiting for this long does not make a time missed. */
  readonly excusedMs?: number;
  /** Times before this one could not run, as during a pause. */
  readonly blockedUntil?: number | undefined;
}

/** Chooses the time to handle at `now`, when `due` is the first that has not been handled. */
export function chooseTime(
  { calendar, missed }: { readonly calendar: Pick<Calendar, 'last'>; readonly missed: MissedRunPolicy },
  due: number,
  now: number,
  { excusedMs = 0, blockedUntil = Number.NEGATIVE_INFINITY }: Lateness,
): ChosenTime {
  const scheduledAt = missed === 'all' ? due : Math.max(due, calendar.last(now) ?? due);
  return {
    scheduledAt,
    missedSince: scheduledAt > due ? due : undefined,
    isMissed: missed === 'none' && (now - excusedMs - scheduledAt > LATE_MS || scheduledAt < blockedUntil),
  };
}

/**
 * Returns the time after which to look for the successor of `at`, which was `local` for the process that computed it.
 * If this process has other time zone rules, the same local time may still lie ahead of it.
 */
export const passedLocally = ({ zone }: Calendar, at: number, local: number | undefined): number =>
  zone === undefined || local === undefined ? at : at + Math.max(0, local - zone.localOf(at));
