import { expect, test, vi } from 'vitest';
import { simulated } from '../../workflow.fixture.ts';

test('a copy or a proxy of the argument of a step has its key and its signal', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', (wf) =>
      wf.step('charge', (step) => {
        const { attempt, ...copy } = new Proxy(step, {});
        return { attempt, hasKey: copy.key === step.key, hasSignal: copy.signal instanceof AbortSignal };
      }),
    );
    orders.work();
    await orders.start('a');
    expect(await orders.result('a')).toEqual({ attempt: 1, hasKey: true, hasSignal: true });
  }));

test('quick steps that begin together share one write, whether they are synchronous or not', () =>
  simulated(async ({ shared, backend }) => {
    const append = vi.spyOn(backend.queues, 'append');
    const sums = shared.workflow('sums', (wf) =>
      Promise.all([wf.step('a', () => 1), wf.step('b', async () => 2), wf.step('c', () => [3])]),
    );
    sums.work();
    await sums.start('a');
    expect({ result: await sums.result('a'), writes: append.mock.calls.length }).toEqual({
      result: [1, 2, [3]],
      writes: 1,
    });
  }));
