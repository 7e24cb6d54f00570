/** Cases for requests, time, schemas, restarts and redrives of workflows. */
import type { QueueSchema } from '../../features/queue-jobs/schema.ts';
import { expectCode, expectEqual } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

const numeric: QueueSchema<string, number> = {
  '~standard': {
    version: 1,
    validate: (value) => (typeof value === 'string' ? { value: Number(value) } : { issues: [{ message: 'no text' }] }),
  },
};

export const workflowContinuationCases: readonly EngineCase[] = [
  workflowCase('requests get their replies across restarts, once for each key', ({ client, queue, subject }) =>
    withClients(subject, 1, async (other) => {
      const keys = new Set<string>();
      const sums = client.shared.workflow(
        queue.name,
        async (wf, total: number) => {
          const request = await wf.request('add');
          if (request.value === 0) return total;
          await wf.step('note', ({ key }) => void keys.add(key));
          await request.reply(total + request.value);
          return wf.restart(total + request.value);
        },
        { signals: { add: numeric }, entriesMax: 16 },
      );
      const starts = await Promise.all([sums.start('s', 0), sums.start('s', 0)]);
      expectEqual(starts.sort(), [false, true], 'the results of two starts');
      const caller = other.shared.admin.workflow(queue.name);
      for (const value of ['1', '2', '3']) await caller.signal('s', 'add', value, { dedupeKey: value });
      sums.work(QUICK);
      const ask = (value: string): Promise<unknown> => caller.request('s', 'add', value, { dedupeKey: value });
      expectEqual(await ask('4'), 10, 'the reply after three signals');
      await caller.signal('s', 'add', '1', { dedupeKey: '1' });
      const replies = [];
      for (const value of ['5', '4', '6', '7', '8']) replies.push(await ask(value));
      expectEqual(replies, [15, 10, 21, 28, 36], 'the later replies');
      await expectCode(() => caller.request('s', 'add', 9), 'refused', 'a request that the schema rejects');
      await expectCode(() => ask('0'), 'refused', 'a request that ends the run');
      expectEqual([await sums.result('s'), keys.size, (await sums.get('s'))!.restarts], [36, 8, 8], 'the end');
    }),
  ),

  workflowCase('a request and its reply may be as large as a signal', async ({ client, queue }) => {
    const echoes = client.shared.workflow(queue.name, async (wf, isFirst: boolean) => {
      if (isFirst) return wf.restart(false);
      const request = await wf.request('echo');
      return request.reply(request.value);
    });
    const large = 'x'.repeat(2 ** 19 - 2);
    await echoes.start('e', true);
    const reply = echoes.request('e', 'echo', large);
    echoes.work(QUICK);
    expectEqual((await reply) === large, true, 'whether the reply is whole');
  }),

  workflowCase(
    'a deadline cancels a run, whose clock and random numbers survive a replay',
    async ({ client, queue }) => {
      const views = new Set<string>();
      const timed = client.shared.workflow(queue.name, async (wf) => {
        views.add(`${wf.id} ${wf.now()} ${wf.random()}`);
        await wf.sleepUntil('soon', wf.now() + 20);
        await wf.receive('never');
      });
      await timed.start('t', undefined, { deadlineMs: 300 });
      timed.work(QUICK);
      await expectCode(() => timed.result('t'), 'refused', 'the result');
      expectEqual((await timed.replay(['t'])).mismatches, [], 'the mismatches');
      expectEqual([(await timed.get('t'))!.state, views.size], ['cancelled', 1], 'the state and the views');
    },
  ),

  ...(['compensate', 'stuck'] as const).map((whenFailed) =>
    workflowCase(`a run continues at its failed call, with whenFailed ${whenFailed}`, async ({ client, queue }) => {
      const keys = { reserve: [] as string[], record: [] as string[], charge: [] as string[] };
      const { transactions, syncTransactions } = client.shared.backend;
      const orders = client.shared.workflow(
        queue.name,
        async (wf) => {
          await wf.step('reserve', ({ key }) => keys.reserve.push(key), { compensate: () => {} });
          if (transactions ?? syncTransactions) await wf.transaction('record', (_, { key }) => keys.record.push(key));
          else await wf.step('record', ({ key }) => keys.record.push(key));
          await wf.step('charge', ({ key }) => {
            if (keys.charge.push(key) === 1) throw new Error('timed out');
          });
          return wf.receive('paid');
        },
        { whenFailed, attemptsMax: 1 },
      );
      const counts = (): unknown => Object.values(keys).map((each) => [each.length, new Set(each).size]);
      const reserves = whenFailed === 'stuck' ? [1, 1] : [2, 2];
      orders.work(QUICK);
      await orders.start('o', undefined, { key: 'k' });
      await expectCode(() => orders.result('o'), 'refused', 'the first result');
      if (whenFailed === 'compensate') await expectCode(() => orders.redrive('o'), 'refused', 'an undecided redrive');
      const plan = await client.shared.admin.workflow(queue.name).redrivePlan('o', { afterUndone: 'keep' });
      const actions = [whenFailed === 'stuck' ? 'keep' : 'repeat', 'keep', 'retry'];
      expectEqual(
        plan?.calls.map(({ action }) => action),
        actions,
        'the plan',
      );
      expectEqual(await orders.redrive('o', { afterUndone: 'keep' }), true, 'the redrive');
      await orders.signal('o', 'paid', 5);
      expectEqual([await orders.result('o'), counts()], [5, [reserves, [1, 1], [2, 1]]], 'the executions and keys');
      await orders.redrive('o', { fromStep: 'charge' });
      expectEqual([await orders.result('o'), counts()], [5, [reserves, [1, 1], [3, 2]]], 'those after a rewind');
    }),
  ),
];
