/** The rows of workflows, sagas and synchronous transactions. */
import { type Coordinator, defineWorkflow, type Within, type WorkflowScope } from '@quorate/engines';
import { expect } from 'vitest';
import {
  type Check,
  carriedBy,
  each,
  inContract,
  LOCAL,
  type Row,
  type Rows,
  testedIn,
  wrapped,
} from './cells.fixture.ts';
import { handles, IN_TRANSACTION, SMALL_HEAP, triggers } from './queue-rows.fixture.ts';
import { ONCE, QUEUE, SAGAS, STREAM, WORKFLOW } from './scenes.fixture.ts';
import { promisesOnce, reads, stores, writes, writesAll } from './storage-checks.fixture.ts';

const INPUTS = carriedBy('workflow inputs, steps and results');
const NO_IGNORE = { canIgnore: false };
const FAILED_RUNS = 'A run that has failed holds no key.';

/** Nobody replies, so the request is stored and its wait ends. */
const unlessTimedOut = (error: { code: string; message: string }): void => {
  if (error.code !== 'timed-out' || !/reply|replied/.test(error.message)) throw error;
};

const STARTS_WITH = carriedBy('inputs of startWith');

/** The row of a method that stores values in two ways. */
function combined(first: Row, second: Row): Row {
  const both = (rule: 'namespaces' | 'outcomes' | 'values' | 'callbacks') =>
    [first[rule], second[rule]].flat() as Check[];
  return {
    ...first,
    namespaces: both('namespaces'),
    outcomes: both('outcomes'),
    values: both('values'),
    callbacks: both('callbacks'),
  };
}

const RUNS: Rows = {
  'Workflow.start': {
    ...stores(WORKFLOW, INPUTS, (workflow, input) => workflow.start('new', input)),
    identity: promisesOnce(WORKFLOW, (workflow, input, options) => workflow.start('new', input, options)),
    memory: SMALL_HEAP,
  },
  'AdminWorkflow.start': {
    ...stores(WORKFLOW, INPUTS, (_, input, { admin }, name) => admin.workflow(name).start('new', input)),
    arguments: { mayBeUndefined: { input: 'A run may have no input.' } },
    identity: promisesOnce(WORKFLOW, ({ name }, input, options, { admin }) =>
      admin.workflow(name).start('new', input, options),
    ),
    memory: SMALL_HEAP,
  },
  'WorkflowClient.on': triggers((shared, name, decide, options) =>
    shared.workflow(defineWorkflow(name)).on(shared.stream(name), decide, options),
  ),
  'WorkflowClient.start': {
    ...stores(WORKFLOW, INPUTS, (_, input, shared, name) => shared.workflow(defineWorkflow(name)).start('new', input)),
    identity: promisesOnce(WORKFLOW, ({ name }, input, options, shared) =>
      shared.workflow(defineWorkflow(name)).start('new', input, options),
    ),
    memory: SMALL_HEAP,
  },
  defineWorkflow: { ...LOCAL, arguments: { call: (options: object) => defineWorkflow('runs', options) } },
  'Workflow.work': handles('workflows', 'workflow inputs, steps and results', { order: FAILED_RUNS }),
  'Workflow.on': triggers((shared, name, decide, options) =>
    shared.workflow(name, async () => {}).on(shared.stream(name), decide, options),
  ),
  'Workflow.history': reads(WORKFLOW, (workflow) => workflow.history('done')),
  'Workflow.replay': reads(WORKFLOW, (workflow) => workflow.replay()),
  'WorkflowRuns.signal': {
    ...combined(
      stores(WORKFLOW, carriedBy('signals'), (workflow, value) => workflow.signal('open', 'note', value)),
      stores(WORKFLOW, STARTS_WITH, (workflow, startWith) => workflow.signal('done', 'note', true, { startWith })),
    ),
    identity: promisesOnce(WORKFLOW, (workflow, value, options) =>
      workflow.signal('open', 'note', value, { dedupeKey: 'k', ...options }),
    ),
    memory: SMALL_HEAP,
  },
  'WorkflowRuns.request': {
    ...stores(WORKFLOW, carriedBy('signals'), (workflow, value) =>
      workflow.request('open', 'note', value, { waitMaxMs: 50 }).catch(unlessTimedOut),
    ),
    identity: promisesOnce(WORKFLOW, (workflow, value, options) =>
      workflow.request('open', 'note', value, { dedupeKey: 'k', waitMaxMs: 50, ...options }).catch(unlessTimedOut),
    ),
    memory: SMALL_HEAP,
  },
  'WorkflowRuns.result': { ...reads(WORKFLOW, (workflow) => workflow.result('done')), values: INPUTS },
  'WorkflowRuns.get': reads(WORKFLOW, (workflow) => workflow.get('done')),
  'WorkflowRuns.output': {
    ...reads(WORKFLOW, (workflow) => Array.fromAsync(workflow.output('done'))),
    values: carriedBy('output and progress of runs'),
  },
  'WorkflowRuns.list': reads(WORKFLOW, (workflow) => workflow.list('completed')),
  'WorkflowRuns.find': reads(WORKFLOW, (workflow) => workflow.find({ tag: 'all', orderBy: 'finished' })),
  'WorkflowRuns.counts': reads(WORKFLOW, (workflow) => workflow.counts({ tag: 'all' })),
  'WorkflowRuns.stats': reads(WORKFLOW, (workflow) => workflow.stats()),
  'WorkflowRuns.cancel': writes(WORKFLOW, (workflow) => workflow.cancel('open')),
  'WorkflowRuns.cancelAll': writesAll(WORKFLOW, (workflow) => workflow.cancelAll({ tag: 'all' })),
  'WorkflowRuns.terminate': writes(WORKFLOW, (workflow) => workflow.terminate('open')),
  'WorkflowRuns.redrive': writes(WORKFLOW, (workflow) => workflow.redrive('stuck')),
  'WorkflowRuns.redrivePlan': { ...reads(WORKFLOW, (workflow) => workflow.redrivePlan('stuck')), arguments: {} },
  'WorkflowRuns.redriveAll': writesAll(WORKFLOW, (workflow) => workflow.redriveAll()),
  'WorkflowRuns.delete': writes(WORKFLOW, (workflow) => workflow.delete('done')),
};

/** An invalid call makes the run stuck. An exception would run its compensations. */
function makesRunStuck(call: (wf: WorkflowScope, options: never, shared: Coordinator) => unknown): Row {
  const check: Check = {
    capability: 'workflows',
    async run(trial) {
      const { shared } = trial.instance();
      const workflow = shared.workflow(
        trial.name,
        async (wf) => void (await call(wf, { noSuchOption: 1 } as never, shared)),
      );
      await workflow.start('run');
      await workflow.signal('run', 'question');
      workflow.work({ pollMs: 20 });
      await expect(workflow.result('run')).rejects.toMatchObject({
        reason: 'run-stuck',
        message: expect.stringContaining('noSuchOption'),
      });
    },
  };
  return {
    ...LOCAL,
    arguments: { instead: check },
    outcomes: 'The function never sees an error of the backend, because the worker retries.',
  };
}

/** Calls a method with one argument more than its type has. */
const withSurplus = (method: (...parameters: never[]) => unknown, ...given: unknown[]): unknown =>
  Reflect.apply(method, undefined, given);

const SCOPE: Rows = {
  'WorkflowScope.step': {
    ...makesRunStuck((wf, options) => wf.step('a', () => {}, options)),
    values: INPUTS,
    callbacks: [...wrapped('workflows'), inContract('workflows', 'context')],
  },
  'WorkflowScope.transaction': {
    ...makesRunStuck((wf, options) => wf.transaction('a', () => {}, options)),
    values: INPUTS,
  },
  'WorkflowScope.child': {
    ...makesRunStuck((wf, options, shared) =>
      wf.child(
        'a',
        shared.workflow('child', async () => {}),
        undefined,
        options,
      ),
    ),
    values: INPUTS,
  },
  'WorkflowScope.sleep': makesRunStuck((wf, options) => wf.sleep('a', 1, options)),
  'WorkflowScope.sleepUntil': makesRunStuck((wf, options) => wf.sleepUntil('a', 1, options)),
  'WorkflowScope.receive': {
    ...makesRunStuck((wf, options) => wf.receive('question', options)),
    values: carriedBy('signals'),
  },
  'WorkflowScope.waitFor': {
    ...makesRunStuck((wf, options, shared) => wf.waitFor('a', shared.stream('events'), options)),
    values: carriedBy('events'),
    order: testedIn(
      'packages/engines/src/conformance/workflows/event-waits.ts',
      'a run gets each event of its key once',
    ),
  },
  'WorkflowScope.request': {
    ...makesRunStuck((wf, options) => wf.request('question', options)),
    values: carriedBy('signals'),
  },
  'WorkflowScope.progress': {
    ...makesRunStuck((wf, options) => withSurplus(wf.progress, 1, options)),
    values: carriedBy('output and progress of runs'),
  },
  'WorkflowScope.restart': { ...makesRunStuck((wf, options) => withSurplus(wf.restart, 1, options)), values: INPUTS },
  'WorkflowScope.now': makesRunStuck((wf, options) => withSurplus(wf.now, options)),
  'WorkflowScope.random': makesRunStuck((wf, options) => withSurplus(wf.random, options)),
  'WorkflowScope.patched': makesRunStuck((wf, options) => withSurplus(wf.patched, 'a', options)),
  'WorkflowScope.race': makesRunStuck((wf, options) => withSurplus(wf.race, [wf.sleep('a', 1)], options)),
  'WorkflowRequest.reply': {
    ...makesRunStuck(async (wf, options) => withSurplus((await wf.request('question')).reply, 1, options)),
    values: carriedBy('signals'),
  },
  'WorkflowRequest.reject': makesRunStuck(async (wf, options) =>
    withSurplus((await wf.request('question')).reject, 1, options),
  ),
};

const SAGA_ROWS: Rows = {
  'Sagas.run': {
    ...writes(SAGAS, (sagas) => sagas.run('new', 1)),
    identity: promisesOnce(SAGAS, (sagas, input, options) => sagas.run('new', input, options)),
    values: carriedBy('sagas'),
    callbacks: [...wrapped('sagas'), inContract('sagas', 'context')],
  },
  'Sagas.recover': { ...LOCAL, callbacks: inContract('sagas', 'context'), outcomes: inContract('sagas', 'outcomes') },
  'Sagas.stuck': reads(SAGAS, (sagas) => sagas.stuck()),
  'Sagas.retry': {
    ...writes(SAGAS, (sagas) => sagas.retry('stuck', { kind: 'applied', result: undefined })),
    arguments: { mayBeUndefined: { verdict: 'Without a verdict the step runs again, which is the safe choice.' } },
  },
  'StepTools.once': {
    ...LOCAL,
    identity: 'Its key belongs to one attempt of a step.',
    values: carriedBy('results of once()'),
    outcomes: inContract('sagas', 'outcomes'),
  },
  'Admin.retrySaga': writes(SAGAS, (_, { admin }, name) => admin.retrySaga(name, 'stuck')),
  'Admin.inspectSaga': reads(SAGAS, (_, { admin }, name) => admin.inspectSaga(name, 'stuck')),
  'Coordinator.openSagas': reads(SAGAS, (_, shared, name) => shared.openSagas(name)),
};

const SYNCHRONOUS: Row = { ...LOCAL, outcomes: IN_TRANSACTION };
const inTransaction = (shared: Coordinator, use: (within: Within) => unknown): Promise<unknown> =>
  shared.transaction((tx) => use(shared.within(tx)));
const isSynchronous = true;

const WITHIN: Rows = {
  'Within.add': {
    ...SYNCHRONOUS,
    identity: promisesOnce(
      QUEUE,
      (queue, data, options, shared) =>
        inTransaction(shared, (within) => within.add(queue, data, { id: 'order', ...options })),
      { isSynchronous },
    ),
    values: carriedBy('job payloads'),
  },
  'Within.addMany': {
    ...SYNCHRONOUS,
    identity: promisesOnce(
      QUEUE,
      (queue, data, options, shared) =>
        inTransaction(shared, (within) => within.addMany(queue, [{ id: 'order', data, ...options }])),
      { isSynchronous },
    ),
    values: carriedBy('job payloads'),
  },
  'Within.append': {
    ...SYNCHRONOUS,
    identity: promisesOnce(
      STREAM,
      (stream, body, options, shared) =>
        inTransaction(shared, (within) => within.append(stream, [{ id: 'order', key: 'a', body }], options)),
      { isSynchronous },
    ),
    values: carriedBy('events'),
  },
  'Within.start': {
    ...SYNCHRONOUS,
    identity: promisesOnce(
      WORKFLOW,
      (workflow, input, options, shared) =>
        inTransaction(shared, (within) => within.start(workflow, 'new', input, options)),
      { isSynchronous },
    ),
    values: INPUTS,
  },
  'Within.once': {
    ...SYNCHRONOUS,
    identity: promisesOnce(
      ONCE,
      (name, body, _, shared) => inTransaction(shared, (within) => within.once(`${name}/new`, () => 1, { body })),
      { ...NO_IGNORE, isSynchronous },
    ),
    values: carriedBy('results of once()'),
  },
  'Within.signal': {
    ...SYNCHRONOUS,
    identity: 'A worker compares the signal after the commit, when the caller has gone.',
    values: carriedBy('signals'),
  },
  'Within.send': {
    ...SYNCHRONOUS,
    arguments: {
      call: (options: object, tools) =>
        tools.within((within, outbox) => within.send(outbox, { key: 'k', body: 1, ...options })),
    },
    values: carriedBy('outbox messages'),
  },
  'Within.complete': {
    ...SYNCHRONOUS,
    arguments: { mayBeUndefined: { result: 'A job may have no result.' } },
    values: carriedBy('job results'),
  },
  ...each('Within', 'schedules guard', LOCAL),
  ...each('SchedulesWithin', 'pause resume delete', SYNCHRONOUS),
  'SchedulesWithin.put': { ...SYNCHRONOUS, values: carriedBy('inputs of schedules') },
};

export const WORKFLOW_ROWS: Rows = { ...RUNS, ...SCOPE, ...SAGA_ROWS, ...WITHIN };
