import type { Coordinator, ListOptions, Queue, QueueBulkOptions, QueueJobInfo } from '@quorate/engines';
import { Option } from 'commander';
import { SettingsError } from '../../config/settings-error.ts';
import { wholeNumber } from '../support/arguments.ts';
import { columns } from '../support/columns.ts';
import { pluralize } from '../support/pluralize.ts';
import { explainedInterrupt, Progress } from '../support/terminal.ts';
import { type Action, type Listing, type ListingFlags, listed } from './engine-command.ts';

const FINISHED = ['completed', 'dead', 'cancelled'] as const;
const STATES = ['waiting', 'delayed', 'running', ...FINISHED] as const;
const LIMIT_DEFAULT = 20;
const PAGE_MAX = 1000;
const ERROR_MAX_LENGTH = 100;

type Shared = Coordinator<never>;
type ListedJob = Omit<QueueJobInfo, 'data' | 'result' | 'progress'>;

async function listQueues(shared: Shared, time: ListOptions): ReturnType<Listing['ask']> {
  const head = ['NAME', ...STATES.map((state) => state.toUpperCase()), 'PAUSED'];
  return listed(head, await shared.queues(time), (queue) => [
    queue.name,
    ...STATES.map((state) => queue[state]),
    queue.isPaused ? 'yes' : 'no',
  ]);
}

async function listJobs(queue: Queue, flags: ListingFlags): ReturnType<Listing['ask']> {
  const { limit = LIMIT_DEFAULT } = flags;
  const jobs: ListedJob[] = [];
  for (const state of STATES.filter((each) => each === (flags.state ?? each))) {
    let left = limit;
    let cursor: string | undefined;
    do {
      const page = await queue.list(state, { limit: Math.min(left, PAGE_MAX), cursor });
      // Leave out the application's values, which may be confidential.
      for (const { data: _data, result: _result, progress: _progress, ...job } of page.jobs) jobs.push(job);
      left -= page.jobs.length;
      cursor = page.next;
    } while (cursor !== undefined && left > 0);
    if (cursor !== undefined)
      process.stderr.write(`quorate: there are more than ${limit} ${state} jobs: raise --limit\n`);
  }
  if (jobs.length === 0 && flags.state === undefined)
    process.stderr.write(`quorate: queue ${queue.name} has no jobs; quorate queues lists the queues\n`);
  return listed(['ID', 'STATE', 'KEY', 'PRIORITY', 'ATTEMPTS', 'ADDED', 'ERROR'], jobs, (job) => {
    const { id, state, key, priority, attempts, addedAt, error } = job;
    const isLong = error !== undefined && error.length > ERROR_MAX_LENGTH;
    return [id, state, key, priority, attempts, addedAt, isLong ? `${error.slice(0, ERROR_MAX_LENGTH)}…` : error];
  });
}

async function findJob(queue: Queue, id: string): Promise<QueueJobInfo> {
  const job = await queue.get(id);
  if (job !== undefined) return job;
  throw new Error(`queue ${queue.name} has no job ${id}; quorate queues ${queue.name} lists its jobs`);
}

function describe(job: QueueJobInfo): string {
  const fields = Object.entries(job).filter(([, value]) => value !== undefined);
  const textOf = (name: string, value: unknown): string => {
    if (value instanceof Date) return value.toISOString();
    return ['data', 'result', 'progress'].includes(name) ? JSON.stringify(value) : String(value);
  };
  return columns(fields.map(([name, value]) => [name, textOf(name, value)])).trimEnd();
}

/** Runs a change of many jobs with a progress line. Each request is atomic, so it is safe to interrupt. */
async function inBulk(what: string, change: (options: QueueBulkOptions) => Promise<number>): Promise<number> {
  using progress = new Progress();
  using _ = explainedInterrupt(`${what} was stopped partway; run the command again for the remaining jobs`);
  return await change({ onProgress: (done, total) => progress.show(() => `${what}: ${done} of ${total} jobs`) });
}

/** An action whose first argument is the name of a queue. */
const onQueue =
  (run: (queue: Queue, argument: string | undefined) => ReturnType<Action['run']>): Action['run'] =>
  async (shared, [name, argument], time) => {
    const { message, object } = await run(shared.queue(name!, time), argument);
    return { message, object: { name, ...object } };
  };

const actions: readonly Action[] = [
  {
    name: 'show',
    arguments: ['<name>', '<id>'],
    description: 'print one job with its payload, progress, result and error',
    run: onQueue(async (queue, id) => {
      const job = await findJob(queue, id!);
      return { message: describe(job), object: job };
    }),
  },
  {
    name: 'redrive',
    formerName: 'retry',
    arguments: ['<name>', '<id | --all>'],
    description: 'run a dead letter again, with a fresh count of attempts',
    isLong: true,
    run: onQueue(async (queue, id) => {
      const count =
        id === undefined
          ? await inBulk('redriving', (options) => queue.redriveAll(options))
          : +(await queue.redrive(id));
      if (count > 0)
        return { message: `queue ${queue.name}: requeued ${pluralize(count, 'dead letter')}`, object: { id, count } };
      if (id === undefined) throw new Error(`queue ${queue.name} has no dead letters`);
      throw new Error(`job ${id} is ${(await findJob(queue, id)).state}, and only a dead letter can be redriven`);
    }),
  },
  {
    name: 'cancel',
    arguments: ['<name>', '<id>'],
    description: 'cancel a job, or abort its signal if it is running',
    run: onQueue(async (queue, id) => {
      const isChanged = await queue.cancel(id!);
      const { state } = await findJob(queue, id!);
      if (!isChanged) throw new Error(`job ${id} has already finished: it is ${state}`);
      const outcome = state === 'running' ? 'its worker is asked to stop it' : state;
      return { message: `job ${id} of queue ${queue.name}: ${outcome}`, object: { id, state } };
    }),
  },
  {
    name: 'purge',
    arguments: ['<name>', '<state>'],
    description: 'delete the completed, dead or cancelled jobs',
    isLong: true,
    run: onQueue(async (queue, given) => {
      const state = FINISHED.find((each) => each === given);
      if (state === undefined) throw new SettingsError(`the state must be one of ${FINISHED.join(', ')}, not ${given}`);
      const count = await inBulk('purging', (options) => queue.purge(state, options));
      if (count === 0) throw new Error(`queue ${queue.name} has no ${state} jobs`);
      return { message: `queue ${queue.name}: deleted ${pluralize(count, `${state} job`)}`, object: { state, count } };
    }),
  },
  {
    name: 'pause',
    arguments: ['<name>'],
    description: 'stop all workers from claiming jobs; running jobs finish',
    run: onQueue(async (queue) => {
      const counts = await queue.counts({ limit: 1 });
      if (counts.isPaused) throw new Error(`queue ${queue.name} is already paused`);
      await queue.pause();
      // An empty queue can be paused, but the name may also be misspelt.
      const note = STATES.every((state) => counts[state] === 0) ? '; it has no jobs, so check its name' : '';
      return { message: `queue ${queue.name}: paused${note}`, object: {} };
    }),
  },
  {
    name: 'resume',
    arguments: ['<name>'],
    description: 'undo pause',
    run: onQueue(async (queue) => {
      if (!(await queue.counts({ limit: 1 })).isPaused) throw new Error(`queue ${queue.name} is not paused`);
      await queue.resume();
      return { message: `queue ${queue.name}: resumed`, object: {} };
    }),
  },
];

export const queues: Listing = {
  name: 'queues',
  description: 'list job queues and their jobs, show, redrive, cancel or purge jobs, or pause a queue',
  argument: ['name', 'list the jobs of this queue, without their payloads'],
  examples: [
    'quorate queues --engine postgres://app@db.example/shop',
    'quorate queues emails --state dead',
    'quorate queues show emails 126bdca8ab74e5eeac96cbcc',
    'quorate queues redrive emails --all',
    'quorate queues purge emails completed',
  ],
  options: () => [
    new Option('--state <state>', 'list only the jobs in this state').choices(STATES),
    new Option('--limit <count>', `the most jobs to list per state (default: ${LIMIT_DEFAULT})`).argParser(
      wholeNumber(1),
    ),
  ],
  allFlag: 'redrive every dead letter of the queue',
  actions,
  ask: (shared, name, time, flags) =>
    name === undefined ? listQueues(shared, time) : listJobs(shared.queue(name, time), flags),
};
