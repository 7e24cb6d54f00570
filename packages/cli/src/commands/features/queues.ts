import type { Coordinator, ListOptions, Queue, QueueBulkOptions, QueueJobCounts, QueueJobInfo } from '@quorate/engines';
import { formatErrorDetails, toJsonText } from '@quorate/engines/internal';
import { definedOnly } from '@quorate/patterns/base';
import { InvalidArgumentError, Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { wholeNumber } from '../support/arguments.ts';
import { columns } from '../support/columns.ts';
import { jsonOf } from '../support/input.ts';
import { withoutControls, writeError } from '../support/output.ts';
import { pluralize } from '../support/pluralize.ts';
import { explainedInterrupt, Progress } from '../support/terminal.ts';
import { type Action, type Listing, type ListingFlags, listed, tableOf, whenUsedOption } from './engine-command.ts';
import { errorGroupOption, FINISH_FLAGS, finishOptions, shownCount } from './run-filters.ts';

const FINISHED = ['completed', 'dead', 'cancelled'] as const;
const STATES = ['waiting', 'delayed', 'running', ...FINISHED] as const;
const LIMIT_DEFAULT = 20;
const PAGE_MAX = 1000;
const ERROR_MAX_LENGTH = 100;

type Shared = Coordinator<never>;
type ListedJob = Omit<QueueJobInfo, 'data' | 'result' | 'progress' | 'log' | 'errors' | 'isAbridged'>;

async function listQueues(shared: Shared, time: ListOptions): ReturnType<Listing['ask']> {
  const head = ['NAME', ...STATES.map((state) => state.toUpperCase()), 'PAUSED', 'OLDEST WAIT'];
  return listed(head, await shared.queues(time), (queue) => [
    queue.name,
    ...STATES.map((state) => shownCount(queue, state)),
    queue.isPaused ? 'yes' : 'no',
    queue.oldestWaitingMs === undefined ? undefined : `${Math.floor(queue.oldestWaitingMs / 1000)} s`,
  ]);
}

async function listJobs(queue: Queue, flags: ListingFlags): ReturnType<Listing['ask']> {
  const { limit = LIMIT_DEFAULT, key, dedupeKey, errorGroup, finishedSince, finishedUntil, reverse } = flags;
  const filter = definedOnly({ key, dedupeKey, errorGroup, finishedSince, finishedUntil, reverse });
  const isByFinish = (finishedSince ?? finishedUntil ?? reverse) !== undefined;
  const keyed = STATES.filter((each) => each !== 'completed' && each !== 'cancelled');
  const states = dedupeKey !== undefined ? (['dead'] as const) : key === undefined ? STATES : keyed;
  if (flags.state !== undefined && !states.some((each) => each === flags.state))
    throw new SettingsError(
      `--${dedupeKey === undefined ? 'key' : 'dedupe-key'} lists the jobs that are ${states.join(', ')}, not ${flags.state}`,
    );
  const selected = states.filter(
    (state) => state === (flags.state ?? state) && (!isByFinish || FINISHED.some((each) => each === state)),
  );
  if (selected.length === 0)
    throw new SettingsError(
      `--finished-since, --finished-until and --reverse list the jobs that are ${FINISHED.join(', ')}, not ${flags.state}`,
    );
  const jobs: ListedJob[] = [];
  let totals: QueueJobCounts | undefined;
  for (const state of selected) {
    let left = limit;
    let cursor: string | undefined;
    do {
      const page = await queue.list(state, { ...filter, limit: Math.min(left, PAGE_MAX), cursor, valueMaxBytes: 0 });
      // Leave out the application's values, which may be confidential.
      for (const {
        data: _data,
        result: _result,
        progress: _progress,
        log: _log,
        errors: _errors,
        isAbridged: _,
        ...job
      } of page.jobs)
        jobs.push(job);
      left -= page.jobs.length;
      cursor = page.next;
    } while (cursor !== undefined && left > 0);
    if (cursor === undefined) continue;
    const isCounted = errorGroup !== undefined && (key ?? dedupeKey ?? finishedSince ?? finishedUntil) === undefined;
    if (isCounted) totals ??= await queue.counts({ errorGroup });
    if (totals !== undefined && totals[state] <= limit && !totals.capped?.includes(state)) continue;
    const total = totals === undefined ? `more than ${limit}` : shownCount(totals, state);
    writeError(`quorate: there are ${total} ${state} jobs: raise --limit\n`);
  }
  if (jobs.length === 0 && !isByFinish && (flags.state ?? key ?? dedupeKey ?? errorGroup) === undefined)
    writeError(`quorate: queue ${queue.name} has no jobs; quorate queues lists the queues\n`);
  if (isByFinish) jobs.sort((a, b) => (reverse ? 1 : -1) * (Number(a.finishedAt) - Number(b.finishedAt)));
  return listed(
    ['ID', 'STATE', 'KEY', 'PRIORITY', 'ATTEMPTS', isByFinish ? 'FINISHED' : 'ADDED', 'ERROR'],
    jobs,
    (job) => {
      const { id, state, key, priority, attempts, error } = job;
      const time = isByFinish ? job.finishedAt : job.addedAt;
      const isLong = error !== undefined && error.length > ERROR_MAX_LENGTH;
      return [id, state, key, priority, attempts, time, isLong ? `${error.slice(0, ERROR_MAX_LENGTH)}…` : error];
    },
  );
}

async function findJob(queue: Queue, id: string): Promise<QueueJobInfo> {
  const job = await queue.get(id);
  if (job !== undefined) return job;
  throw new Error(`queue ${queue.name} has no job ${id}; quorate queues ${queue.name} lists its jobs`);
}

function describe({ log, errors, errorDetails: _, ...job }: QueueJobInfo): string {
  const fields = Object.entries(job).filter(([, value]) => value !== undefined);
  const textOf = (name: string, value: unknown): string => {
    if (value instanceof Date) return value.toISOString();
    return ['data', 'result', 'progress'].includes(name) ? toJsonText(value) : String(value);
  };
  const section = (title: string, lines: readonly string[]): string =>
    lines.length === 0 ? '' : `\n${title}\n${lines.map((line) => `  ${withoutControls(line)}\n`).join('')}`;
  return [
    columns(fields.map(([name, value]) => [name, textOf(name, value)])),
    section(
      'log',
      log.map(({ at, attempt, message }) => `${at.toISOString()}  attempt ${attempt}  ${message}`),
    ),
    ...errors.map((error) =>
      section(`attempt ${error.attempt} failed at ${error.at.toISOString()}`, formatErrorDetails(error).split('\n')),
    ),
  ]
    .join('')
    .trimEnd();
}

/** Reports a change that applies only to a waiting or delayed job. */
async function changed(queue: Queue, id: string, isChanged: boolean): ReturnType<Action['run']> {
  const { state, priority, runAt } = await findJob(queue, id);
  if (!isChanged) throw new Error(`job ${id} is ${state}, and only a waiting or delayed job can be changed`);
  const until = runAt === undefined ? '' : ` until ${runAt.toISOString()}`;
  return {
    message: `job ${id} of queue ${queue.name}: ${state}${until}, priority ${priority}`,
    object: { id, state, priority, runAt },
  };
}

async function cancelAll(queue: Queue, { state, key }: ListingFlags): ReturnType<Action['run']> {
  if (state !== undefined && state !== 'waiting' && state !== 'delayed')
    throw new SettingsError(`cancel --all takes --state waiting or --state delayed, not ${state}`);
  const count = await inBulk('cancelling', (options) =>
    queue.cancelAll({ ...options, ...definedOnly({ state, key }) }),
  );
  const which = `${state ?? 'waiting or delayed'} jobs${key === undefined ? '' : ` with the key ${key}`}`;
  if (count === 0) throw new Error(`queue ${queue.name} has no ${which}`);
  return { message: `queue ${queue.name}: cancelled ${pluralize(count, 'job')}`, object: { state, key, count } };
}

function delaySeconds(text: string): number {
  const value = Number(text);
  if (text.trim() !== '' && value >= 0 && Number.isFinite(value)) return value;
  throw new InvalidArgumentError('expected a number of seconds, at least 0.');
}

/** Runs a change of many jobs with a progress line. Each request is atomic, so it is safe to interrupt. */
async function inBulk(what: string, change: (options: QueueBulkOptions) => Promise<number>): Promise<number> {
  using progress = new Progress();
  using _ = explainedInterrupt(`${what} was stopped partway; run the command again for the remaining jobs`);
  return await change({ onProgress: (done, total) => progress.show(() => `${what}: ${done} of ${total} jobs`) });
}

/** An action whose first argument is the name of a queue. */
const onQueue =
  (
    run: (queue: Queue, argument: string | undefined, flags: ListingFlags) => ReturnType<Action['run']>,
  ): Action['run'] =>
  async (shared, [name, argument], time, flags) => {
    const result = await run(shared.admin.queue(name!, time), argument, flags);
    return { ...result, object: { name, ...result.object } };
  };

const actions: readonly Action[] = [
  {
    name: 'show',
    arguments: ['<name>', '<id>'],
    description: 'print one job with its payload, progress, result, log and errors',
    run: onQueue(async (queue, id) => {
      const job = await findJob(queue, id!);
      return { message: describe(job), object: job };
    }),
  },
  {
    name: 'redrive',
    arguments: ['<name>', '<id | --all>'],
    description:
      'run a dead letter again, with a fresh count of attempts; --all takes --key, --dedupe-key or --error-group',
    isLong: true,
    flags: ['key', 'dedupeKey', 'errorGroup'],
    run: onQueue(async (queue, id, flags) => {
      const { dedupeKey, errorGroup } = flags;
      const [key, filter] = [flags.key ?? dedupeKey, definedOnly({ key: flags.key, dedupeKey, errorGroup })];
      if (id !== undefined && (key ?? errorGroup) !== undefined)
        throw new SettingsError('a filter needs --all in place of an id');
      const count =
        id === undefined
          ? await inBulk('redriving', (options) => queue.redriveAll({ ...options, ...filter }))
          : +(await queue.redrive(id));
      if (count > 0)
        return { message: `queue ${queue.name}: requeued ${pluralize(count, 'dead letter')}`, object: { id, count } };
      const which = `${key === undefined ? '' : ` with the key ${key}`}${errorGroup ? ' in that group' : ''}`;
      if (id === undefined) throw new Error(`queue ${queue.name} has no dead letters${which}`);
      throw new Error(`job ${id} is ${(await findJob(queue, id)).state}, and only a dead letter can be redriven`);
    }),
  },
  {
    name: 'cancel',
    arguments: ['<name>', '<id | --all>'],
    description: 'cancel a job, or abort its signal if it is running; --all takes --state and --key',
    isLong: true,
    flags: ['state', 'key'],
    run: onQueue(async (queue, id, flags) => {
      if (id === undefined) return cancelAll(queue, flags);
      if ((flags.state ?? flags.key) !== undefined)
        throw new SettingsError('--state and --key need --all in place of an id');
      const isChanged = await queue.cancel(id);
      // With a short retention, the job is deleted as soon as it is cancelled.
      const state = isChanged ? ((await queue.get(id))?.state ?? 'cancelled') : (await findJob(queue, id)).state;
      if (!isChanged) throw new Error(`job ${id} has already finished: it is ${state}`);
      const outcome = state === 'running' ? 'its worker is asked to stop it' : state;
      return { message: `job ${id} of queue ${queue.name}: ${outcome}`, object: { id, state } };
    }),
  },
  {
    name: 'run',
    arguments: ['<name>', '<id>'],
    description: 'end the delay of a job, also that before a retry',
    run: onQueue(async (queue, id) => changed(queue, id!, await queue.runNow(id!))),
  },
  {
    name: 'update',
    arguments: ['<name>', '<id>'],
    description: 'set the --priority or --delay of a waiting or delayed job',
    flags: ['priority', 'delay'],
    run: onQueue(async (queue, id, { priority, delay }) => {
      if ((priority ?? delay) === undefined) throw new SettingsError('update needs --priority or --delay');
      return changed(
        queue,
        id!,
        await queue.update(id!, { priority, delayMs: delay === undefined ? undefined : delay * 1000 }),
      );
    }),
  },
  {
    name: 'delete',
    arguments: ['<name>', '<id | --all>'],
    description: 'delete a job that is not running; --all cancels running jobs and deletes the queue',
    isLong: true,
    run: onQueue(async (queue, id) => {
      const count =
        id === undefined ? await inBulk('deleting', (options) => queue.deleteAll(options)) : +(await queue.delete(id));
      if (count > 0)
        return { message: `queue ${queue.name}: deleted ${pluralize(count, 'job')}`, object: { id, count } };
      if (id === undefined) throw new Error(`queue ${queue.name} has no jobs`);
      throw new Error(`job ${id} is ${(await findJob(queue, id)).state}: cancel it, and delete it when it has stopped`);
    }),
  },
  {
    name: 'workers',
    arguments: ['<name>'],
    description: 'list the workers of a queue, as they last reported',
    run: onQueue(async (queue) => {
      const workers = listed(
        ['HOST', 'PID', 'RUNNING', 'CONCURRENCY', 'STARTED', 'SEEN'],
        await queue.workers(),
        (worker) => [
          ...[worker.host, worker.pid, worker.running, worker.concurrentMax],
          ...[worker.startedAt, worker.seenAt],
        ],
      );
      return { message: tableOf(workers).trimEnd(), object: {}, objects: workers.objects };
    }),
  },
  {
    name: 'add',
    arguments: ['<name>', '<json>'],
    description:
      'add a job with this payload, which may be - or @FILE; takes --id, --when-used, --key, --priority and --delay',
    flags: ['id', 'whenUsed', 'key', 'priority', 'delay', 'unencoded'],
    run: onQueue(async (queue, json, { id: chosenId, whenUsed, key, priority, delay }) => {
      const data = await jsonOf(json!);
      if (queue.name.startsWith('workflow/')) throw new SettingsError('use quorate workflows start to start a run');
      const id = await queue.add(data, { id: chosenId, whenUsed, key, priority, delayMs: delay && delay * 1000 });
      return { message: `queue ${queue.name}: added job ${id}`, object: { id } };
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
  description: 'list job queues and their jobs, add, show, change or delete jobs, or pause a queue',
  argument: ['name', 'list the jobs of this queue, without their payloads'],
  examples: [
    'quorate queues --engine postgres://app@db.example/shop',
    'quorate queues emails --state dead --finished-since 1h',
    'quorate queues show emails 126bdca8ab74e5eeac96cbcc',
    `quorate queues add emails '{"to":"bob@example.com"}'`,
    'quorate queues redrive emails --all --error-group 5f1c0a7be2d94c36',
    'quorate queues cancel emails --all --key acme',
    'quorate queues purge emails completed',
  ],
  options: () => [
    new Option('--state <state>', 'list or cancel only the jobs in this state').choices(STATES),
    new Option('--limit <count>', `the most jobs to list per state (default: ${LIMIT_DEFAULT})`).argParser(
      wholeNumber(1),
    ),
    new Option('--key <key>', 'the key of the job to add, or of the jobs to list, cancel or redrive'),
    new Option('--dedupe-key <key>', 'the dedupe key of the dead letters to list or redrive'),
    errorGroupOption('jobs'),
    ...finishOptions('jobs'),
    new Option('--reverse', 'list the finished jobs, earliest first'),
    new Option('--id <id>', 'the id of the job to add; nothing is added while it is in use'),
    whenUsedOption(),
    new Option('--unencoded', 'store the payload in plain text, although the application uses a codec'),
    new Option('--priority <number>', 'the priority; a higher one runs first').argParser(wholeNumber(-1000, 1000)),
    new Option('--delay <seconds>', 'the delay, from now').argParser(delaySeconds),
  ],
  allFlag: 'redrive every dead letter, cancel every waiting and delayed job, or delete the queue',
  flags: ['key', 'dedupeKey', 'errorGroup', ...FINISH_FLAGS, 'reverse'],
  actions,
  ask: (shared, name, time, flags) =>
    name === undefined ? listQueues(shared, time) : listJobs(shared.queue(name, time), flags),
};
