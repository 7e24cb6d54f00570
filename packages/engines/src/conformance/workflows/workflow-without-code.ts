/** Cases for runs that are started without the workflow's code. */
import { expectCode, expectEqual } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

export const workflowWithoutCodeCases: readonly EngineCase[] = [
  workflowCase('a run that is started without code keeps its key and its signals', async ({ client, queue }) => {
    const { shared } = client;
    const admin = shared.admin.workflow(queue.name);
    const starts = [];
    for (const id of ['a', 'b', 'a']) starts.push(await admin.start(id, { id, at: new Date(7) }, { key: 'k' }));
    expectEqual(starts, [true, true, false], 'the results of start()');
    await expectCode(() => admin.start('a', 'other'), 'mismatch', 'a start with another input');
    for (const id of ['b', 'a']) await admin.signal(id, 'go', id);
    const order: unknown[] = [];
    const run = shared.workflow(
      queue.name,
      async (wf, input: { at: Date }) => {
        const signal = await wf.receive('go');
        await wf.step('note', () => void order.push(signal));
        return input.at.getTime();
      },
      { version: 3 },
    );
    expectEqual((await run.replay()).mismatches, [], 'the mismatches of runs without a version');
    run.work(QUICK);
    expectEqual([await admin.result('b'), order], [7, ['a', 'b']], 'the result and the order');
    expectEqual((await admin.get('a'))?.version, 3, 'the version');
  }),

  workflowCase('an old worker passes a run without code to the newest version', ({ subject, client, queue, until }) =>
    withClients(subject, 1, async ({ shared: newer }) => {
      const { shared } = client;
      newer.workflow(queue.name, async () => 'new', { version: 2 }).work(QUICK);
      await until('the new worker', async () => (await shared.queue(`workflow/${queue.name}`).workers()).length > 0);
      shared.workflow(queue.name, async () => 'old').work(QUICK);
      const admin = shared.admin.workflow(queue.name);
      const ids = ['1', '2', '3', '4'];
      for (const id of ids) await admin.start(id);
      expectEqual(await Promise.all(ids.map((id) => admin.result(id))), Array(4).fill('new'), 'the results');
      await newer.close({ timeoutMs: 0 });
    }),
  ),
];
