import { expect, test, vi } from 'vitest';
import { attach } from '../../../runtime/attach.ts';
import { permanent, simulated } from '../workflow.fixture.ts';
import { SeenRuns } from './seen-runs.ts';

const failed = { state: 'failed' } as const;

test.each<[string, 'delete' | 'reopen' | 'redrive' | 'post', (runs: SeenRuns) => Promise<unknown>]>([
  ['delete()', 'delete', (runs) => runs.delete('failed')],
  ['deleteAll()', 'delete', async (runs) => (await Array.fromAsync(runs.deleteAll(failed)))[0]],
  ['redrive()', 'reopen', (runs) => runs.redrive('failed')],
  ['redriveAll()', 'redrive', (runs) => runs.redriveAll({ state: 'stuck' })],
  ['cancel()', 'post', (runs) => runs.cancel('stuck')],
  ['cancelAll()', 'post', (runs) => runs.cancelAll({ state: 'stuck' })],
])('%s leaves a run that ends again between its read and its write', (_, method, change) =>
  simulated(async ({ shared, backend, pass }) => {
    const orders = shared.workflow('orders', (wf) =>
      wf.id === 'stuck' ? wf.sleep('pause', Number.NaN) : wf.step('pay', () => Promise.reject(permanent('declined'))),
    );
    orders.work();
    for (const id of ['failed', 'stuck']) await orders.start(id);
    await pass(1000);
    const context = attach(shared, 'test');
    const condition = { states: ['dead', 'cancelled'], finishedUntilMs: context.env.clock.wall() } as const;
    const store = backend.queues as unknown as Record<typeof method, (...args: unknown[]) => Promise<unknown>>;
    const write = store[method].bind(store);
    const spy = vi.spyOn(store, method).mockImplementationOnce(async (...args) => {
      await pass(1000);
      for (const id of ['failed', 'stuck']) await orders.redrive(id);
      await pass(1000);
      return write(...args);
    });
    expect(Number(await change(new SeenRuns(context, 'orders', { condition })))).toBe(0);
    expect(spy).toHaveBeenCalled();
    expect(await orders.counts()).toMatchObject({ failed: 1, stuck: 1 });
  }),
);
