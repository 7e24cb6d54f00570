import type { FinishedJobState, Queue } from '@quorate/engines';
import { conflict, HttpError, required, type Section, type Shared } from '../../section.ts';
import type { Params } from '../../views.ts';
import { counted } from '../values.ts';

const SELECTED_MAX = 1000;
const PRIORITY_MAX = 1000;
const HOUR_MS = 3_600_000;
/** A browser waits for the response, so deleting a queue does not wait long for its running jobs. */
const DELETE_WAIT_MAX_MS = 15_000;

export const queueOf = (shared: Shared, params: Params): Queue => shared.queue(required(params, 'queue'));

interface JobAction {
  /** Returns false if the job is in the wrong state. */
  run(queue: Queue, id: string): Promise<boolean>;
  readonly done: string;
  readonly refused: string;
}

const NOT_QUEUED = 'The job is no longer waiting or delayed.';

const JOB_ACTIONS: Readonly<Record<string, JobAction>> = {
  cancel: {
    run: (queue, id) => queue.cancel(id),
    done: 'Cancelled the job. If it is running, its handler is asked to stop.',
    refused: 'The job has finished.',
  },
  redrive: {
    run: (queue, id) => queue.redrive(id),
    done: 'The job will run again.',
    refused: 'The job is no longer a dead letter.',
  },
  run: { run: (queue, id) => queue.runNow(id), done: 'The job is due now.', refused: NOT_QUEUED },
  delay: {
    run: (queue, id) => queue.update(id, { delayMs: HOUR_MS }),
    done: 'The job is due in an hour.',
    refused: NOT_QUEUED,
  },
  prioritise: {
    run: (queue, id) => queue.update(id, { priority: PRIORITY_MAX }),
    done: 'The job has the highest priority.',
    refused: NOT_QUEUED,
  },
  delete: {
    run: (queue, id) => queue.delete(id),
    done: 'Deleted the job.',
    refused: 'The job is running, or has been deleted.',
  },
};

function selectedIn(params: Params): string[] {
  const text = required(params, 'rows');
  try {
    const ids: unknown = JSON.parse(text);
    if (Array.isArray(ids) && ids.length <= SELECTED_MAX && ids.every((id) => typeof id === 'string')) return ids;
  } catch {
    // It is refused below.
  }
  throw new HttpError(400, `The parameter rows must be a JSON array of up to ${SELECTED_MAX} job ids.`);
}

export const ACTIONS: NonNullable<Section['actions']> = {
  ...Object.fromEntries(
    Object.entries(JOB_ACTIONS).map(([name, { run, done, refused }]) => [
      name,
      async (shared: Shared, params: Params) => {
        if (!(await run(queueOf(shared, params), required(params, 'job')))) throw conflict(refused);
        return done;
      },
    ]),
  ),
  async selection(shared, params) {
    const [queue, name, ids] = [queueOf(shared, params), required(params, 'each'), selectedIn(params)];
    if (!Object.hasOwn(JOB_ACTIONS, name)) throw new HttpError(400, `There is no action ${name} for selected jobs.`);
    let changed = 0;
    // One at a time, because the pool is the application's.
    for (const id of ids) if (await JOB_ACTIONS[name]!.run(queue, id)) changed++;
    if (changed === 0) throw conflict('The selected jobs have all changed their state.');
    return `Applied to ${counted(changed, 'job')}.${changed < ids.length ? ' The others had changed their state.' : ''}`;
  },
  async pause(shared, params) {
    await queueOf(shared, params).pause();
    return `Paused ${params['queue']}. Running jobs continue.`;
  },
  async resume(shared, params) {
    await queueOf(shared, params).resume();
    return `Resumed ${params['queue']}.`;
  },
  'redrive-all': async (shared, params) =>
    `${counted(await queueOf(shared, params).redriveAll(), 'job')} will run again.`,
  async 'cancel-all'(shared, params) {
    const state = required(params, 'state') as 'waiting' | 'delayed';
    return `Cancelled ${counted(await queueOf(shared, params).cancelAll({ state }), 'job')}.`;
  },
  purge: async (shared, params) =>
    `Deleted ${counted(await queueOf(shared, params).purge(required(params, 'state') as FinishedJobState), 'job')}.`,
  async 'delete-queue'(shared, params) {
    const count = await queueOf(shared, params).deleteAll({ waitMaxMs: DELETE_WAIT_MAX_MS });
    return `Deleted ${params['queue']} with ${counted(count, 'job')}.`;
  },
};
