import type { FinishedJobState, Queue, QueueJobInfo, QueueJobState, QueueStore } from '@quorate/engines';
import { attach, isIntakeQueue, isInternalQueue, storedIdsOf, withTimeout } from '@quorate/engines/internal';
import { changedSince, conflict, notFound, required, type Section, type Shared } from '../../section.ts';
import type { Params } from '../../views.ts';
import { changePages, changeSelected } from '../bulk.ts';
import { integerIn, oneOf } from '../inputs.ts';
import { deleteQueue } from './deletion.ts';
import { QUEUE_COUNT_MAX } from './states.ts';
import { whyWaiting } from './waiting.ts';

const PRIORITY_MAX = 1000;
export const HOUR_MS = 3_600_000;
const REQUEST_TIMEOUT_MS = 10_000;
/** The memory backend converts times from its monotonic clock at each read, so they vary slightly. */
const JITTER_MS = 10;
const BULK_PAGE_JOBS = 1000;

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

function isAsSeen(job: QueueJobInfo | undefined, seen: string): job is QueueJobInfo {
  if (job === undefined) return false;
  const [state, attempts, atMs] = seenOf(job).split('.');
  const [seenState, seenAttempts, seenAtMs] = seen.split('.');
  return state === seenState && attempts === seenAttempts && Math.abs(Number(atMs) - Number(seenAtMs)) <= JITTER_MS;
}

/** Sends a request to the store, for the changes that `Queue` offers only without a condition. */
function request<T>(shared: Shared, send: (store: QueueStore) => Promise<T>): Promise<T> {
  const { env, backend } = attach(shared, 'dashboard');
  return withTimeout(env, REQUEST_TIMEOUT_MS, 'changing jobs', () => send(backend.queues as QueueStore));
}

interface JobAction {
  readonly states: readonly QueueJobState[];
  /** Returns false if the job has left its state since it was read. The store checks that with the change. */
  run(shared: Shared, queue: Queue, job: QueueJobInfo): Promise<boolean>;
  readonly done: string;
  /** Whether the job is due afterwards, so that the operator should learn what still holds it back. */
  readonly makesDue?: boolean;
}

const JOB_ACTIONS = {
  cancel: {
    states: ['waiting', 'delayed', 'running'],
    run: (_, queue, { id }) => queue.cancel(id),
    done: 'Cancelled the job. If it is running, its handler is asked to stop.',
  },
  redrive: {
    states: ['dead'],
    run: (_, queue, { id }) => queue.redrive(id),
    done: 'The job is due again.',
    makesDue: true,
  },
  'redrive-key': {
    states: ['dead'],
    run: async (_, queue, { key }) => key !== undefined && (await queue.redriveAll({ key })) > 0,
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
    // `queue.delete()` would also cancel and delete a job that has been redriven meanwhile.
    run: async (shared, { name }, { id, state }) =>
      (await request(shared, (store) => store.delete!(name, storedIdsOf(name, id), state as FinishedJobState))) > 0,
    done: 'Deleted the job.',
  },
} satisfies Record<string, JobAction>;

const JOB_ACTION_NAMES = Object.keys(JOB_ACTIONS) as (keyof typeof JOB_ACTIONS)[];

async function changeJob(action: JobAction, shared: Shared, params: Params): Promise<string> {
  const queue = queueOf(shared, params);
  const job = await queue.get(required(params, 'job'));
  if (!isAsSeen(job, required(params, 'seen'))) throw changedSince('The job', job !== undefined);
  if (!action.states.includes(job.state)) throw conflict(`This cannot be done to a job that is ${job.state}.`);
  if (!(await action.run(shared, queue, job))) throw conflict('The job has just changed, so nothing was done.');
  const obstacle =
    action.makesDue === true && !isIntakeQueue(queue.name)
      ? await whyWaiting(queue, job).catch(() => undefined)
      : undefined;
  return obstacle === undefined ? action.done : `${action.done} ${obstacle}`;
}

/** Lists the jobs of a state, except those that have arrived after the time `seen`, at which the page showed it. */
async function seenPage(shared: Shared, params: Params, state: QueueJobState, cursor: string | undefined) {
  const { name } = queueOf(shared, params);
  const seenAtMs = integerIn(params, 'seen');
  const { jobs, next } = await request(shared, (store) => store.list(name, state, BULK_PAGE_JOBS, cursor, 0));
  const ids = jobs.filter((job) => Math.floor(job.finishedAtMs ?? job.addedAtMs) <= seenAtMs).map(({ id }) => id);
  return { ids, next };
}

/** A job that is redriven or retried keeps the time at which it was added, so only their number gives them away. */
async function expectNoReturns(shared: Shared, params: Params, state: QueueJobState): Promise<void> {
  const shown = integerIn(params, 'jobs');
  if (shown > QUEUE_COUNT_MAX || (await queueOf(shared, params).counts({ limit: shown + 1 }))[state] <= shown) return;
  let count = 0;
  let cursor: string | undefined;
  do {
    const { ids, next } = await seenPage(shared, params, state, cursor);
    count += ids.length;
    if (count > shown) throw changedSince(`The number of ${state} jobs`, true);
    cursor = next;
  } while (cursor !== undefined);
}

function changeAll(
  shared: Shared,
  params: Params,
  state: QueueJobState,
  verb: string,
  change: 'redrive' | 'cancel' | 'delete',
): Promise<string> {
  const { name } = queueOf(shared, params);
  return changePages<string>(verb, 'job', async (cursor) => {
    const { ids, next } = await seenPage(shared, params, state, cursor);
    const apply = (store: QueueStore): Promise<number> =>
      change === 'delete' ? store.delete!(name, ids, state as FinishedJobState) : store[change](name, ids);
    return { changed: ids.length === 0 ? 0 : await request(shared, apply), next };
  });
}

export async function setPaused(queue: Queue, isPaused: boolean, title: string = queue.name): Promise<void> {
  if ((await queue.counts({ limit: 1 })).isPaused === isPaused)
    throw conflict(`${title} has been ${isPaused ? 'paused' : 'resumed'} already.`);
  await (isPaused ? queue.pause() : queue.resume());
}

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
      return isAsSeen(job, seen) && states.includes(job.state) && run(shared, queue, job);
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
    const state = oneOf(params, 'state', ['waiting', 'delayed']);
    await expectNoReturns(shared, params, state);
    return changeAll(shared, params, state, 'Cancelled', 'cancel');
  },
  purge: async (shared, params) =>
    changeAll(shared, params, oneOf(params, 'state', JOB_ACTIONS.delete.states), 'Deleted', 'delete'),
  'delete-queue': async (shared, params) => deleteQueue(queueOf(shared, params), params),
};
