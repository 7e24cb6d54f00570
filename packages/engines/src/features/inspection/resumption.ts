/** What resuming a paused schedule or cron job would start. */
import type { Context } from '../../runtime/context.ts';
import { REQUEST_TIMEOUT_MS, withTimeouts } from '../../runtime/intercept.ts';
import type { Calendar } from '../calendar/calendar.ts';
import { chooseTime, type MissedRunPolicy } from '../calendar/missed.ts';
import { dueAt, JOB_PREFIX, withPause } from '../cron/job-record.ts';
import { decodeRecord } from '../cron/record-format.ts';
import { StoredRules } from '../cron/stored-rules.ts';
import { ScheduleRules } from '../schedule/record.ts';
import { ScheduleStore } from '../schedule/store.ts';

/** Counting takes time in proportion to the result, so it stops here. */
const COUNT_MAX = 1000;

/** Times are milliseconds since the Unix epoch. */
export interface Resumption {
  /** How many of the times that have passed start a run or a job. */
  readonly count: number;
  /** Whether there are more than `count`. */
  readonly isCapped: boolean;
  /** The first of them. */
  readonly firstAt: number | undefined;
  /** The first time that has not passed. */
  readonly nextAt: number | undefined;
}

function resumptionOf(
  rules: { readonly calendar: Pick<Calendar, 'last' | 'next'>; readonly missed: MissedRunPolicy },
  due: number | undefined,
  now: number,
): Resumption {
  const none = { count: 0, isCapped: false, firstAt: undefined, nextAt: rules.calendar.next(now) };
  if (due === undefined || due > now) return { ...none, nextAt: due };
  const { scheduledAt, isMissed } = chooseTime(rules, due, now, { blockedUntil: Number.POSITIVE_INFINITY });
  if (isMissed) return none;
  let count = 0;
  let at: number | undefined = scheduledAt;
  for (; at !== undefined && at <= now && count < COUNT_MAX; at = rules.calendar.next(at)) count++;
  return { ...none, count, isCapped: at !== undefined && at <= now, firstAt: scheduledAt };
}

/** Returns undefined if the schedule does not exist. */
export async function scheduleResumption(
  context: Context<unknown>,
  queue: string,
  id: string,
): Promise<Resumption | undefined> {
  const { record } = await new ScheduleStore(context, queue, REQUEST_TIMEOUT_MS).read(id);
  if (record === undefined) return undefined;
  const rules = context.state(ScheduleRules);
  const calendar = { last: (now: number) => rules.last(record, now), next: (time: number) => rules.next(record, time) };
  await context.serverClock.refresh();
  return resumptionOf({ calendar, missed: record.definition.missed }, record.nextAt, context.serverClock.now());
}

/** Returns undefined if the cron job does not exist. A run that has not ended counts as the first. */
export async function cronResumption(context: Context<unknown>, name: string): Promise<Resumption | undefined> {
  const { env, backend, values, serverClock } = context;
  const stored = await withTimeouts(env, backend.records).get(JOB_PREFIX + name);
  if (stored === undefined) return undefined;
  await serverClock.refresh();
  const now = serverClock.now();
  const record = withPause(decodeRecord(values, stored.value), false, now);
  const rules = await new StoredRules().of(record);
  const resumption = resumptionOf(rules, dueAt({ ...record, runs: [] }, rules, now), now);
  const last = record.runs.at(-1);
  if (last?.outcome !== 'retrying') return resumption;
  return { ...resumption, count: resumption.count + 1, firstAt: last.scheduledAt };
}
