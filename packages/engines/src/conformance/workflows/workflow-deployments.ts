/** Cases for workflows whose workers have different code. */
import { newJob } from '../../features/queue-jobs/new-jobs.ts';
import type { WorkflowScope } from '../../features/workflow/definition/scope.ts';
import { jobIdOf, queueOf } from '../../features/workflow/storage/format/run.ts';
import { sleep } from '../../runtime/async/time.ts';
import { expectEqual } from '../expect.ts';
import { type EngineCase, withClients } from '../subject.ts';
import { workflowCase } from './workflow-case.ts';

const QUICK = { pollMs: 50 };

export const workflowDeploymentCases: readonly EngineCase[] = [
  workflowCase(
    'a worker leaves the runs of other versions to the workers that have them',
    ({ client, queue, subject }) =>
      withClients(subject, 1, async (other) => {
        const store = client.shared.backend.queues!;
        const jobs = queueOf(queue.name);
        const old = client.shared.workflow(queue.name, async () => 'old');
        const next = other.shared.workflow(queue.name, async () => 'new', { version: 2 });
        await next.start('new', undefined);
        // This is how runs were stored before their jobs had a version.
        const earlier = newJob(subject.env, JSON.stringify({ format: 1, id: 'earlier', version: 2 }), {});
        await store.add(jobs, [{ ...earlier, id: jobIdOf(queue.name, 'earlier'), isNamed: true }]);
        await old.start('old', undefined);
        await old.work(QUICK).stopWhenEmpty();
        const states = await Promise.all(['new', 'earlier', 'old'].map(async (id) => (await old.get(id))?.state));
        expectEqual(states, ['queued', 'queued', 'completed'], 'the states beside an old worker');
        const [untouched] = await store.get(jobs, [jobIdOf(queue.name, 'new')]);
        expectEqual(untouched!.startedAtMs, undefined, 'when the old worker has claimed the new run');
        await next.work(QUICK).stopWhenEmpty();
        expectEqual([await next.result('new'), await next.result('earlier')], ['new', 'new'], 'the results');
      }),
  ),

  workflowCase('a run whose version no worker has says so', ({ client, queue, subject, until }) =>
    withClients(subject, 1, async (other) => {
      client.shared.workflow(queue.name, async () => {}).work();
      const next = other.shared.workflow(queue.name, async () => {}, { version: 2 });
      await next.start('1');
      // A younger run may only be waiting for a worker that is not listed yet.
      await sleep(subject.env, 2000);
      await until('the error', async () => (await next.get('1'))?.error?.includes('no worker has version 2') === true);
    }),
  ),

  workflowCase('a queued run of the first format keeps its keys', async ({ client, queue, subject }) => {
    const job = newJob(subject.env, JSON.stringify({ format: 1, id: '7', version: 1 }), {});
    await client.shared.backend.queues!.add(queueOf(queue.name), [
      { ...job, id: jobIdOf(queue.name, '7'), isNamed: true },
    ]);
    const orders = client.shared.workflow(queue.name, (wf) => wf.step('charge', ({ key }) => key));
    orders.work(QUICK);
    expectEqual(await orders.result('7'), `${queue.name}/7/charge`, 'the key');
  }),

  workflowCase('a stuck run keeps its ordered key', ({ client, queue, subject, until }) =>
    withClients(subject, 1, async (other) => {
      const steps: string[] = [];
      const code = (name: string) => async (wf: WorkflowScope<unknown>, id: string) => {
        await wf.step(name, () => void steps.push(`${id} begins`));
        await wf.receive('go');
        await wf.step('end', () => void steps.push(`${id} ends`));
      };
      const good = client.shared.workflow(queue.name, code('begin'));
      const faulty = other.shared.workflow(queue.name, code('renamed'));
      const stateOf = async (id: string): Promise<string | undefined> => (await good.get(id))?.state;
      for (const id of ['a', 'b']) await good.start(id, id, { key: 'k' });
      await good.work(QUICK).stopWhenEmpty();
      for (const id of ['a', 'b']) await good.signal(id, 'go');
      await faulty.work(QUICK).stopWhenEmpty();
      expectEqual(
        [await stateOf('a'), await stateOf('b')],
        ['stuck', 'queued'],
        'the states after a faulty deployment',
      );
      await good.redrive('a');
      good.work(QUICK);
      await until('the second run', async () => (await stateOf('b')) === 'completed');
      expectEqual(steps, ['a begins', 'a ends', 'b begins', 'b ends'], 'the steps');
    }),
  ),
];
