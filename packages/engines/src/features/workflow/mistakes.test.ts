/** What authors and operators of workflows are told after a common mistake. */
import { expect, expectTypeOf, test } from 'vitest';
import type { TypedCoordinator } from '../../api/typed-coordinator.ts';
import type { WorkflowScope } from './scope.ts';
import { DAY, simulated, untilAborted } from './workflow.fixture.ts';

test('a receive behind the loser of a race gets one warning', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const reminders = shared.workflow('reminders', async (wf) => {
      for (let round = 0; round < 3; round++) await Promise.race([wf.receive('payment'), wf.sleep('wait', 1000)]);
    });
    reminders.work();
    await reminders.start('1');
    await pass(5000);
    expect(warnings).toEqual([expect.stringContaining('calls receive "payment" while an earlier one is still')]);
  }));

test('a reused promise, a timeout and receives that begin together get no warning', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const reminders = shared.workflow('reminders', async (wf) => {
      let rounds = 0;
      const payment = wf.receive('payment');
      while (!(await Promise.race([payment, wf.sleep('wait', 2000)]))) rounds++;
      while (!(await wf.receive('approval', { timeoutMs: 2000 }))) rounds++;
      return [rounds, ...(await Promise.all([wf.receive('vote'), wf.receive('vote')]))];
    });
    reminders.work();
    await reminders.start('1');
    for (const name of ['payment', 'approval', 'vote', 'vote']) {
      await pass(5000);
      await reminders.signal('1', name);
    }
    expect([await reminders.result('1'), warnings]).toEqual([[4, true, true], []]);
  }));

test('a run that is terminated during a step is not reported as stuck', () =>
  simulated(async ({ shared, pass, warnings }) => {
    const slow = shared.workflow('slow', (wf) => wf.step('a', untilAborted));
    slow.work();
    await slow.start('1');
    await pass(100);
    await slow.terminate('1');
    await pass(10_000);
    expect([(await slow.get('1'))?.state, warnings]).toEqual(['terminated', []]);
  }));

test.each(['cancelAll', 'deleteAll'] as const)('a cancellation does not wait for a child after %s()', (method) =>
  simulated(async ({ shared, pass }) => {
    const child = shared.workflow('child', (wf) => wf.sleep('long', 9 * DAY));
    const parent = shared.workflow('parent', (wf) => wf.child('a', child, undefined));
    for (const workflow of [child, parent]) workflow.work();
    await parent.start('1');
    await pass(5000);
    expect(await shared.queue('workflow/child')[method]()).toBe(1);
    await parent.cancel('1');
    await expect(parent.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
  }),
);

test('an old worker that outlives a deployment delays a new run only briefly', () =>
  simulated(async ({ shared, open, pass }) => {
    const old = shared.workflow('orders', async () => 'old').work();
    const orders = open().shared.workflow('orders', async () => 'new', { version: 2 });
    await orders.start('1');
    await pass(600_000);
    await orders.start('2');
    await pass(100);
    await old.stop();
    orders.work();
    expect(await orders.result('2', { waitMaxMs: 2000 })).toBe('new');
  }));

test('replay() includes the error that new code throws', () =>
  simulated(async ({ shared, open, pass }) => {
    const orders = shared.workflow('orders', (wf) => wf.receive('payment'));
    orders.work();
    await orders.start('1');
    await pass(1000);
    const changed = open().shared.workflow('orders', () => Promise.reject(new Error('no address')));
    expect((await changed.replay()).mismatches[0]?.error).toMatch(/the function has thrown: no address$/);
  }));

test('an input must be declared as it is once stored', () =>
  simulated(async ({ shared }) => {
    type Json = string | number | boolean | null | Json[] | { [key: string]: Json };
    interface Order {
      readonly id: string & { readonly brand: 'order' };
      readonly items: readonly { sku: string; parts?: Order[] }[];
      readonly note?: string;
      readonly extra: Record<string, unknown>;
      readonly raw: unknown;
      readonly json: Json;
    }
    const orders = shared.workflow('orders', (wf, order: Order) => wf.step('a', () => order.id));
    expectTypeOf(orders.start).parameter(1).toEqualTypeOf<Order>();
    const dated = async (_: WorkflowScope, order: { at(): Date }): Promise<string> => typeof order.at;
    // @ts-expect-error: the function would get no method
    const mistaken = shared.workflow('dated', dated);
    // @ts-expect-error: the SQL backends declare the method again, with the driver's transaction type
    (shared as TypedCoordinator<never, never>).workflow('typed', dated);
    mistaken.work();
    await mistaken.start('1', { at: () => new Date(0) });
    expect(await mistaken.result('1')).toBe('undefined');
  }));
