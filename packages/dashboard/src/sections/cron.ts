import type { JobOutcome, JobRun, JobStatus } from '@quorate/engines';
import { attach, cronResumption, type Resumption } from '@quorate/engines/internal';
import { conflict, notFound, required, type Section, type Shared } from '../section.ts';
import type { Action, Badge, Params, Table, View } from '../views.ts';
import { processesRunning, processLink } from './instances.ts';
import { pageBy, pageOf } from './paging.ts';
import { expectResumption, previewResumption } from './resumption.ts';
import { scheduleText } from './schedule-text.ts';
import { findNames } from './search.ts';
import { badge, count, elapsed, errorBlock, errorExcerpt, group, link, notice, time } from './values.ts';

const TITLE = 'Cron jobs';
const STARTS_SOON = 'An instance that declares the cron job starts it within a minute.';
const UNDECLARED = 'No live instance declares this cron job, so it does not run until one does.';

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
    if (params['job'] === undefined) return { title: TITLE, blocks: [jobsTable(await shared.cronJobs(), params)] };
    return jobView(shared, await jobOf(shared, params), params);
  },
  actions: {
    run: {
      async preview(shared, params) {
        const instances = await declaring(shared, required(params, 'job'));
        return { message: instances?.length === 0 ? UNDECLARED : STARTS_SOON };
      },
      async run(shared, params) {
        const job = await jobOf(shared, params);
        if (isRequested(job)) throw conflict(`A run of ${job.name} has been requested already.`);
        const instances = await declaring(shared, job.name);
        if (!(await shared.admin.runJob(job.name))) throw conflict(`${job.name} is running already.`);
        return `Requested a run of ${job.name}. ${instances?.length === 0 ? UNDECLARED : STARTS_SOON}`;
      },
    },
    pause: {
      async run(shared, params) {
        const { name, isPaused } = await jobOf(shared, params);
        if (isPaused) throw conflict(`${name} has been paused already.`);
        await shared.admin.pauseJob(name);
        return `Paused ${name}. A run in progress continues.`;
      },
    },
    resume: {
      preview: async (shared, params) => previewResumption(await resumptionOf(shared, required(params, 'job')), 'run'),
      async run(shared, params) {
        const { name, isPaused } = await jobOf(shared, params);
        if (!isPaused) throw conflict(`${name} has been resumed already.`);
        expectResumption(params, await resumptionOf(shared, name));
        await shared.admin.resumeJob(name);
        return `Resumed ${name}.`;
      },
    },
  },
  searches: { covered: 'Part of a name', omitted: 'errors' },
  async find(shared, term) {
    const names = (await shared.cronJobs()).map(({ name }) => name);
    return findNames(names, term, 'Cron job', (job) => ({ job }));
  },
};

async function jobOf(shared: Shared, params: Params): Promise<JobStatus> {
  const name = required(params, 'job');
  const job = (await shared.cronJobs()).find((each) => each.name === name);
  if (job === undefined) throw notFound(`There is no cron job ${name}.`);
  return job;
}

const declaring = (shared: Shared, name: string) =>
  processesRunning(shared, (task) => task.kind === 'cron' && task.name === name);

async function resumptionOf(shared: Shared, name: string): Promise<Resumption> {
  const resumption = await cronResumption(attach(shared, 'dashboard'), name);
  if (resumption === undefined) throw notFound(`There is no cron job ${name}.`);
  return resumption;
}

/** Whether a run is about to make its first attempt, so that a further request would add nothing. */
const isRequested = ({ runs: [run], nextRunAt }: JobStatus): boolean =>
  run?.outcome === 'retrying' && run.attempts === 0 && nextRunAt !== undefined;

function jobsTable(jobs: readonly JobStatus[], params: Params): Table {
  const { items, footer } = pageOf(jobs, params, ({ name, runs }) => [name, runs[0]?.error]);
  return {
    kind: 'table',
    title: 'All cron jobs',
    search: 'Search by name or error',
    columns: ['Cron job', 'Schedule', 'Next run', 'Last run', 'Error'],
    rows: items.map((job) => {
      const [last] = job.runs;
      return {
        id: job.name,
        cells: [
          group(link(job.name, { job: job.name }), ...badgesOf(job)),
          job.schedule === undefined ? null : { kind: 'code', text: scheduleText(job.schedule) },
          time(job.nextRunAt),
          last === undefined ? null : group(outcomeOf(last, job), time(last.startedAt ?? last.scheduledAt)),
          errorExcerpt(last?.error),
        ],
        actions: actionsOf(job),
      };
    }),
    empty: {
      title: 'No cron jobs yet',
      hint: 'A cron job appears here once an instance has declared it with shared.cron().',
    },
    ...footer,
  };
}

async function jobView(shared: Shared, job: JobStatus, params: Params): Promise<View> {
  const instances = await declaring(shared, job.name);
  const { items, footer } = pageBy('page', job.runs, params);
  const history: Table = {
    kind: 'table',
    title: 'Recent runs',
    columns: ['Scheduled', 'Outcome', 'Started', 'Duration', 'Attempts', 'Error'],
    rows: items.map((run, position) => ({
      id: String(position),
      cells: [
        time(run.scheduledAt),
        outcomeOf(run, job),
        time(run.startedAt),
        elapsed(run.startedAt, run.endedAt),
        count(run.attempts),
        errorExcerpt(run.error),
      ],
    })),
    empty: { title: 'This cron job has not run yet' },
    ...footer,
  };
  const schedule = job.schedule === undefined ? null : scheduleText(job.schedule);
  const failed = job.runs.find(({ error }) => error !== undefined);
  const isResolved =
    job.runs.find(({ outcome, error }) => outcome === 'done' || error !== undefined)?.outcome === 'done';
  return {
    title: job.name,
    trail: [link(TITLE, {})],
    badges: badgesOf(job),
    actions: actionsOf(job),
    blocks: [
      ...(instances?.length === 0 ? [notice(UNDECLARED, 'warning')] : []),
      {
        kind: 'facts',
        facts: [
          ['Schedule', schedule],
          ['Next run', time(job.nextRunAt)],
          ['Last failure', time(failed && (failed.endedAt ?? failed.startedAt ?? failed.scheduledAt))],
          ['Declared by', instances?.length ? group(...instances.map(processLink)) : null],
        ],
      },
      history,
      ...errorBlock('Last error', failed?.error, failed?.errorDetails, isResolved),
    ],
  };
}

function outcomeOf({ outcome, attempts }: JobRun, { isPaused, nextRunAt }: JobStatus): Badge {
  if (outcome !== 'retrying') return OUTCOMES[outcome];
  if (isPaused && nextRunAt === undefined) return badge('Continues when resumed', 'warning');
  return attempts === 0 ? badge('Requested', 'neutral') : OUTCOMES.retrying;
}

const badgesOf = ({ isPaused, isStalled }: JobStatus): Badge[] => [
  ...(isPaused ? [badge('Paused', 'warning')] : []),
  ...(isStalled ? [badge('Stalled', 'bad')] : []),
];

function actionsOf({ name: job, isPaused }: JobStatus): Action[] {
  const confirm = `Run ${job} now, in addition to its schedule?`;
  return [
    { label: 'Run now', name: 'run', params: { job }, confirm, hasPreview: true },
    isPaused
      ? { label: 'Resume', name: 'resume', params: { job }, confirm: `Resume ${job}?`, hasPreview: true }
      : { label: 'Pause', name: 'pause', params: { job } },
  ];
}
