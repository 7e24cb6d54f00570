/**
 * What is kept of a job, in one record: up to when everything that was due has been dealt with, and its last runs. Who writes it has the lease of the job, and the
 * record decides: so a time is never dealt with twice, however late somebody comes. Pure.
 */
import { reasonOf } from '@quorate/patterns/base';
import { isInstance, nameOf, truncate } from '../../runtime/errors/engine-error.ts';
import type { Calendar } from './calendar.ts';

/**
 * The state of a job run. `retrying` means that it waits for an attempt, usually after a failure or an interruption.
 */
export type JobOutcome = 'running' | 'retrying' | 'done' | 'failed' | 'missed';

/** Times are milliseconds since 1970. */
export interface KeptRun {
  readonly scheduledAt: number;
  /** The first of those that were missed before it, and for which it stands. */
  readonly missedSince?: number | undefined;
  readonly startedAt?: number | undefined;
  readonly endedAt?: number | undefined;
  readonly attempts: number;
  readonly outcome: JobOutcome;
  readonly error?: string | undefined;
  /** Who runs it. */
  readonly token?: string | undefined;
  readonly retryAt?: number | undefined;
  /** Somebody wants it to begin, though the job may be paused. */
  readonly isAskedFor?: true | undefined;
}

export interface JobRecord {
  readonly schedule: string;
  readonly doneUntil: number;
  /** Which local time that was for who wrote it. Earlier versions leave it as it is, hence `at`. */
  readonly doneLocally?: { readonly at: number; readonly local: number } | undefined;
  /** The oldest first. */
  readonly runs: readonly KeptRun[];
  readonly isPaused?: true | undefined;
  /** The time of the last run besides the schedule, which a short history may have lost. */
  readonly askedUntil?: number | undefined;
  /** The end of the last pause. */
  readonly resumedAt?: number | undefined;
}

/**
 * What to do about scheduled times that passed while no instance was up, or while the previous run continued: run only
 * the `last`, run `all` in order, or run `none`.
 */
export type MissedRunPolicy = 'last' | 'all' | 'none';

export interface JobRules {
  readonly calendar: Calendar;
  readonly missed: MissedRunPolicy;
  readonly attemptsMax: number;
  readonly historyMax: number;
  /** Since when this instance follows them. */
  readonly since?: number;
}

/** Nobody is on time to the millisecond: who comes that late has missed nothing. */
export const LATE_MS = 60_000;

/** An error may be long, and is kept with each run. */
const ERROR_MAX = 500;

const GONE = 'the process running it exited, or was disconnected or blocked for longer than ttlMs';

/** A job that is new, or has another schedule, does not make up for times of before. */
export function register(record: JobRecord | undefined, rules: JobRules, now: number): JobRecord {
  const { calendar } = rules;
  if (record === undefined) return { schedule: calendar.text, doneUntil: now, runs: [] };
  if (isSame(record.schedule, calendar.text)) return record;
  return {
    ...record,
    schedule: calendar.text,
    doneLocally: undefined,
    doneUntil: handledUntil(record, rules, now),
  };
}

/** When there is something to do next; not after `now` when there is already. Undefined: never. */
export function dueAt(record: JobRecord, rules: JobRules, now: number): number | undefined {
  const open = openRun(record);
  if (record.isPaused === true && (open?.isAskedFor !== true || open.outcome === 'running')) return undefined;
  if (open !== undefined) return open.retryAt ?? now;
  return rules.calendar.next(handledUntil(record, rules, now));
}

export interface Claim {
  readonly record: JobRecord;
  readonly run?: KeptRun;
  /** Nobody will run it again: all its attempts are used up. */
  readonly givenUp?: KeptRun;
}

/** What the holder of the lease has to run, if anything, and the record that says so. Asked again with the same token, it gives the same. `waitedMs`: so long he has been there. */
export function claim(record: JobRecord, rules: JobRules, now: number, token: string, waitedMs: number = 0): Claim {
  const open = openRun(record);
  // To be written again: a server that has restarted shows what no standby has yet.
  if (open?.token === token) return { record: { ...record }, run: open };
  const due = dueAt(record, rules, now);
  if (due === undefined || due > now) return { record };
  if (open !== undefined) {
    if (isUsedUp(open, rules)) {
      // Who ran it last has the lease no more, and may not have said how it went.
      const why = open.outcome === 'running' ? GONE : (open.error ?? 'the run was interrupted');
      const givenUp = failed(open, now, why);
      return { record: replace(record, open, givenUp), givenUp };
    }
    const { scheduledAt, missedSince, error, attempts } = open;
    const again = { scheduledAt, missedSince, error, attempts: attempts + 1, isAskedFor: record.isPaused };
    const run: KeptRun = { ...again, startedAt: now, outcome: 'running', token };
    return { record: replace(record, open, run), run };
  }
  const scheduledAt = rules.missed === 'all' ? due : Math.max(due, rules.calendar.last(now) ?? due);
  const missedSince = scheduledAt > due ? due : undefined;
  const isMissed =
    rules.missed === 'none' && (now - waitedMs - scheduledAt > LATE_MS || cameMeanwhile(record, scheduledAt));
  const run: KeptRun = isMissed
    ? { scheduledAt, missedSince, attempts: 0, outcome: 'missed' }
    : { scheduledAt, missedSince, startedAt: now, attempts: 1, outcome: 'running', token };
  const runs = [...record.runs, run].slice(-rules.historyMax);
  const { zone } = rules.calendar;
  const doneLocally =
    zone && isSame(record.schedule, rules.calendar.text)
      ? { at: scheduledAt, local: zone.localOf(scheduledAt) }
      : undefined;
  return { record: { ...record, doneUntil: scheduledAt, doneLocally, runs }, ...(!isMissed && { run }) };
}

/** With what is due as a run that is still to begin: so that another instance, which comes late, does not take it for missed. */
export function reserve(record: JobRecord, rules: JobRules, now: number, waitedMs: number): JobRecord {
  if (openRun(record) !== undefined) return record;
  const { record: claimed, run } = claim(record, rules, now, '', waitedMs);
  return run === undefined ? record : finish(claimed, '', { kind: 'not-begun' }, now, rules);
}

/** With a run besides the schedule; what is to be repeated is due at once instead. The same record while it runs. */
export function askFor(found: JobRecord, rules: JobRules, now: number): JobRecord {
  const { calendar, historyMax } = rules;
  // One has gone before a time that is due: others that keep coming would never let it have its turn.
  const wasPassed = (found.runs.at(-1)?.scheduledAt ?? 0) > (dueAt(found, rules, now) ?? Number.POSITIVE_INFINITY);
  // With `none`, the first would make it a missed one.
  const record = wasPassed || rules.missed === 'none' ? reserve(found, rules, now, 0) : found;
  const open = openRun(record);
  if (open?.outcome === 'running') return record;
  const due = { retryAt: now, isAskedFor: true } as const;
  if (open !== undefined) return replace(record, open, { ...open, ...due });
  // Work takes it for the key of its `once`, so it is that of no other run.
  const times = [record.askedUntil ?? 0, ...record.runs.map((run) => run.scheduledAt)];
  // Later ones are of a clock that was wrong.
  const used = times.filter((at) => at < now + LATE_MS);
  const free = Math.floor(Math.max(now, Math.max(...used) + 1));
  const scheduledAt = calendar.last(free) === free ? free + 1 : free;
  const run: KeptRun = { scheduledAt, attempts: 0, outcome: 'retrying', ...due };
  return { ...record, askedUntil: scheduledAt, runs: [...record.runs, run].slice(-historyMax) };
}

export function hasBegunSince({ runs }: JobRecord, run: KeptRun): boolean {
  return runs.some(({ scheduledAt, attempts }) => scheduledAt === run.scheduledAt && attempts > run.attempts);
}

/** For who has the lease: what is said to run has failed. */
export function withoutOrphan(record: JobRecord, rules: JobRules, now: number): JobRecord {
  const token = openRun(record)?.token;
  return token === undefined
    ? record
    : finish(record, token, { kind: 'failed', error: GONE, retryAfterMs: 0 }, now, rules);
}

/** Another record in any case. */
export function withPause(record: JobRecord, isPaused: true | undefined, now: number): JobRecord {
  return { ...record, isPaused, ...(record.isPaused && !isPaused && { resumedAt: now }) };
}

/** While the run before was not over, or the job was paused. */
function cameMeanwhile({ runs, resumedAt }: JobRecord, at: number): boolean {
  return [runs.at(-1)?.endedAt, resumedAt].some((end) => end !== undefined && at < end);
}

export type End =
  | { readonly kind: 'done' }
  | { readonly kind: 'failed'; readonly error: unknown; readonly retryAfterMs: number }
  /** The process is ending: another one begins anew, and this does not count. */
  | { readonly kind: 'interrupted'; readonly retryAfterMs?: number }
  /** The same, before any of the work was done. */
  | { readonly kind: 'not-begun' };

/** The same record when somebody else has taken over, or when this was written already. */
export function finish(record: JobRecord, token: string, end: End, now: number, { attemptsMax }: JobRules): JobRecord {
  const run = openRun(record);
  if (run?.token !== token) return record;
  return replace(record, run, ended(run, end, now, attemptsMax));
}

export function ended(run: KeptRun, end: End, now: number, attemptsMax: number): KeptRun {
  const { token: _, ...rest } = run;
  switch (end.kind) {
    case 'done':
      return { ...rest, endedAt: now, outcome: 'done', error: undefined, isAskedFor: undefined };
    case 'interrupted':
      return {
        ...rest,
        endedAt: now,
        outcome: 'retrying',
        attempts: run.attempts - 1,
        retryAt: now + (end.retryAfterMs ?? 0),
      };
    case 'not-begun':
      return { ...rest, startedAt: undefined, outcome: 'retrying', attempts: run.attempts - 1, retryAt: now };
    case 'failed': {
      const over = failed(run, now, textOf(end.error));
      return run.attempts >= attemptsMax ? over : { ...over, outcome: 'retrying', retryAt: now + end.retryAfterMs };
    }
  }
}

/** With one attempt, what was begun is never begun again, even if its attempt was given back. */
function isUsedUp({ attempts, startedAt }: KeptRun, { attemptsMax }: JobRules): boolean {
  return attempts >= attemptsMax || (attemptsMax === 1 && startedAt !== undefined);
}

function failed({ token: _, ...run }: KeptRun, now: number, error: string): KeptRun {
  return { ...run, endedAt: now, outcome: 'failed', error, isAskedFor: undefined };
}

export function textOf(error: unknown): string {
  const text = isInstance(Error, error) ? `${nameOf(error)}: ${reasonOf(error)}` : reasonOf(error);
  return text.length > ERROR_MAX ? `${truncate(text, ERROR_MAX)}…` : text;
}

/** Runs of one job never overlap, so there is one at most, and it is the last. */
function openRun({ runs }: JobRecord): KeptRun | undefined {
  const last = runs.at(-1);
  return last?.outcome === 'running' || last?.outcome === 'retrying' ? last : undefined;
}

/** An instance of another version follows its own schedule, from just before its start: while both versions run, none may skip what is just due. */
function handledUntil({ schedule, doneUntil, doneLocally }: JobRecord, rules: JobRules, now: number): number {
  const { calendar, since = now } = rules;
  if (!isSame(schedule, calendar.text)) return Math.max(doneUntil, Math.min(since, now) - LATE_MS);
  if (doneLocally?.at !== doneUntil || calendar.zone === undefined) return doneUntil;
  // By other rules of the zone, the same time of day may be still to come.
  return doneUntil + Math.max(0, doneLocally.local - calendar.zone.localOf(doneUntil));
}

const wordsOf = (schedule: string): string => schedule.trim().replace(/\s+/g, ' ').toLowerCase();
/** Blanks and capitals make no other schedule. */
const isSame = (a: string, b: string): boolean => wordsOf(a) === wordsOf(b);

function replace(record: JobRecord, run: KeptRun, by: KeptRun): JobRecord {
  return { ...record, runs: record.runs.map((each) => (each === run ? by : each)) };
}

export const encodeRecord = (record: JobRecord): Uint8Array => new TextEncoder().encode(JSON.stringify(record));

export const decodeRecord = (value: Uint8Array): JobRecord => JSON.parse(new TextDecoder().decode(value)) as JobRecord;
