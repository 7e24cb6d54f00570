/** Reduced from generated programs that disagreed with the model. */
import { expect, test } from 'vitest';
import { permanent, simulated } from './workflow.fixture.ts';

test('a cancellation from another instance comes before the later failure of a step', () =>
  simulated(async ({ shared, open, pass }) => {
    const seen: string[] = [];
    const orders = shared.workflow('orders', async (wf) => {
      const charge = (): Promise<never> => pass(300).then(() => Promise.reject(permanent('declined')));
      await wf.step('charge', charge).catch(({ name }) => seen.push(name));
    });
    orders.work();
    await orders.start('1');
    await pass(100);
    await open().shared.admin.workflow('orders').cancel('1');
    await pass(1000);
    expect(seen).toEqual(['AbortError']);
  }));

test('a parent starts its child again if a failover has lost the start', () =>
  simulated(async ({ shared, backend }) => {
    const { queues } = backend;
    const add = queues.add.bind(queues);
    const parts = shared.workflow('parts', async () => 'made');
    const orders = shared.workflow('orders', (wf) => wf.child('part', parts, undefined));
    await orders.start('1');
    queues.add = async (_queue, jobs) => {
      queues.add = add;
      return jobs.map(({ id }) => id);
    };
    orders.work();
    parts.work();
    expect(await orders.result('1')).toBe('made');
  }));

test('the result of a child keeps its place if the worker was lost before it had recorded the start', () =>
  simulated(async ({ shared, backend, open, pass }) => {
    const parts = shared.workflow('parts', async () => 'made');
    const define = (instance: typeof shared) =>
      instance.workflow('orders', (wf) => Promise.race([wf.sleep('limit', 2000), wf.child('part', parts, undefined)]));
    const first = open();
    const { queues } = backend;
    const add = queues.add.bind(queues);
    const orders = define(shared);
    await orders.start('1');
    queues.add = (...parameters) => {
      first.link.set('hold');
      return add(...parameters);
    };
    parts.work();
    define(first.shared).work();
    await pass(3000);
    orders.work();
    expect(await orders.result('1')).toBe('made');
  }));

test('the loser of a race is cancelled in its sleep, although both sleeps have passed without a worker', () =>
  simulated(async ({ shared, pass }) => {
    const seen = new Set<string>();
    const orders = shared.workflow('orders', (wf) =>
      wf.race([wf.sleep('short', 1000), (wf) => wf.sleep('long', 2000).then(() => void seen.add('woken'))]),
    );
    const worker = orders.work();
    await orders.start('1');
    await pass(100);
    await worker.stop();
    await pass(5000);
    orders.work();
    await orders.result('1');
    expect([...seen]).toEqual([]);
  }));
