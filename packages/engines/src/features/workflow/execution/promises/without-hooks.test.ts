/** Workflows on a runtime that has no promise hooks, such as Deno. */
import v8 from 'node:v8';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulated } from '../../workflow.fixture.ts';

const events = new EventTarget();

/** Whether the runtime would report a rejection with this reason, and end the process. */
const isReported = (reason: unknown): boolean =>
  events.dispatchEvent(Object.assign(new Event('unhandledrejection', { cancelable: true }), { reason }));

beforeEach(() => {
  vi.spyOn(v8.promiseHooks, 'createHook').mockImplementation(() => {
    throw new Error('not implemented');
  });
  vi.stubGlobal('addEventListener', events.addEventListener.bind(events));
});

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

test("the rejection of a call ends no process, and the application's own still does", () =>
  simulated(async ({ shared, pass }) => {
    const caught: unknown[] = [];
    const orders = shared.workflow('orders', (wf) => wf.receive('payment').catch((error) => caught.push(error)));
    orders.work();
    await orders.start('1');
    await pass(1000);
    await orders.cancel('1');
    await expect(orders.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect([...caught, new Error('unrelated'), undefined].map(isReported)).toEqual([false, true, true]);
  }));
