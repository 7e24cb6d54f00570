/**
 * The stored record of a job, and the pure functions that change it. The record holds the time up to which the schedule
 * has been handled, and the recent runs. Every change is a compare-and-set, so a scheduled time is claimed only once,
 * however late an instance is.
 *
 * The property names are part of the stored format. Times are milliseconds since the Unix epoch.
 */

import { type ErrorDetails, errorDetailsOf, errorText } from '../../runtime/errors/error-details.ts';
import type { Calendar } from '../calendar/calendar.ts';
import { chooseTime, LATE_MS, type MissedRunPolicy, passedLocally } from '../calendar/missed.ts';

/** The prefix of the records and leases of jobs. */
export const JOB_PREFIX = 'job/';

/**
 * The state of a job run. `retrying` means that it waits for an attempt, usually after a failure or an interruption.
 */
export type JobOutcome = 'running' | 'retrying' | 'done' | 'failed' | 'missed';

export interface StoredRun {
  readonly scheduledAt: number;
  /** The first of the missed times that this run replaces. */
  readonly missedSince?: number | undefined;
  readonly startedAt?: number | undefined;
  readonly endedAt?: number | undefined;
  readonly attempts: number;
  /** Attempts that a shutdown interrupted. They are not included in `attempts`. */
  readonly interruptions?: number | undefined;
  readonly outcome: JobOutcome;
  readonly error?: string | undefined;
  /** Only for an error that the handler threw, and only in the latest runs that have one. */
  readonly errorDetails?: ErrorDetails | undefined;
  /** The fencing token of the instance that is running it. */
  readonly token?: string | undefined;
  readonly retryAt?: number | undefined;
  /** Set by `runNow()`. The run starts even if the job is paused. */
  readonly isAskedFor?: true | undefined;
}

/** The options of the instance that declared the job last, for tools that do not have the application's code. */
export interface Declaration {
  readonly missed: MissedRunPolicy;
  readonly attemptsMax: number;
  readonly historyMax: number;
  /** An attempt that takes longer counts as stalled. Undefined means the default for the schedule. */
  readonly stallMs?: number | undefined;
}

export interface JobRecord {
  /** The `text` of the calendar. */
  readonly schedule: string;
  /** Every scheduled time up to this one has been claimed or skipped. */
  readonly doneUntil: number;
  /** `doneUntil` in the writer's local time. It is valid only while `at` matches: older versions do not update it. */
  readonly doneLocally?: { readonly at: number; readonly local: number } | undefined;
  /** Oldest first. */
  readonly runs: readonly StoredRun[];
  readonly isPaused?: true | undefined;
  /** The `scheduledAt` of the last extra run, which a short history may no longer contain. */
  readonly askedUntil?: number | undefined;
  /** When the last pause ended. */
  readonly resumedAt?: number | undefined;
  /** Older versions do not write it. */
  readonly declared?: Declaration | undefined;
}

export interface JobRules extends Declaration {
  readonly calendar: Calendar;
  /** When this instance declared the job. */
  readonly since?: number;
}

/** Every instance reads the record, and some backends limit its size. So only this many runs keep `errorDetails`. */
const DETAILED_RUNS_MAX = 3;

export const CRASHED = 'the process running it exited, or was disconnected or blocked for longer than ttlMs';

/** Creates the record, or adopts a changed schedule. Neither catches up on earlier times. */
export function register(record: JobRecord | undefined, rules: JobRules, now: number): JobRecord {
  const schedule = rules.calendar.text;
  if (record === undefined) return { schedule, doneUntil: now, runs: [], declared: declarationOf(rules) };
  if (isSameSchedule(record.schedule, schedule)) return record;
  return { ...record, schedule, doneLocally: undefined, doneUntil: handledUntil(record, rules, now) };
}

/** Like {@link register}, and also stores this instance's options if they differ. */
export function declare(found: JobRecord | undefined, rules: JobRules, now: number): JobRecord {
  const [record, declared] = [register(found, rules, now), declarationOf(rules)];
  return JSON.stringify(record.declared) === JSON.stringify(declared) ? record : { ...record, declared };
}

function declarationOf({ missed, attemptsMax, historyMax, stallMs }: JobRules): Declaration {
  return { missed, attemptsMax, historyMax, stallMs };
}

/** When there is next something to do, which may be in the past. Undefined if nothing is pending. */
export function dueAt(record: JobRecord, rules: JobRules, now: number): number | undefined {
  const open = openRun(record);
  if (record.isPaused === true && (open?.isAskedFor !== true || open.outcome === 'running')) return undefined;
  if (open !== undefined) return open.retryAt ?? now;
  return rules.calendar.next(handledUntil(record, rules, now));
}

export interface Claim {
  readonly record: JobRecord;
  /** The attempt to start. */
  readonly run?: StoredRun;
  /** A run that has failed permanently, because its last attempt ended without a result. */
  readonly exhausted?: StoredRun;
}

/**
 * Decides what the holder of the job's lease must run, and returns the record to store first. Idempotent per `token`.
 *
 * @param queuedMs How long this instance has been waiting for a slot. That time does not make a run missed.
 */
export function claim(record: JobRecord, rules: JobRules, now: number, token: string, queuedMs: number = 0): Claim {
  const open = openRun(record);
  // The copy forces another write. A restarted server can show a write that no standby has received yet.
  if (open?.token === token) return { record: { ...record }, run: open };
  const due = dueAt(record, rules, now);
  if (due === undefined || due > now) return { record };
  if (open !== undefined) return claimAgain(record, open, rules, now, token);
  const lateness = { excusedMs: queuedMs, blockedUntil: blockedUntil(record) };
  const { scheduledAt, missedSince, isMissed } = chooseTime(rules, due, now, lateness);
  const run: StoredRun = isMissed
    ? { scheduledAt, missedSince, attempts: 0, outcome: 'missed' }
    : { scheduledAt, missedSince, startedAt: now, attempts: 1, outcome: 'running', token };
  const runs = [...record.runs, run].slice(-rules.historyMax);
  const { zone } = rules.calendar;
  const doneLocally =
    zone && isSameSchedule(record.schedule, rules.calendar.text)
      ? { at: scheduledAt, local: zone.localOf(scheduledAt) }
      : undefined;
  return { record: { ...record, doneUntil: scheduledAt, doneLocally, runs }, ...(!isMissed && { run }) };
}

function claimAgain(record: JobRecord, open: StoredRun, rules: JobRules, now: number, token: string): Claim {
  // The caller holds the lease, so a run that is still recorded as running has lost its instance.
  const error = open.outcome === 'running' ? CRASHED : open.error;
  if (isExhausted(open, rules)) {
    const exhausted = failed(open, now, error ?? 'the run was interrupted');
    return { record: replace(record, open, exhausted), exhausted };
  }
  const { scheduledAt, missedSince, attempts, interruptions } = open;
  const retry = { scheduledAt, missedSince, error, attempts: attempts + 1, interruptions, isAskedFor: record.isPaused };
  const run: StoredRun = { ...retry, startedAt: now, outcome: 'running', token };
  return { record: replace(record, open, run), run };
}

/** Records a due run as pending without starting it, so that an instance that comes late does not mark it missed. */
export function reserve(record: JobRecord, rules: JobRules, now: number, queuedMs: number): JobRecord {
  if (openRun(record) !== undefined) return record;
  const { record: claimed, run } = claim(record, rules, now, '', queuedMs);
  return run === undefined ? record : finish(claimed, '', { kind: 'not-started' }, now, rules);
}

/** Adds an extra run, or makes a pending retry due immediately. Returns the same record while the job is running. */
export function requestRun(found: JobRecord, rules: JobRules, now: number): JobRecord {
  const { calendar, historyMax } = rules;
  // An extra run has already overtaken a due time. A stream of further requests must not starve the schedule.
  const wasOvertaken = (found.runs.at(-1)?.scheduledAt ?? 0) > (dueAt(found, rules, now) ?? Number.POSITIVE_INFINITY);
  // With `none`, even one extra run would make the due time a missed one.
  const record = wasOvertaken || rules.missed === 'none' ? reserve(found, rules, now, 0) : found;
  const open = openRun(record);
  if (open?.outcome === 'running') return record;
  const due = { retryAt: now, isAskedFor: true } as const;
  if (open !== undefined) return replace(record, open, { ...open, ...due });
  // Handlers use `scheduledAt` as an idempotency key, so it must differ from that of every other run.
  const times = [record.askedUntil ?? 0, ...record.runs.map((run) => run.scheduledAt)];
  // Times far in the future come from a wrong clock.
  const used = times.filter((at) => at < now + LATE_MS);
  const unused = Math.floor(Math.max(now, Math.max(...used) + 1));
  const scheduledAt = calendar.next(unused - 1) === unused ? unused + 1 : unused;
  const run: StoredRun = { scheduledAt, attempts: 0, outcome: 'retrying', ...due };
  return { ...record, askedUntil: scheduledAt, runs: [...record.runs, run].slice(-historyMax) };
}

/** The attempts of the unfinished run that count as crashes, if its instance turns out to have lost the lease. */
export function crashesOf(record: JobRecord | undefined): number {
  const open = record && openRun(record);
  if (open?.outcome !== 'running') return 0;
  return open.error === CRASHED ? open.attempts : 1;
}

/** Whether the record shows a later attempt of `run`. */
export function hasStartedSince({ runs }: JobRecord, run: StoredRun): boolean {
  return runs.some(({ scheduledAt, attempts }) => scheduledAt === run.scheduledAt && attempts > run.attempts);
}

/** Records a running attempt as crashed. The caller must hold the lease, which proves that nobody is running it. */
export function failAbandoned(record: JobRecord, rules: JobRules, now: number): JobRecord {
  const token = openRun(record)?.token;
  if (token === undefined) return record;
  return finish(record, token, { kind: 'failed', error: CRASHED, retryAfterMs: 0 }, now, rules);
}

/** Always returns a new object, so that the caller writes it even if nothing has changed. */
export function withPause(record: JobRecord, isPaused: boolean, now: number): JobRecord {
  return { ...record, isPaused: isPaused || undefined, ...(record.isPaused && !isPaused && { resumedAt: now }) };
}

/** When the previous run or the last pause ended. */
function blockedUntil({ runs, resumedAt }: JobRecord): number {
  return Math.max(runs.at(-1)?.endedAt ?? Number.NEGATIVE_INFINITY, resumedAt ?? Number.NEGATIVE_INFINITY);
}

export type AttemptResult =
  | { readonly kind: 'done' }
  /** Without `retryAfterMs`, the error rules out another attempt. */
  | { readonly kind: 'failed'; readonly error: unknown; readonly retryAfterMs: number | undefined }
  /** The instance is shutting down. The attempt does not count, and another instance repeats it. */
  | { readonly kind: 'interrupted'; readonly retryAfterMs?: number }
  /** The handler was never called. */
  | { readonly kind: 'not-started' };

/** Records the result of an attempt. Returns the same record if it is already there, or the run was taken over. */
export function finish(
  record: JobRecord,
  token: string,
  result: AttemptResult,
  now: number,
  rules: JobRules,
): JobRecord {
  const run = openRun(record);
  if (run?.token !== token) return record;
  const { runs } = replace(record, run, withResult(run, result, now, rules.attemptsMax));
  const outdated = runs.filter(({ errorDetails }) => errorDetails !== undefined).slice(0, -DETAILED_RUNS_MAX);
  return {
    ...record,
    runs: runs.map((each) => (outdated.includes(each) ? { ...each, errorDetails: undefined } : each)),
  };
}

export function withResult(run: StoredRun, result: AttemptResult, now: number, attemptsMax: number): StoredRun {
  const { token: _, ...rest } = run;
  const uncounted = { ...rest, outcome: 'retrying', attempts: run.attempts - 1 } as const;
  switch (result.kind) {
    case 'done':
      return { ...rest, endedAt: now, outcome: 'done', error: undefined, isAskedFor: undefined };
    case 'interrupted': {
      const interruptions = (run.interruptions ?? 0) + 1;
      return { ...uncounted, interruptions, endedAt: now, retryAt: now + (result.retryAfterMs ?? 0) };
    }
    case 'not-started':
      return { ...uncounted, startedAt: undefined, retryAt: now };
    case 'failed': {
      const errorDetails = result.error === CRASHED ? undefined : errorDetailsOf(result.error);
      const ended = { ...failed(run, now, errorText(result.error)), errorDetails };
      if (run.attempts >= attemptsMax || result.retryAfterMs === undefined) return ended;
      return { ...ended, outcome: 'retrying', retryAt: now + result.retryAfterMs };
    }
  }
}

/** With a maximum of one attempt, a run that has started never starts again, even if that attempt was not counted. */
function isExhausted({ attempts, startedAt }: StoredRun, { attemptsMax }: JobRules): boolean {
  return attempts >= attemptsMax || (attemptsMax === 1 && startedAt !== undefined);
}

function failed({ token: _, ...run }: StoredRun, now: number, error: string): StoredRun {
  return { ...run, endedAt: now, outcome: 'failed', error, isAskedFor: undefined };
}

/** The unfinished run. Runs of one job never overlap, so only the last one can be unfinished. */
function openRun({ runs }: JobRecord): StoredRun | undefined {
  const last = runs.at(-1);
  return last?.outcome === 'running' || last?.outcome === 'retrying' ? last : undefined;
}

/** The time after which this instance looks for the next scheduled run. */
function handledUntil({ schedule, doneUntil, doneLocally }: JobRecord, rules: JobRules, now: number): number {
  const { calendar, since = now } = rules;
  // During a rolling deployment each version follows its own schedule, and must not skip a time that has just come.
  if (!isSameSchedule(schedule, calendar.text)) return Math.max(doneUntil, Math.min(since, now) - LATE_MS);
  return passedLocally(calendar, doneUntil, doneLocally?.at === doneUntil ? doneLocally.local : undefined);
}

const normalized = (schedule: string): string => schedule.trim().replace(/\s+/g, ' ').toLowerCase();

/** Ignores differences in whitespace and case. */
const isSameSchedule = (a: string, b: string): boolean => normalized(a) === normalized(b);

function replace(record: JobRecord, run: StoredRun, replacement: StoredRun): JobRecord {
  return { ...record, runs: record.runs.map((each) => (each === run ? replacement : each)) };
}
