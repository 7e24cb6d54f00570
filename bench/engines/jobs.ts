/** Jobs that are all due at one full minute, which is the finest schedule that all sides have. So each side takes a minute, and is measured once. */
import { setTimeout } from 'node:timers/promises';
import { median } from '../core/report.ts';
import type { Measure } from './in-turns.ts';
import type { JobContender } from './job-contenders.ts';
import { requestsSent } from './requests.ts';

const JOBS = 20;
const INSTANCES = 3;
const MINUTE_MS = 60_000;
/** For all instances to start before the jobs are due. */
const START_MS = 10_000;
/** From then on. pg-boss looks at its schedules every 30 seconds, and needs up to 7 more. */
const WATCHED_MS = 45_000;

const WHAT = `jobs: ${JOBS} are due at once on ${INSTANCES} instances`;

export const JOB_MEASURES: readonly Measure[] = [
  { what: `${WHAT}, half of them have begun after`, unit: ' ms', better: 'lower', aim: 1 },
  { what: `${WHAT}, the last has begun after`, unit: ' ms', better: 'lower', aim: 1 },
  { what: `${WHAT}, requests within ${WATCHED_MS / 1000} s, for each job`, unit: ' requests', better: 'lower' },
  { what: `${WHAT}, runs that were missing or too many`, unit: ' runs', better: 'lower' },
];

/** In the order of `JOB_MEASURES`. A job that has not begun counts as begun at the end. */
export async function measureJobs({ start }: JobContender): Promise<readonly number[]> {
  const dueAt = Math.ceil((Date.now() + START_MS) / MINUTE_MS) * MINUTE_MS;
  // New names, so that nothing is made up for that an earlier measurement has left.
  const begun = new Map(Array.from({ length: JOBS }, (_, i) => [`bench_${dueAt}_${i}`, [] as number[]]));
  const work = (job: string): void => void begun.get(job)!.push(Date.now() - dueAt);
  const cron = `${new Date(dueAt).getUTCMinutes()} * * * *`;
  const stops: (() => Promise<unknown>)[] = [];
  for (let i = 0; i < INSTANCES; i++) stops.push(await start([...begun.keys()], cron, work));
  if (Date.now() > dueAt) throw new Error(`the instances took more than ${START_MS} ms to start: the machine is busy`);
  // Timers of the sides may come a moment before this one.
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
