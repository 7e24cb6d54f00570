/**
 * Measures cron jobs that are all due at the same full minute, the finest resolution that all contenders support. Each
 * contender therefore takes about a minute and is measured only once.
 */
import { setTimeout } from 'node:timers/promises';
import { median } from '../core/report.ts';
import type { JobContender } from './job-contenders.ts';
import type { Measure } from './measure.ts';
import { requestsSent } from './requests.ts';

const JOBS = 20;
const INSTANCES = 3;
const MINUTE_MS = 60_000;
/** Time allowed for all instances to start before the jobs are due. */
const START_MS = 10_000;
/** How long to observe after the due time. pg-boss polls its schedules every 30 seconds and needs up to 7 more. */
const WATCHED_MS = 45_000;

const WHAT = `${JOBS} simultaneous cron jobs on ${INSTANCES} instances`;

export const JOB_MEASURES: readonly Measure[] = [
  { label: `${WHAT}: median start delay`, unit: ' ms', better: 'lower', target: 1 },
  { label: `${WHAT}: longest start delay`, unit: ' ms', better: 'lower', target: 1 },
  { label: `${WHAT}: requests per job in ${WATCHED_MS / 1000} s`, unit: ' requests', better: 'lower' },
  { label: `${WHAT}: missed or duplicate runs`, unit: ' runs', better: 'lower' },
];

/** Returns values in the order of `JOB_MEASURES`. A job that never starts counts as delayed by `WATCHED_MS`. */
export async function measureJobs({ start }: JobContender): Promise<readonly number[]> {
  const dueAt = Math.ceil((Date.now() + START_MS) / MINUTE_MS) * MINUTE_MS;
  // Use new job names, so that no scheduler catches up on runs missed since an earlier measurement.
  const begun = new Map(Array.from({ length: JOBS }, (_, i) => [`bench_${dueAt}_${i}`, [] as number[]]));
  const work = (job: string): void => void begun.get(job)!.push(Date.now() - dueAt);
  const cron = `${new Date(dueAt).getUTCMinutes()} * * * *`;
  const stops: (() => Promise<unknown>)[] = [];
  for (let i = 0; i < INSTANCES; i++) stops.push(await start([...begun.keys()], cron, work));
  if (Date.now() > dueAt)
    throw new Error(`the instances took more than ${START_MS} ms to start; try again on an idle machine`);
  // Start counting 100 ms early, because the contenders' timers may fire just before this one.
  await setTimeout(Math.max(0, dueAt - Date.now() - 100));
  const before = requestsSent();
  await setTimeout(WATCHED_MS);
  const requests = requestsSent() - before;
  await Promise.all(stops.map((stop) => stop()));
  const runs = [...begun.values()];
  const lateMs = runs.map(([first = WATCHED_MS]) => first);
  const wrong = runs.reduce((sum, { length }) => sum + Math.abs(length - 1), 0);
  return [median(lateMs), Math.max(...lateMs), requests / JOBS, wrong];
}
