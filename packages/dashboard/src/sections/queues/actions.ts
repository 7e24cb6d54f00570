import type { Queue, QueueJobInfo, QueueJobState } from '@quorate/engines';
import {
  attach,
  isIntakeQueue,
  isInternalQueue,
  type JobChange,
  type Seen,
  SeenJobs,
  storedIdsOf,
} from '@quorate/engines/internal';
import { changedSince, conflict, notFound, required, type Section, type Shared } from '../../section.ts';
import type { Params, Preview } from '../../views.ts';
import { changePages, changeSelected, confirmedIn, listedIn, previewList } from '../bulk.ts';
import { finishFilterIn } from '../finish-filter.ts';
import { oneOf } from '../inputs.ts';
import { deleteQueue, previewDeletion } from './deletion.ts';
import { whyWaiting } from './waiting.ts';

const PRIORITY_MAX = 1000;
export const HOUR_MS = 3_600_000;
const KEY_PAGE_JOBS = 1000;
const QUEUED = ['waiting', 'delayed'] as const;

export function queueOf(shared: Shared, params: Params): Queue {
  const name = required(params, 'queue');
  // The rejected messages of an intake can be handled like any dead letters.
  const { action = 'redrive', each = action } = params;
  const isAllowed =
    isIntakeQueue(name) &&
    ['redrive', 'redrive-key', 'delete', 'redrive-all', 'purge'].includes(action === 'selection' ? each : action);
  if (isInternalQueue(name) && !isAllowed)
    throw notFound(`The queue ${name} is internal. Use the page of its feature.`);
  return shared.queue(name);
}

/** Changes whenever the job changes its state or is rescheduled. */
export const seenOf = ({ state, attempts, finishedAt, runAt }: QueueJobInfo): string =>
  [state, attempts, Number(finishedAt ?? runAt ?? 0)].join('.');

/** Returns whether it has changed any of the jobs. */
async function changeAny(shared: Shared, { name }: Queue, change: JobChange, seen: Seen): Promise<boolean> {
  const counts = await Array.fromAsync(new SeenJobs(attach(shared, 'dashboard'), name, seen).change(change));
  return counts.some((count) => count > 0);
}

/** Changes a job unless it has left its state since it was read, or has finished again. */
const ifUnchanged =
  (change: JobChange) =>
  (shared: Shared, queue: Queue, { id, state, addedAt, finishedAt }: QueueJobInfo): Promise<boolean> => {
    const condition = { states: [state], addedUntilMs: Number(addedAt), finishedUntilMs: finishedAt?.getTime() };
    return changeAny(shared, queue, change, { condition, ids: new Set(storedIdsOf(queue.name, id)) });
  };

/** Redrives the dead letters of a job's key that had failed when the page showed the job. */
async function redriveKey(shared: Shared, queue: Queue, { key }: QueueJobInfo, params: Params): Promise<boolean> {
  if (key === undefined) return false;
  const letters: string[][] = [];
  let cursor: string | undefined;
  do {
    const { jobs, next } = await queue.list('dead', { key, cursor, limit: KEY_PAGE_JOBS, valueMaxBytes: 0 });
    letters.push(...jobs.map(({ id }) => storedIdsOf(queue.name, id)));
    cursor = next;
  } while (cursor !== undefined);
  // The earliest goes first, so that the key keeps its order.
  return changeAny(shared, queue, 'redrive', { ...listedIn(params, ['dead']), ids: new Set(letters.reverse().flat()) });
}

interface JobAction {
  readonly states: readonly QueueJobState[];
  /** Returns false if the job has left its state since it was read. The store checks that with the change. */
  run(shared: Shared, queue: Queue, job: QueueJobInfo, params: Params): Promise<boolean>;
  readonly done: string;
  /** Whether the job is due afterwards, so that the operator should learn what still holds it back. */
  readonly makesDue?: boolean;
}

const JOB_ACTIONS = {
  cancel: {
    states: ['waiting', 'delayed', 'running'],
    run: ifUnchanged('cancel'),
    done: 'Cancelled the job. If it is running, its handler is asked to stop.',
  },
  redrive: {
    states: ['dead'],
    run: ifUnchanged('redrive'),
    done: 'The job is due again.',
    makesDue: true,
  },
  'redrive-key': {
    states: ['dead'],
    run: redriveKey,
    done: 'The dead letters with this key are due again.',
    makesDue: true,
  },
  run: {
    states: ['delayed'],
    run: (_, queue, { id }) => queue.runNow(id),
    done: 'The job is due now.',
    makesDue: true,
  },
  delay: {
    states: ['waiting', 'delayed'],
    run: (_, queue, { id, runAt }) =>
      queue.update(id, runAt === undefined ? { delayMs: HOUR_MS } : { runAt: new Date(Number(runAt) + HOUR_MS) }),
    done: 'Delayed the job by an hour.',
  },
  prioritise: {
    states: ['waiting', 'delayed'],
    run: (_, queue, { id }) => queue.update(id, { priority: PRIORITY_MAX }),
    done: 'The job has the highest priority.',
  },
  delete: {
    states: ['completed', 'dead', 'cancelled'],
    run: ifUnchanged('delete'),
    done: 'Deleted the job.',
  },
} satisfies Record<string, JobAction>;

const JOB_ACTION_NAMES = Object.keys(JOB_ACTIONS) as (keyof typeof JOB_ACTIONS)[];

async function changeJob(action: JobAction, shared: Shared, params: Params): Promise<string> {
  const queue = queueOf(shared, params);
  const seen = required(params, 'seen');
  const job = await queue.get(required(params, 'job'));
  if (job === undefined || seenOf(job) !== seen) throw changedSince('The job', job !== undefined);
  if (!action.states.includes(job.state)) throw conflict(`This cannot be done to a job that is ${job.state}.`);
  if (!(await action.run(shared, queue, job, params))) throw conflict('The job has just changed, so nothing was done.');
  const obstacle =
    action.makesDue === true && !isIntakeQueue(queue.name)
      ? await whyWaiting(queue, job).catch(() => undefined)
      : undefined;
  return obstacle === undefined ? action.done : `${action.done} ${obstacle}`;
}

/** The jobs of a list, within its period if it has one. */
function jobsOf(shared: Shared, params: Params, seen: Seen): SeenJobs {
  return new SeenJobs(attach(shared, 'dashboard'), queueOf(shared, params).name, seen, finishFilterIn(params));
}

const previewAll = (shared: Shared, params: Params, state: QueueJobState, verb: string): Promise<Preview> =>
  previewList(verb, 'job', [state], jobsOf(shared, params, listedIn(params, [state])).ids());

const changeAll = (
  shared: Shared,
  params: Params,
  state: QueueJobState,
  verb: string,
  change: JobChange,
): Promise<string> => changePages(verb, 'job', jobsOf(shared, params, confirmedIn(params, [state])).change(change));

export async function setPaused(queue: Queue, isPaused: boolean, title: string = queue.name): Promise<void> {
  if ((await queue.counts({ limit: 1 })).isPaused === isPaused)
    throw conflict(`${title} has been ${isPaused ? 'paused' : 'resumed'} already.`);
  await (isPaused ? queue.pause() : queue.resume());
}

export const PREVIEWS: NonNullable<Section['previews']> = {
  'redrive-all': async (shared, params) => previewAll(shared, params, 'dead', 'redrives'),
  'cancel-all': async (shared, params) => previewAll(shared, params, oneOf(params, 'state', QUEUED), 'cancels'),
  purge: async (shared, params) =>
    previewAll(shared, params, oneOf(params, 'state', JOB_ACTIONS.delete.states), 'deletes'),
  'delete-queue': async (shared, params) => previewDeletion(queueOf(shared, params)),
};

export const ACTIONS: NonNullable<Section['actions']> = {
  ...Object.fromEntries(
    JOB_ACTION_NAMES.map((name) => [
      name,
      (shared: Shared, params: Params) => changeJob(JOB_ACTIONS[name], shared, params),
    ]),
  ),
  async selection(shared, params) {
    const queue = queueOf(shared, params);
    const { states, run }: JobAction = JOB_ACTIONS[oneOf(params, 'each', JOB_ACTION_NAMES)];
    return changeSelected(params, 'job', async ({ id, seen }) => {
      const job = await queue.get(id);
      return job !== undefined && seenOf(job) === seen && states.includes(job.state) && run(shared, queue, job, params);
    });
  },
  async pause(shared, params) {
    await setPaused(queueOf(shared, params), true);
    return `Paused ${params['queue']}. Running jobs continue.`;
  },
  async resume(shared, params) {
    await setPaused(queueOf(shared, params), false);
    return `Resumed ${params['queue']}.`;
  },
  'redrive-all': async (shared, params) => changeAll(shared, params, 'dead', 'Redrove', 'redrive'),
  async 'cancel-all'(shared, params) {
    return changeAll(shared, params, oneOf(params, 'state', QUEUED), 'Cancelled', 'cancel');
  },
  purge: async (shared, params) =>
    changeAll(shared, params, oneOf(params, 'state', JOB_ACTIONS.delete.states), 'Deleted', 'delete'),
  'delete-queue': async (shared, params) => deleteQueue(shared, queueOf(shared, params), params),
};
