/** Cases for what `cancel()`, `terminate()` and a lost race reach. */
import type { WorkflowScope } from '../../features/workflow/definition/scope.ts';
import { expectEqual } from '../expect.ts';
import { HOUR_MS } from '../queues/queue-worker.ts';
import type { EngineCase } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

const descendantsCase = (stop: 'cancel' | 'terminate', end: string): EngineCase =>
  workflowCase(`${stop}() reaches a grandchild that is being started`, async ({ client, queue, until }) => {
    const { promise: called, resolve: onCall } = Promise.withResolvers<void>();
    const nest = (wf: WorkflowScope<unknown>, depth: number): Promise<unknown> => {
      if (depth === 1) onCall();
      return depth === 2 ? wf.receive('never') : wf.child('child', nested, depth + 1);
    };
    const nested = client.shared.workflow(queue.name, nest);
    const worker = nested.work(QUICK);
    await nested.start('1', 0);
    await called;
    await nested[stop]('1');
    const child = `${queue.name}/1/child`;
    const stateOf = async (id: string): Promise<string | undefined> => (await nested.get(id))?.state;
    for (const id of ['1', child]) await until(`run ${id} to be ${end}`, async () => (await stateOf(id)) === end);
    await worker.stopWhenEmpty();
    expectEqual((await stateOf(`${queue.name}/${child}/child`)) ?? end, end, 'the grandchild, if it exists');
  });

export const workflowStoppingCases: readonly EngineCase[] = [
  descendantsCase('cancel', 'cancelled'),
  descendantsCase('terminate', 'terminated'),

  workflowCase('cancel() ends a run that waits for its key at once', async ({ client, queue }) => {
    const accounts = client.shared.workflow(queue.name, (wf) => wf.receive('go'));
    for (const id of ['a', 'b']) await accounts.start(id, undefined, { key: 'k' });
    await accounts.work(QUICK).stopWhenEmpty();
    await accounts.cancel('b');
    const states = await Promise.all(['a', 'b'].map(async (id) => (await accounts.get(id))?.state));
    expectEqual(states, ['waiting', 'cancelled'], 'the states');
  }),

  workflowCase('wf.race() cancels its losers, and the timeline promises them no retry', async (world) => {
    const { client, queue, until } = world;
    const quotes = client.shared.workflow(queue.name, async (wf) => {
      const ask = wf.step('ask', () => Promise.reject(new Error('down')), { retryDelayMs: () => HOUR_MS });
      await wf.race([ask, wf.receive('quote')]);
      await wf.receive('never');
    });
    const ask = async () => (await quotes.get('1'))!.steps.find(({ name }) => name === 'ask');
    quotes.work(QUICK);
    await quotes.start('1');
    await until('the retry to be planned', async () => (await ask())?.dueAt !== undefined);
    await quotes.signal('1', 'quote');
    await until('the step to be cancelled', async () => (await ask())?.state === 'abandoned');
    expectEqual((await ask())?.dueAt, undefined, 'the time of its retry');
  }),
];
