import { once } from 'node:events';
import type {
  Coordinator,
  ListOptions,
  WorkflowChunk,
  WorkflowRunInfo,
  WorkflowRunSummary,
  WorkflowRuns,
} from '@quorate/engines';
import { formatErrorDetails, toJsonText } from '@quorate/engines/internal';
import { Option } from 'commander';
import { SettingsError } from 'quorate/internal/config/settings-error';
import { wholeNumber } from '../support/arguments.ts';
import { columns } from '../support/columns.ts';
import { jsonOf } from '../support/input.ts';
import { withoutControls, writeError, writeOutput } from '../support/output.ts';
import { pluralize } from '../support/pluralize.ts';
import { type Action, type Listing, type ListingFlags, listed, tableOf, whenUsedOption } from './engine-command.ts';
import { FILTER_FLAGS, filterOf, filterOptions, hasFilter, refuseFilter, shownCount } from './run-filters.ts';
import { redrive, redriveOptions } from './workflow-redrive.ts';

const STATES = ['stuck', 'running', 'queued', 'waiting', 'failed', 'cancelled', 'terminated', 'completed'] as const;
const COUNTS = ['queued', 'running', 'waiting', 'stuck', 'completed', 'failed', 'cancelled', 'terminated'] as const;
const LIMIT_DEFAULT = 20;
const PAGE_MAX = 1000;
const EXCERPT_MAX_LENGTH = 100;

type ListedRun = Omit<WorkflowRunSummary, 'input' | 'result' | 'progress'>;

const excerpt = (text: string | undefined): string | undefined =>
  text !== undefined && text.length > EXCERPT_MAX_LENGTH ? `${text.slice(0, EXCERPT_MAX_LENGTH)}…` : text;

async function listWorkflows(shared: Coordinator<never>, time: ListOptions): ReturnType<Listing['ask']> {
  const head = ['NAME', ...COUNTS.map((state) => state.toUpperCase())];
  return listed(head, await shared.workflows(time), (each) => [
    each.name,
    ...COUNTS.map((state) => shownCount(each, state)),
  ]);
}

async function listRuns(workflow: WorkflowRuns, flags: ListingFlags): ReturnType<Listing['ask']> {
  const { limit = LIMIT_DEFAULT } = flags;
  const runs: ListedRun[] = [];
  for (const state of STATES.filter((each) => each === (flags.state ?? each))) {
    let left = limit;
    let cursor: string | undefined;
    do {
      const page = await workflow.list(state, { limit: Math.min(left, PAGE_MAX), cursor });
      // Leave out the application's values, which may be confidential.
      for (const { input: _input, progress: _progress, result: _result, ...run } of page.runs) runs.push(run);
      left -= page.runs.length;
      cursor = page.next;
    } while (cursor !== undefined && left > 0);
    if (cursor !== undefined) writeError(`quorate: there may be more than ${limit} ${state} runs: raise --limit\n`);
  }
  if (runs.length === 0 && flags.state === undefined)
    writeError(`quorate: workflow ${workflow.name} has no runs; quorate workflows lists the workflows\n`);
  return listedRuns(runs);
}

function listedRuns(runs: readonly ListedRun[]): ReturnType<typeof listed> {
  return listed(['ID', 'STATE', 'VERSION', 'STARTED', 'FINISHED', 'ERROR'], runs, (run) => [
    run.id,
    run.state,
    run.version,
    run.startedAt,
    run.finishedAt,
    excerpt(run.error ?? run.retrying?.message),
  ]);
}

const list: Action = {
  name: 'list',
  arguments: ['<name>'],
  description: 'list the runs that match the filters, by default newest first',
  flags: [...FILTER_FLAGS, 'orderBy', 'reverse', 'limit'],
  async run(shared, [name], time, flags) {
    const { limit = LIMIT_DEFAULT, orderBy, reverse } = flags;
    const workflow = shared.admin.workflow(name!, time);
    const runs: ListedRun[] = [];
    let cursor: string | undefined;
    do {
      const page = await workflow.find({
        ...filterOf(flags),
        orderBy,
        reverse,
        limit: Math.min(limit - runs.length, PAGE_MAX),
        cursor,
      });
      for (const { input: _input, result: _result, progress: _progress, ...run } of page.runs) runs.push(run);
      cursor = page.next;
    } while (cursor !== undefined && runs.length < limit);
    if (cursor !== undefined) {
      const counts = flags.errorGroup === undefined ? undefined : await workflow.counts(filterOf(flags));
      const total = counts ? STATES.reduce((sum, state) => sum + counts[state], 0) : `more than ${limit}`;
      writeError(`quorate: ${total} runs match: raise --limit\n`);
    }
    return { message: tableOf(listedRuns(runs)).trimEnd(), object: {}, objects: runs };
  },
};

async function findRun(workflow: WorkflowRuns, id: string): Promise<WorkflowRunInfo> {
  const run = await workflow.get(id);
  if (run !== undefined) return run;
  throw new Error(`workflow ${workflow.name} has no run ${id}; quorate workflows ${workflow.name} lists its runs`);
}

function describe(run: WorkflowRunInfo): string {
  const facts = Object.entries({
    id: run.id,
    state: run.state,
    version: String(run.version),
    key: run.key,
    tags: run.tags.join(', ') || undefined,
    parent: run.parent && `${run.parent.workflow} ${run.parent.id}`,
    trigger: run.trigger && `stream ${run.trigger.stream}, position ${run.trigger.position}`,
    started: run.startedAt.toISOString(),
    restarts: run.restarts === 0 ? undefined : String(run.restarts),
    redriven: run.redrivenAt.at(-1)?.toISOString(),
    deadline: run.deadlineAt?.toISOString(),
    'cancellation requested': run.cancelledAt?.toISOString(),
    finished: run.finishedAt?.toISOString(),
    input: toJsonText(run.input),
    progress: toJsonText(run.progress),
    result: toJsonText(run.result),
    error: run.error,
    note: run.isTruncated ? 'the journal is too large to be shown in full' : undefined,
  }).flatMap(([name, text]) => (text === undefined ? [] : [[name, text]]));
  const steps = listed(
    ['STARTED', 'TYPE', 'NAME', 'STATE', 'FAILURES', 'ENDED OR DUE', 'DETAIL'],
    run.steps,
    (step) => {
      const { child, event, state, failures, result } = step;
      const outcome = state === 'done' ? toJsonText(result) : failures.at(-1)?.error.message;
      const subject = child ? `${child.workflow} ${child.id}` : event && `stream ${event.stream}, key ${event.key}`;
      const skipped = event?.passedOver && `skipped event ${event.passedOver}, which the run had already received`;
      const detail = [subject, skipped || undefined, excerpt(outcome)].filter((part) => part !== undefined);
      return [
        step.startedAt,
        step.type,
        step.occurrence === 1 ? step.name : `${step.name}#${step.occurrence}`,
        step.isSuperseded ? `${state}, superseded` : state,
        failures.length,
        step.finishedAt ?? step.dueAt,
        detail.join(': ') || undefined,
      ];
    },
  );
  const signals = listed(['SENT', 'SIGNAL NOT YET RECEIVED', 'VALUE'], run.signals, (signal) => [
    signal.sentAt,
    signal.isRequest ? `${signal.name} (request)` : signal.name,
    excerpt(toJsonText(signal.value)),
  ]);
  const stack = run.errorDetails?.stack === undefined ? [] : formatErrorDetails(run.errorDetails).split('\n');
  const tables = [steps, signals].filter(({ objects }) => objects.length > 0).map(tableOf);
  return [columns(facts), ...tables, columns(stack.map((line) => [line]))].join('\n').trimEnd();
}

/** An action whose first argument is the name of a workflow. */
const onWorkflow =
  (
    run: (workflow: WorkflowRuns, args: readonly string[], flags: ListingFlags) => ReturnType<Action['run']>,
  ): Action['run'] =>
  async (shared, [name, ...args], time, flags) => {
    const { message, object } = await run(shared.admin.workflow(name!, time), args, flags);
    return { message, object: { name, ...object } };
  };

const stopping = (how: 'cancel' | 'terminate', outcome: string): Action['run'] =>
  onWorkflow(async (workflow, [id]) => {
    const isChanged = await workflow[how](id!);
    const { state } = await findRun(workflow, id!);
    if (!isChanged) throw new Error(`run ${id} has already finished: it is ${state}`);
    return { message: `run ${id} of workflow ${workflow.name}: ${outcome}`, object: { id, state } };
  });

const request: Action = {
  name: 'request',
  arguments: ['<name>', '<id>', '<request>', '<json>'],
  description: 'send a value to a run, and print its reply, which may take a minute',
  isLong: true,
  flags: ['unencoded', 'dedupeKey', 'whenUsed'],
  run: onWorkflow(async (workflow, [id, name, json], flags) => {
    const value = await jsonOf(json!);
    const reply = await workflow.request(id!, name!, value, { dedupeKey: flags.dedupeKey, whenUsed: flags.whenUsed });
    return { message: withoutControls(toJsonText(reply) ?? 'undefined'), object: { id, request: name, reply } };
  }),
};

function lineOf({ position, step, attempt, value, isReset }: WorkflowChunk): string {
  const text = isReset ? 'withdrawn' : (toJsonText(value) ?? 'undefined');
  return [position, step, `attempt ${attempt}`, text].map(withoutControls).join('  ');
}

const output: Action = {
  name: 'output',
  arguments: ['<name>', '<id>'],
  description: "print what a run's steps have emitted, and with --follow what they emit until it ends",
  isLong: true,
  flags: ['follow', 'after'],
  async run(shared, [name, id], time, { follow = false, after, json }) {
    const interrupted = new AbortController();
    process.once('SIGINT', () => interrupted.abort());
    const chunks = shared.admin.workflow(name!, time).output(id!, { after, follow, signal: interrupted.signal });
    for await (const chunk of chunks)
      if (!writeOutput(`${json ? toJsonText(chunk) : lineOf(chunk)}\n`)) await once(process.stdout, 'drain');
    return { message: '', object: {}, objects: [] };
  },
};

const cancelAll = onWorkflow(async (workflow, _, flags) => {
  if (!hasFilter(flags)) throw new SettingsError('cancel --all needs a filter, such as --state, --tag or --until 0s');
  const count = await workflow.cancelAll(filterOf(flags));
  if (count === 0) throw new Error(`workflow ${workflow.name} has no unfinished run that matches`);
  return {
    message: `workflow ${workflow.name}: cancellation requested for ${pluralize(count, 'run')}`,
    object: { count },
  };
});

const deletion: Action = {
  name: 'delete',
  arguments: ['<name>', '<id>'],
  description: 'erase a finished run with its children',
  isLong: true,
  run: onWorkflow(async (workflow, [id]) => {
    if (!(await workflow.delete(id!))) throw new Error(`workflow ${workflow.name} has no run ${id}`);
    return { message: `run ${id} of workflow ${workflow.name}: deleted`, object: { id } };
  }),
};

const actions: readonly Action[] = [
  list,
  {
    name: 'show',
    arguments: ['<name>', '<id>'],
    description: 'print one run with the timeline of its steps, waits and children',
    run: onWorkflow(async (workflow, [id]) => {
      const run = await findRun(workflow, id!);
      return { message: describe(run), object: run };
    }),
  },
  output,
  {
    name: 'start',
    arguments: ['<name>', '<id>', '<json>'],
    description: 'start a run with this input, unless one with this id exists',
    flags: ['key', 'tag', 'whenUsed', 'unencoded'],
    async run(shared, [name, id, json], time, { key, tag: tags, whenUsed }) {
      const isNew = await shared.admin.workflow(name!, time).start(id!, await jsonOf(json!), { key, tags, whenUsed });
      return {
        message: `run ${id} of workflow ${name}: ${isNew ? 'started' : 'exists already'}`,
        object: { name, id, isNew },
      };
    },
  },
  {
    name: 'signal',
    arguments: ['<name>', '<id>', '<signal>', '<json>'],
    description: 'send a value to a run',
    flags: ['unencoded', 'dedupeKey', 'whenUsed', 'startWith'],
    run: onWorkflow(async (workflow, [id, signal, json], flags) => {
      await workflow.signal(id!, signal!, await jsonOf(json!), {
        dedupeKey: flags.dedupeKey,
        whenUsed: flags.whenUsed,
        startWith: flags.startWith === undefined ? undefined : await jsonOf(flags.startWith),
      });
      return { message: `run ${id} of workflow ${workflow.name}: sent ${signal}`, object: { id, signal } };
    }),
  },
  request,
  {
    name: 'cancel',
    arguments: ['<name>', '<id | --all>'],
    description: 'stop a run and its children, and run their compensations',
    isLong: true,
    flags: FILTER_FLAGS,
    run(shared, args, time, flags) {
      if (args.length === 1) return cancelAll(shared, args, time, flags);
      refuseFilter(flags);
      return stopping('cancel', 'cancellation requested')(shared, args, time, flags);
    },
  },
  {
    name: 'terminate',
    arguments: ['<name>', '<id>'],
    description: 'stop a run and its children without compensation',
    isLong: true,
    run: stopping('terminate', 'terminated'),
  },
  redrive,
  deletion,
];

export const workflows: Listing = {
  name: 'workflows',
  description:
    'list workflows and their runs, or start, find, show, signal, ask, cancel, terminate, redrive or delete runs',
  argument: ['name', 'list the runs of this workflow, without their inputs'],
  examples: [
    'quorate workflows --engine postgres://app@db.example/shop',
    'quorate workflows orders --state stuck',
    'quorate workflows list orders --tag tenant:acme --since 24h',
    'quorate workflows list orders --state failed --finished-since 1h --order-by finished',
    'quorate workflows show orders order-7',
    `quorate workflows start orders order-7 '{"total":20}'`,
    `quorate workflows signal orders order-7 payment '{"amount":20}'`,
    'quorate workflows output chats chat-7 --follow',
    'quorate workflows redrive orders order-7 --from-step charge --dry-run',
    'quorate workflows redrive orders --all',
    'quorate workflows redrive orders --all --state failed --error-group 5f1c0a7be2d94c36',
  ],
  options: () => [
    new Option('--state <state>', 'only the runs in this state').choices(STATES),
    ...filterOptions(),
    new Option('--order-by <time>', 'the time by which list sorts (default: started)').choices(['started', 'finished']),
    new Option('--reverse', 'make list begin with the earliest run'),
    new Option(
      '--limit <count>',
      `the most runs to list, or without list per state (default: ${LIMIT_DEFAULT})`,
    ).argParser(wholeNumber(1)),
    new Option('-f, --follow', 'make output wait for new chunks'),
    new Option('--after <position>', 'make output begin behind this chunk'),
    ...redriveOptions(),
    new Option('--start-with <json>', 'the input of a run that a signal starts if there is no unfinished one'),
    new Option('--dedupe-key <key>', 'a run receives only the first signal or request with this key'),
    whenUsedOption(),
    new Option('--unencoded', 'store the value in plain text, although the application uses a codec'),
  ],
  allFlag: 'cancel or redrive every run that matches the filters; redrive takes stuck runs, or --state failed',
  actions,
  ask: (shared, name, time, flags) =>
    name === undefined ? listWorkflows(shared, time) : listRuns(shared.admin.workflow(name, time), flags),
};
