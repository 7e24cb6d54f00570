/** A run whose write the backend refuses is stuck or waits, and frees its slot. */
import { expect, test, vi } from 'vitest';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { type Setting, simulated } from '../workflow.fixture.ts';

/** Starts a parent whose child is refused, and then another run on the worker's only slot. */
async function refuseChild({ backend, shared, pass }: Setting, error: EngineError) {
  const add = backend.queues.add.bind(backend.queues);
  const refusing = vi
    .spyOn(backend.queues, 'add')
    .mockImplementation((queue, ...rest) => (queue === 'workflow/parts' ? Promise.reject(error) : add(queue, ...rest)));
  const steps: string[] = [];
  const parts = shared.workflow('parts', async () => 'made');
  const orders = shared.workflow('orders', async (wf, hasPart: boolean) => {
    const slow = wf.step('slow', () => pass(500).then(() => void steps.push(wf.id)));
    return (await Promise.all([hasPart && wf.child('part', parts, undefined), slow]))[0];
  });
  parts.work();
  orders.work({ concurrentMax: 1 });
  await orders.start('parent', true);
  await orders.start('other', false);
  await orders.result('other', { waitMaxMs: 10_000 });
  expect(steps).toEqual(['parent', 'other']);
  return { orders, refusing };
}

test.each([
  new EngineError('unavailable', 'full', { reason: 'no-space' }),
  new EngineError('refused', 'denied', { reason: 'permission-denied' }),
])('a parent waits without a slot while its child is refused as $message, and then continues', (error) =>
  simulated(async (setting) => {
    const { orders, refusing } = await refuseChild(setting, error);
    await setting.pass(600_000);
    expect((await orders.get('parent'))?.state).toBe('waiting');
    expect(refusing.mock.calls.length).toBeLessThan(100);
    expect(setting.warnings).toContainEqual(expect.stringContaining('run parent of workflow orders waits until'));
    refusing.mockRestore();
    expect(await orders.result('parent', { waitMaxMs: 70_000 })).toBe('made');
  }),
);

test('a parent is stuck if its child is refused for another reason, and can be cancelled', () =>
  simulated(async (setting) => {
    const { orders } = await refuseChild(setting, new EngineError('refused', 'no such character'));
    await expect(orders.result('parent')).rejects.toThrow('is stuck: no such character');
    await orders.cancel('parent');
    await expect(orders.result('parent')).rejects.toMatchObject({ reason: 'run-cancelled' });
  }));
