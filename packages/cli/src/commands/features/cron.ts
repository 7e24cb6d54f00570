import { isDeepStrictEqual } from 'node:util';
import { scheduleText } from '@quorate/dashboard/internal';
import type { Coordinator, JobStatus, ListOptions } from '@quorate/engines';
import { type Action, type Listing, listed } from './engine-command.ts';

/**
 * Returns the names of cron jobs with an abandoned run: one that is recorded as running both before and after a moment
 * at which no process held the job's lease.
 */
async function abandonedOf(
  shared: Coordinator<never>,
  before: readonly JobStatus[],
  time: ListOptions,
): Promise<string[]> {
  const isRunning = ({ runs: [last] }: JobStatus): boolean => last?.outcome === 'running';
  if (!before.some(isRunning)) return [];
  const held = new Set((await shared.locks('job/', time)).map(({ name }) => name));
  const after = await shared.cronJobs(time);
  const isAsBefore = (job: JobStatus): boolean =>
    after.some((each) => each.name === job.name && isDeepStrictEqual(each.runs, job.runs));
  return before
    .filter((job) => isRunning(job) && !held.has(`job/${job.name}`) && isAsBefore(job))
    .map(({ name }) => name);
}

function action(
  name: string,
  description: string,
  result: string,
  run: (shared: Coordinator<never>, job: string, time: ListOptions) => Promise<void>,
): Action {
  return {
    name,
    arguments: ['<name>'],
    description,
    async run(shared, [job], time) {
      await run(shared, job!, time);
      return { message: `cron job ${job}: ${result}`, object: { name: job } };
    },
  };
}

export const cron: Listing = {
  name: 'cron',
  description: 'list cron jobs with their last and next run, or run, pause, resume or remove one',
  argument: ['name', 'show the history of this cron job, newest run first'],
  examples: [
    'quorate cron --engine postgres://app@db.example/shop',
    'quorate cron nightly-report --json',
    'quorate cron run nightly-report',
  ],
  actions: [
    action(
      'run',
      'request an extra run, without waiting for it',
      'run requested; an instance starts it within a minute',
      async (shared, job, time) => {
        if (!(await shared.admin.runJob(job, time))) throw new Error(`cron job ${job} is already running`);
      },
    ),
    action('pause', 'stop starting runs on all instances', 'paused', (shared, job, time) =>
      shared.admin.pauseJob(job, time),
    ),
    action('resume', 'undo pause', 'resumed; instances notice within a minute', (shared, job, time) =>
      shared.admin.resumeJob(job, time),
    ),
    action('remove', 'delete the history of a cron job that is no longer declared', 'removed', (shared, job, time) =>
      shared.admin.removeJob(job, time),
    ),
  ],
  async ask(shared, only, time) {
    const selected = (await shared.cronJobs(time)).filter(({ name }) => only === undefined || name === only);
    if (only !== undefined && selected.length === 0)
      throw new Error(`there is no cron job ${only}; omit the name to list all cron jobs`);
    const abandoned = await abandonedOf(shared, selected, time);
    const rows = selected.flatMap(({ name, runs: [last, ...earlier], ...job }): readonly Row[] => [
      { name, ...last, ...job, ...(abandoned.includes(name) && { isAbandoned: true }) },
      ...(only === undefined ? [] : earlier.map((run) => ({ name, ...run }))),
    ]);
    const head = ['NAME', 'SCHEDULED', 'OUTCOME', 'ATTEMPTS', 'STARTED', 'ENDED', 'SCHEDULE', 'NEXT RUN', 'ERROR'];
    return listed(head, rows, (row) => {
      const { name, scheduledAt, attempts, startedAt, endedAt, schedule, nextRunAt, error } = row;
      return [
        name,
        scheduledAt,
        stateOf(row),
        attempts,
        startedAt,
        endedAt,
        schedule && scheduleText(schedule),
        nextRunAt,
        error,
      ];
    });
  },
};

/** One run. The first row of a job also has the job's own fields. */
type Row = Omit<JobStatus, 'runs'> & Partial<JobStatus['runs'][number]> & { readonly isAbandoned?: true };

function stateOf(row: Row): string | undefined {
  const { interruptions, isAbandoned, isStalled, isPaused } = row;
  // A requested run is stored as a retry without an attempt.
  const outcome = row.outcome === 'retrying' && row.attempts === 0 && !interruptions ? 'pending' : row.outcome;
  const states = [
    isAbandoned ? 'abandoned' : isStalled ? 'stalled' : outcome,
    interruptions && outcome !== 'done' && `interrupted ${interruptions}x`,
    isPaused && 'paused',
  ];
  return states.filter(Boolean).join(', ') || undefined;
}
