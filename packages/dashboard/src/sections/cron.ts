import type { JobOutcome, JobRun, JobStatus } from '@quorate/engines';
import { conflict, notFound, required, type Section } from '../section.ts';
import type { Action, Badge, Params, Table, View } from '../views.ts';
import { pageOf } from './paging.ts';
import { scheduleText } from './schedule-text.ts';
import { badge, count, elapsed, errorBlock, errorExcerpt, group, link, time } from './values.ts';

const TITLE = 'Cron jobs';

const OUTCOMES: Readonly<Record<JobOutcome, Badge>> = {
  running: badge('Running', 'neutral'),
  retrying: badge('Retrying', 'warning'),
  done: badge('Succeeded', 'good'),
  failed: badge('Failed', 'bad'),
  missed: badge('Missed', 'warning'),
};

export const cronSection: Section = {
  id: 'cron',
  title: TITLE,
  async view(shared, params) {
    const [jobs, name] = [await shared.cronJobs(), params['job']];
    if (name === undefined) return { title: TITLE, blocks: [jobsTable(jobs, params)] };
    const job = jobs.find((each) => each.name === name);
    if (job === undefined) throw notFound(`There is no cron job ${name}.`);
    return jobView(job);
  },
  actions: {
    async run({ admin }, params) {
      const name = required(params, 'job');
      if (!(await admin.runJob(name))) throw conflict(`${name} is running already.`);
      return `Requested a run of ${name}. An instance starts it within a minute.`;
    },
    async pause({ admin }, params) {
      await admin.pauseJob(required(params, 'job'));
      return `Paused ${params['job']}. A run in progress continues.`;
    },
    async resume({ admin }, params) {
      await admin.resumeJob(required(params, 'job'));
      return `Resumed ${params['job']}.`;
    },
  },
};

function jobsTable(jobs: readonly JobStatus[], params: Params): Table {
  const { items, footer } = pageOf(jobs, params, ({ name, runs }) => [name, runs[0]?.error]);
  return {
    kind: 'table',
    title: 'All cron jobs',
    search: 'Search by name or error',
    columns: ['Job', 'Schedule', 'Next run', 'Last run', 'Error'],
    rows: items.map((job) => {
      const [last] = job.runs;
      return {
        id: job.name,
        cells: [
          group(link(job.name, { job: job.name }), ...badgesOf(job)),
          job.schedule === undefined ? null : { kind: 'code', text: scheduleText(job.schedule) },
          time(job.nextRunAt),
          last === undefined ? null : group(outcomeOf(last), time(last.startedAt ?? last.scheduledAt)),
          errorExcerpt(last?.error),
        ],
        actions: actionsOf(job),
      };
    }),
    empty: {
      title: 'No cron jobs yet',
      hint: 'A job appears here once an instance has declared it with shared.cron().',
    },
    ...footer,
  };
}

function jobView(job: JobStatus): View {
  const history: Table = {
    kind: 'table',
    title: 'Recent runs',
    columns: ['Scheduled', 'Outcome', 'Started', 'Duration', 'Attempts', 'Error'],
    rows: job.runs.map((run, position) => ({
      id: String(position),
      cells: [
        time(run.scheduledAt),
        outcomeOf(run),
        time(run.startedAt),
        elapsed(run.startedAt, run.endedAt),
        count(run.attempts),
        run.error ?? null,
      ],
    })),
    empty: { title: 'This job has not run yet' },
  };
  const schedule = job.schedule === undefined ? null : scheduleText(job.schedule);
  const failed = job.runs.find(({ errorDetails }) => errorDetails !== undefined);
  return {
    title: job.name,
    trail: [link(TITLE, {})],
    badges: badgesOf(job),
    actions: actionsOf(job),
    blocks: [
      {
        kind: 'facts',
        facts: [
          ['Schedule', schedule],
          ['Next run', time(job.nextRunAt)],
        ],
      },
      history,
      ...errorBlock('Last error', failed?.error, failed?.errorDetails),
    ],
  };
}

const outcomeOf = ({ outcome, attempts }: JobRun): Badge =>
  outcome === 'retrying' && attempts === 0 ? badge('Requested', 'neutral') : OUTCOMES[outcome];

const badgesOf = ({ isPaused, isStalled }: JobStatus): Badge[] => [
  ...(isPaused ? [badge('Paused', 'warning')] : []),
  ...(isStalled ? [badge('Stalled', 'bad')] : []),
];

const actionsOf = ({ name: job, isPaused }: JobStatus): Action[] => [
  { label: 'Run now', name: 'run', params: { job }, confirm: `Run ${job} now, in addition to its schedule?` },
  isPaused ? { label: 'Resume', name: 'resume', params: { job } } : { label: 'Pause', name: 'pause', params: { job } },
];
