/** Cases for what a workflow function sees: order, cancellation, races, defects, attempts and steps. */

import type { WorkflowRuns } from '../../features/workflow/api/runs.ts';
import type { WorkflowRunState } from '../../features/workflow/definition/run-state.ts';
import type { WorkflowAttempt, WorkflowScope } from '../../features/workflow/definition/scope.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { expectEqual, expectThat } from '../expect.ts';
import type { QueueWorld } from '../queues/queue-case.ts';
import { HOUR_MS } from '../queues/queue-worker.ts';
import { type EngineCase, withClients } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };
const CLEANUP = { cleanup: true };

type Runs = Pick<WorkflowRuns, 'get'>;

const reach = ({ until }: QueueWorld, runs: Runs, id: string, state: WorkflowRunState): Promise<void> =>
  until(`run ${id} to be ${state}`, async () => (await runs.get(id))?.state === state);

const timelineOf = async (runs: Runs, id: string): Promise<string[]> =>
  (await runs.get(id))!.steps.map(({ name, state }) => `${name}: ${state}`).toSorted();

const untilAborted = ({ signal }: WorkflowAttempt): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

const orderCases: readonly EngineCase[] = [
  workflowCase('signals and timers keep their order while no worker runs', async (world) => {
    const { client, queue, subject } = world;
    const ordered = client.shared.workflow(queue.name, async (wf) => {
      const seen: string[] = [];
      const timer = wf.sleep('timer', subject.ttlMs).then(() => seen.push('timer'));
      await Promise.all([timer, ...['late', 'early'].map((name) => wf.receive(name).then(() => seen.push(name)))]);
      return seen;
    });
    await ordered.start('1');
    await ordered.work(QUICK).stopWhenEmpty();
    await ordered.signal('1', 'early');
    await sleep(subject.env, 1.2 * subject.ttlMs);
    await ordered.signal('1', 'late');
    const { steps, signals } = (await ordered.get('1'))!;
    // A slow machine may have sent the first signal after the deadline.
    const isEarly = signals[0]!.sentAt <= steps[0]!.dueAt!;
    ordered.work(QUICK);
    expectEqual(
      await ordered.result('1'),
      [...(isEarly ? ['early', 'timer'] : ['timer', 'early']), 'late'],
      'the order',
    );
  }),

  workflowCase('a signal from another process comes before a step that ends later', async (world) => {
    const { client, queue, subject } = world;
    await withClients(subject, 1, async (sender) => {
      const send = async (): Promise<string> => {
        await sender.shared.admin.workflow(queue.name).signal('1', 'stop', 'signal');
        await sleep(subject.env, 50);
        return 'step';
      };
      const racing = client.shared.workflow(queue.name, (wf) => wf.race([wf.step('send', send), wf.receive('stop')]));
      await racing.start('1');
      racing.work({ pollMs: HOUR_MS });
      expectEqual(await racing.result('1'), 'signal', 'the winner');
    });
  }),
];

const cancellationCases: readonly EngineCase[] = [
  workflowCase('a cancellation stays in force, and a cleanup waits for the running step', async (world) => {
    const { client, queue, subject } = world;
    const log: string[] = [];
    const mailing = client.shared.workflow(queue.name, async (wf) => {
      const send = async (attempt: WorkflowAttempt): Promise<void> => {
        await Promise.all([untilAborted(attempt).catch(() => {}), mailing.cancel('1')]);
        await sleep(subject.env, 50);
        log.push('sent');
      };
      try {
        for (let count = 0; count < 20; count++) await wf.step('send', send).catch(() => {});
        await wf.sleep('pause', 1);
      } finally {
        await wf.sleep('settle', 1, CLEANUP);
        await wf.step('close', () => log.push('closed'), CLEANUP);
      }
    });
    mailing.work(QUICK);
    await mailing.start('1');
    await reach(world, mailing, '1', 'cancelled');
    expectEqual(log, ['sent', 'closed'], 'the effects');
  }),

  workflowCase('a cancelled child ends before its call rejects', async (world) => {
    const { client, queue, until } = world;
    const log: string[] = [];
    const child = client.shared.workflow(`child ${queue.name}`, async (wf) => {
      await wf.step('begin', () => log.push('begun'), { compensate: () => log.push('undone') });
      await wf.receive('never');
    });
    const parent = client.shared.workflow(queue.name, (wf) =>
      wf.child('child', child, undefined).finally(() => wf.step('report', () => log.push('reported'), CLEANUP)),
    );
    for (const each of [parent, child]) each.work(QUICK);
    await parent.start('1');
    await until('the child to begin', () => log.length > 0);
    await parent.cancel('1');
    await reach(world, parent, '1', 'cancelled');
    expectEqual(log, ['begun', 'undone', 'reported'], 'the effects');
  }),
];

const raceCases: readonly EngineCase[] = [
  workflowCase('a receive that has lost a race takes no signal', async ({ client, queue }) => {
    const reviews = client.shared.workflow(queue.name, async (wf) => {
      const first = await Promise.race([wf.receive('approval'), wf.receive('comment')]);
      const second = await wf.race([wf.receive('approval'), wf.receive('comment')]);
      await wf.step('notify', () => reviews.signal('1', 'approval', 'approved'));
      return [first, second, await wf.receive('approval')];
    });
    await reviews.start('1');
    for (const comment of ['a', 'b']) await reviews.signal('1', 'comment', comment);
    reviews.work(QUICK);
    expectEqual(await reviews.result('1'), ['a', 'b', 'approved'], 'the signals');
  }),

  workflowCase('a function that returns cancels its remaining calls', async ({ client, queue }) => {
    const quotes = client.shared.workflow(queue.name, (wf) =>
      Promise.race([wf.step('ask', untilAborted), wf.receive('quote'), wf.sleep('patience', 20).then(() => 'list')]),
    );
    quotes.work(QUICK);
    await quotes.start('1');
    expectEqual(await quotes.result('1'), 'list', 'the result');
    expectEqual(
      await timelineOf(quotes, '1'),
      ['ask: abandoned', 'patience: done', 'quote: abandoned'],
      'the timeline',
    );
  }),
];

const defectCases: readonly EngineCase[] = [
  workflowCase('a TypeError of the function undoes nothing until the run is cancelled', async (world) => {
    const { client, queue } = world;
    let undone = 0;
    const orders = client.shared.workflow(queue.name, async (wf) => {
      // Its rejection is left unhandled.
      void (async () => void (await wf.receive('upgrade')))();
      const order = await wf.step('read', () => ({}) as { price: { total: number } }, { compensate: () => undone++ });
      return order.price.total;
    });
    orders.work(QUICK);
    await orders.start('1');
    await reach(world, orders, '1', 'stuck');
    expectEqual(undone, 0, 'the compensations of a stuck run');
    await orders.cancel('1');
    await reach(world, orders, '1', 'cancelled');
    expectEqual(undone, 1, 'the compensations of a cancelled run');
  }),

  workflowCase('a timer of its own beside a wait makes a run stuck', async (world) => {
    const { client, queue, subject } = world;
    const reviews = client.shared.workflow(queue.name, async (wf) => {
      await Promise.race([wf.receive('verdict'), sleep(subject.env, 200)]);
      await wf.step('notify', () => {});
    });
    reviews.work(QUICK);
    await reviews.start('1');
    await reach(world, reviews, '1', 'stuck');
  }),

  workflowCase('replay() compares how a run has ended', async ({ client, queue }) => {
    let end = (total: number): unknown => total;
    const orders = client.shared.workflow(queue.name, async (wf) => end(await wf.step('quote', () => 20)));
    orders.work(QUICK);
    await orders.start('1');
    await orders.result('1');
    const mismatches = [];
    for (end of [end, (total: number) => total + 1, () => Promise.reject(new Error('no price'))])
      mismatches.push((await orders.replay(['1'])).mismatches.length);
    expectEqual(mismatches, [0, 1, 1], 'the mismatches of the same code, another result and an error');
  }),

  workflowCase('a wait for the key of a grandparent is refused', async (world) => {
    const { client, queue } = world;
    const nest = (wf: WorkflowScope<unknown>, depth: number): Promise<unknown> =>
      wf.child('child', nested, depth + 1, depth === 1 ? { key: 'account' } : {});
    const nested = client.shared.workflow(queue.name, nest);
    nested.work(QUICK);
    await nested.start('1', 0, { key: 'account' });
    await reach(world, nested, `${queue.name}/1/child`, 'stuck');
  }),
];

const stepCases: readonly EngineCase[] = [
  workflowCase('an outage, a full backend, a conflict and retryAfterMs use no attempt', async ({ client, queue }) => {
    const errors = [
      new EngineError('unavailable', 'unreachable'),
      new EngineError('refused', 'full', { reason: 'no-space' }),
      new EngineError('unavailable', 'conflict', { reason: 'serialization-failure' }),
      Object.assign(new Error('too many requests'), { retryAfterMs: 20 }),
    ];
    const work = ({ attempt }: WorkflowAttempt): unknown =>
      errors.length > 0 ? Promise.reject(errors.pop()) : attempt;
    const patient = client.shared.workflow(queue.name, (wf) =>
      wf.step('call', work, { attemptsMax: 1, retryDelayMs: () => 1 }),
    );
    patient.work(QUICK);
    await patient.start('1');
    expectEqual(await patient.result('1'), 1, 'the attempt that succeeded');
  }),

  workflowCase('a slow step takes one entry, and a later run with the same id gets other keys', async (world) => {
    const { client, queue, subject } = world;
    const work = ({ key }: WorkflowAttempt): Promise<string> => sleep(subject.env, 150).then(() => key);
    const renewals = client.shared.workflow(queue.name, (wf) => wf.step('łóżko', work), { entriesMax: 1 });
    renewals.work(QUICK);
    const keys = new Set<string>();
    for (let round = 0; round < 2; round++) {
      await renewals.start('ann');
      keys.add(await renewals.result('ann'));
      expectEqual((await renewals.history('ann')).journal.length, 1, 'the entries');
      await client.shared.queue(`workflow/${queue.name}`).purge('completed');
    }
    expectThat(keys.size === 2 && [...keys].every((key) => /^[\da-f]{32}$/.test(key)), `the keys are ${[...keys]}`);
  }),

  workflowCase('a step runs in the async context of its call', async ({ client, queue }) => {
    const hooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
    if (hooks === undefined) return;
    const tenant = new hooks.AsyncLocalStorage<string>();
    const reports = client.shared.workflow(queue.name, (wf) =>
      Promise.all(['a', 'b'].map((name) => tenant.run(name, () => wf.step(name, () => tenant.getStore())))),
    );
    try {
      reports.work(QUICK);
      await reports.start('1');
      expectEqual(await reports.result('1'), ['a', 'b'], 'the contexts');
    } finally {
      tenant.disable();
    }
  }),

  workflowCase('a waiting run frees its slot, and wakes without a replay', async (world) => {
    const { client, queue, until } = world;
    let starts = 0;
    const chats = client.shared.workflow(queue.name, async (wf) => {
      starts++;
      return [await wf.receive('message'), await wf.receive('message')];
    });
    chats.work({ ...QUICK, concurrentMax: 1 });
    for (const id of ['1', '2']) await chats.start(id);
    for (const message of ['a', 'b']) {
      await until('both runs to wait', async () => (await chats.list('waiting')).runs.length === 2);
      await chats.signal('1', 'message', message);
    }
    expectEqual([await chats.result('1'), starts], [['a', 'b'], 2], 'the result, and the starts of the function');
  }),
];

export const workflowRuleCases: readonly EngineCase[] = [
  ...orderCases,
  ...cancellationCases,
  ...raceCases,
  ...defectCases,
  ...stepCases,
];
