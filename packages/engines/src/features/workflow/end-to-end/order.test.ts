/** Reduced from generated programs that disagreed with the model. */

import { expect, test } from 'vitest';
import { cancelMessage, jobIdOf, queueOf } from '../storage/format/run.ts';
import { permanent, simulated } from '../workflow.fixture.ts';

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

test('a signal that is asked for after one timer comes before another timer with the same deadline', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', (wf) =>
      wf.race([
        (wf) => wf.sleep('first', 500).then(() => wf.receive('payment')),
        (wf) => wf.sleep('second', 500).then(() => 'late'),
      ]),
    );
    orders.work();
    await orders.start('1');
    await pass(100);
    await orders.signal('1', 'payment', 'paid');
    expect(await orders.result('1')).toBe('paid');
  }));

test('a receive that has lost a race still times out before a later cancellation', () =>
  simulated(async ({ shared, pass }) => {
    const seen: unknown[] = [];
    const orders = shared.workflow('orders', async (wf) => {
      const payment = wf.receive('payment', { timeoutMs: 500 });
      await Promise.race([payment, wf.sleep('wait', 100)]);
      await wf.sleep('between', 2000, { cleanup: true });
      seen.push(await payment);
    });
    orders.work();
    await orders.start('1');
    await pass(1000);
    await orders.cancel('1');
    await pass(2000);
    expect(seen).toEqual([undefined]);
  }));

test('the calls after a cancellation reject one at a time, in their order', () =>
  simulated(async ({ shared, pass }) => {
    const seen: string[] = [];
    const orders = shared.workflow('orders', async (wf) => {
      await wf.receive('never').catch(() => {});
      const first = wf.sleep('first', 1).then(String).then(String);
      await Promise.all([
        first.catch(() => seen.push('first')),
        wf.sleep('second', 1).catch(() => seen.push('second')),
      ]);
    });
    orders.work();
    await orders.start('1');
    await pass(100);
    await orders.cancel('1');
    await pass(100);
    expect(seen).toEqual(['first', 'second']);
  }));

test('a child that has told its parent a result is not cancelled afterwards', () =>
  simulated(async ({ shared, backend }) => {
    const parts = shared.workflow('parts', (wf) => wf.step('make', () => 'made'));
    const orders = shared.workflow('orders', (wf) => wf.child('part', parts, undefined));
    const { queues } = backend;
    const post = queues.post.bind(queues);
    queues.post = async (...parameters) => {
      queues.post = post;
      const cancel = cancelMessage('parts', 'orders/1/part', 0);
      const id = jobIdOf('parts', 'orders/1/part');
      await post(queueOf('parts'), [{ id, record: JSON.stringify([cancel]), isUrgent: true }]);
      return post(...parameters);
    };
    parts.work();
    orders.work();
    await orders.start('1');
    expect([await orders.result('1'), await parts.result('orders/1/part')]).toEqual(['made', 'made']);
  }));

test('a cancelled wait rejects before a later result of a child, although both have passed without a worker', () =>
  simulated(async ({ shared, pass }) => {
    const seen = new Set<unknown>();
    const parts = shared.workflow('parts', (wf) => wf.sleep('make', 2000).then(() => 'made'));
    const orders = shared.workflow('orders', (wf) =>
      wf.race([
        wf.sleep('limit', 1000),
        async (wf) => {
          const first = Promise.race([wf.receive('never'), wf.child('part', parts, undefined)]);
          seen.add(await first.catch(({ name }) => name));
        },
      ]),
    );
    parts.work();
    const worker = orders.work();
    await orders.start('1');
    await pass(100);
    await worker.stop();
    await pass(5000);
    orders.work();
    await orders.result('1');
    expect([...seen]).toEqual(['AbortError']);
  }));

test('a cancellation rejects a receive that has lost a race before a later step returns', () =>
  simulated(async ({ shared, open, pass }) => {
    const seen: string[] = [];
    const orders = shared.workflow('orders', async (wf) => {
      const paid = async (): Promise<unknown> => wf.receive('payment').catch(() => seen.push('rejected'));
      await Promise.race([paid(), wf.sleep('wait', 100)]);
      seen.push(await wf.step('ship', () => pass(300).then(() => 'shipped')));
    });
    orders.work();
    await orders.start('1');
    await pass(200);
    await open().shared.admin.workflow('orders').cancel('1');
    await pass(1000);
    expect(seen).toEqual(['rejected', 'shipped']);
  }));

test('a child that is reopened after a failover still waits for its delayMs, and can be cancelled meanwhile', () =>
  simulated(async ({ shared, backend, pass }) => {
    const begun: string[] = [];
    const child = shared.workflow('child', (wf) => wf.step('begin', () => begun.push(wf.id)));
    const parent = shared.workflow('parent', (wf) => wf.child('c', child, undefined, { delayMs: 10_000 }));
    for (const each of [parent, child]) each.work();
    for (const id of ['1', '2']) await parent.start(id);
    await pass(1000);
    const queues = backend.queues!;
    for (const { id, data } of await queues.get(
      'workflow/child',
      [1, 2].map((n) => jobIdOf('child', `parent/${n}/c`)),
    )) {
      await queues.cancel('workflow/child', [id]);
      expect(await queues.reopen('workflow/child', { id, before: data, data, version: 1 })).toBe(true);
    }
    await pass(2000);
    await parent.cancel('2');
    await pass(2000);
    expect([begun, (await parent.get('2'))?.state]).toEqual([[], 'cancelled']);
    await parent.result('1');
    expect(begun).toEqual(['parent/1/c']);
  }));
