import type { Queue, QueueJobInfo, QueueJobState } from '@quorate/engines';
import {
  attach,
  isIntakeQueue,
  isInternalQueue,
  type JobChange,
  type ListedJob,
  SeenJobs,
} from '@quorate/engines/internal';
import { ALL_FORMS, conflict, notFound, required, type SectionAction, type Shared } from '../../section.ts';
import type { Params } from '../../views.ts';
import { type Batch, type Item, type ItemChange, type Items, itemAction } from '../bulk.ts';
import { finishFilterIn } from '../filters.ts';
import { oneOf } from '../inputs.ts';
import { counted, time } from '../values.ts';
import { deleteQueue, previewDeletion } from './deletion.ts';
import { jobFilterIn } from './filter.ts';
import { isFinished, STATE_NAMES } from './states.ts';
import { obstacleOfQueue, whyWaiting } from './waiting.ts';

const PRIORITY_MAX = 1000;
const HOUR_MS = 3_600_000;
const PAGE_JOBS = 1000;
/** Beyond these limits, a redrive continues in the order in which the jobs have failed. */
const SORTED_JOBS_MAX = 50_000;
const SORTED_MS_MAX = 10_000;
/** A payload can have a mebibyte. */
const SEARCHED_PAGE_JOBS = 100;

export function queueOf(shared: Shared, params: Params): Queue {
  const name = required(params, 'queue');
  // The rejected messages of an intake can be handled like any dead letters.
  const isAllowed = isIntakeQueue(name) && ['redrive', 'delete'].includes(params['action'] ?? 'redrive');
  if (isInternalQueue(name) && !isAllowed)
    throw notFound(`The queue ${name} is internal. Use the page of its feature.`);
  return shared.queue(name);
}

/** Changes whenever the job changes its state or is rescheduled. */
export const seenOf = ({ state, attempts, finishedAt, runAt }: QueueJobInfo): string =>
  [state, attempts, Number(finishedAt ?? runAt ?? 0)].join('.');

type Job = ListedJob & Item;

const itemOf = (job: ListedJob): Job => ({ ...job, jobStates: [job.state], seen: seenOf(job) });

const jobsOf = (shared: Shared, params: Params): SeenJobs =>
  new SeenJobs(attach(shared, 'dashboard'), queueOf(shared, params).name);

/**
 * Holds back the dead letters that have a key, and yields them in the order in which they were added. The order in
 * which they have failed differs from that once one has been redriven.
 */
async function* inOrderOfAdding(pages: AsyncIterable<Job[]>, isLatestFirst: boolean): AsyncGenerator<Job[], void> {
  const deadline = performance.now() + SORTED_MS_MAX;
  const keyed: Job[] = [];
  function* sorted(): Generator<Job[], void> {
    (isLatestFirst ? keyed.reverse() : keyed).sort((a, b) => Number(a.addedAt) - Number(b.addedAt));
    while (keyed.length > 0) yield keyed.splice(0, PAGE_JOBS);
  }
  for await (const page of pages) {
    keyed.push(...page.filter(({ key }) => key !== undefined));
    yield page.filter(({ key }) => key === undefined);
    if (!isLatestFirst && (keyed.length >= SORTED_JOBS_MAX || performance.now() >= deadline)) yield* sorted();
  }
  yield* sorted();
}

const JOBS: Items<Job> = {
  noun: 'job',
  async get(shared, params, id) {
    const job = await jobsOf(shared, params).get(id);
    return job && itemOf(job);
  },
  statesIn: (params) => [oneOf(params, 'state', STATE_NAMES)],
  async *list(shared, params, asOfMs, isOldestFirst) {
    const state = oneOf(params, 'state', STATE_NAMES);
    const { listed, test = () => true, readsPayload } = jobFilterIn(state, params);
    // Without an end, a job that is redriven and fails again would extend the list forever.
    const finishedUntil = new Date(Math.min(asOfMs + 1, finishFilterIn(params).finishedUntil?.getTime() ?? Infinity));
    const options = {
      ...listed,
      ...(isFinished(state) && { finishedUntil, reverse: isOldestFirst && listed.key === undefined }),
      ...(readsPayload ? { limit: SEARCHED_PAGE_JOBS } : { limit: PAGE_JOBS, valueMaxBytes: 0 }),
    };
    async function* pages(): AsyncGenerator<Job[], void> {
      let cursor: string | undefined;
      do {
        const { jobs, next } = await jobsOf(shared, params).list(state, { ...options, cursor });
        yield jobs
          .filter((job) => Number(job.addedAt) <= asOfMs && test(job))
          .map((job) =>
            itemOf({ ...job, data: null, result: undefined, errors: [], errorDetails: undefined, log: [] }),
          );
        cursor = next;
      } while (cursor !== undefined);
    }
    // The dead letters of one key can be listed only latest first.
    yield* isOldestFirst && state === 'dead' ? inOrderOfAdding(pages(), listed.key !== undefined) : pages();
  },
};

const inState =
  (...states: readonly QueueJobState[]) =>
  ({ state }: Job): boolean =>
    states.includes(state);

const inStore =
  (change: JobChange): ItemChange<Job>['change'] =>
  (shared, params, batch) =>
    jobsOf(shared, params).change(change, batch);

/** For changes that the store cannot make conditional. */
const oneByOne =
  (change: (queue: Queue, id: string) => Promise<boolean>) =>
  async (shared: Shared, params: Params, { ids }: Batch): Promise<number> => {
    let count = 0;
    for (const id of ids) if (await change(queueOf(shared, params), id)) count++;
    return count;
  };

/** Adds what still holds back the jobs that an action has made due. */
const withObstacle =
  (report: (jobs: string) => string): ItemChange<Job>['report'] =>
  async (jobs, shared, params) => {
    const queue = queueOf(shared, params);
    const obstacleOf = async (id: string | undefined): Promise<string | undefined> => {
      const job = id === undefined ? undefined : await queue.get(id);
      return job === undefined ? obstacleOfQueue(queue) : (await whyWaiting(queue, job))?.text;
    };
    // The action itself has succeeded, even if this fails.
    const obstacle = isIntakeQueue(queue.name) ? undefined : await obstacleOf(params['job']).catch(() => undefined);
    return obstacle === undefined ? report(jobs) : `${report(jobs)} ${obstacle}`;
  };

const STILL_COMPLETES = 'A running job is asked to stop, and still completes if its handler returns.';

async function delay(queue: Queue, id: string): Promise<boolean> {
  const { runAt } = (await queue.get(id)) ?? {};
  return queue.update(id, runAt === undefined ? { delayMs: HOUR_MS } : { runAt: new Date(Number(runAt) + HOUR_MS) });
}

export async function setPaused(queue: Queue, isPaused: boolean, title: string = queue.name): Promise<void> {
  if ((await queue.counts({ limit: 1 })).isPaused === isPaused)
    throw conflict(`${title} has been ${isPaused ? 'paused' : 'resumed'} already.`);
  await (isPaused ? queue.pause() : queue.resume());
}

export const ACTIONS: Readonly<Record<string, SectionAction>> = {
  redrive: itemAction(JOBS, {
    forms: ALL_FORMS,
    verb: 'redrives',
    appliesTo: inState('dead'),
    isOldestFirst: true,
    change: inStore('redrive'),
    report: withObstacle((jobs) => `Redrove ${jobs}.`),
  }),
  cancel: itemAction(JOBS, {
    forms: ALL_FORMS,
    verb: 'cancels',
    appliesTo: inState('waiting', 'delayed', 'running'),
    async explain(_shared, _params, jobs, count) {
      if (!jobs.some(inState('running'))) return {};
      const message = `This requests the cancellation of ${counted(count, 'job')}. ${STILL_COMPLETES}`;
      return { message, params: { running: 'true' } };
    },
    change: inStore('cancel'),
    report: (jobs, _shared, { running }) =>
      running ? `Cancellation requested for ${jobs}. ${STILL_COMPLETES}` : `Cancelled ${jobs}.`,
  }),
  delete: itemAction(JOBS, {
    forms: ALL_FORMS,
    verb: 'deletes',
    appliesTo: ({ state }) => isFinished(state),
    change: inStore('delete'),
    report: (jobs) => `Deleted ${jobs}.`,
  }),
  run: itemAction(JOBS, {
    forms: ALL_FORMS,
    verb: 'ends the delay of',
    appliesTo: inState('delayed'),
    isOldestFirst: true,
    change: oneByOne((queue, id) => queue.runNow(id)),
    report: withObstacle((jobs) => `Ended the delay of ${jobs}.`),
  }),
  delay: itemAction(JOBS, {
    forms: ['one'],
    verb: 'delays',
    appliesTo: inState('waiting', 'delayed'),
    async explain(_shared, _params, [job]) {
      const { runAt } = job!;
      const facts = [
        ['Due', time(runAt) ?? 'now'],
        ['Due afterwards', runAt === undefined ? 'in 1 h' : time(Number(runAt) + HOUR_MS)],
      ] as const;
      return { facts };
    },
    change: oneByOne(delay),
    report: (jobs) => `Delayed ${jobs} by an hour.`,
  }),
  prioritise: itemAction(JOBS, {
    forms: ['one'],
    verb: 'gives the highest priority to',
    appliesTo: inState('waiting', 'delayed'),
    change: oneByOne((queue, id) => queue.update(id, { priority: PRIORITY_MAX })),
    report: (jobs) => `Gave the highest priority to ${jobs}.`,
  }),
  pause: {
    async run(shared, params) {
      await setPaused(queueOf(shared, params), true);
      return `Paused ${params['queue']}. Running jobs continue.`;
    },
  },
  resume: {
    async run(shared, params) {
      await setPaused(queueOf(shared, params), false);
      return `Resumed ${params['queue']}.`;
    },
  },
  'delete-queue': {
    preview: async (shared, params) => previewDeletion(queueOf(shared, params)),
    run: async (shared, params) => deleteQueue(shared, queueOf(shared, params), params),
  },
};
