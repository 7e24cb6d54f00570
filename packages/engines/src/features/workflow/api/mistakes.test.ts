/** What authors and operators of workflows are told after a common mistake. */
import { expect, expectTypeOf, test } from 'vitest';
import type { TypedCoordinator } from '../../../api/typed-coordinator.ts';
import type { WorkflowScope } from '../definition/scope.ts';
import { DAY, simulated, untilAborted } from '../workflow.fixture.ts';

test('a rejection that the function leaves unhandled is reported, and ends no process', () =>
  simulated(async ({ shared, warnings }) => {
    const orders = shared.workflow('orders', async (wf) => {
      const fail = async (message: string): Promise<never> => {
        await wf.sleep('first', 1000);
        throw new Error(message);
      };
      const awaitedLate = fail('handled');
      void fail('forgotten');
      await wf.sleep('second', 5000);
      await awaitedLate.catch(() => {});
    });
    orders.work();
    await orders.start('1');
    await orders.result('1');
    expect(warnings).toEqual([expect.stringContaining('left a rejection unhandled: forgotten')]);
  }));

test.each<[string, (call: Promise<void>, wf: WorkflowScope) => Promise<unknown>]>([
  ['awaits', async (call) => await call],
  ['races', (call, wf) => Promise.race([call, wf.receive('stop')])],
])("a function that %s an SDK's own class of promise is stuck, and ends no process", (_, use) =>
  simulated(async ({ shared, pass }) => {
    class ApiPromise extends Promise<void> {
      readonly #response: Promise<void>;
      constructor(response: Promise<void>) {
        super((resolve) => resolve());
        this.#response = response;
      }
      override then: Promise<void>['then'] = (onResolved, onRejected) => this.#response.then(onResolved, onRejected);
    }
    const chats = shared.workflow('chats', (wf) => use(new ApiPromise(pass(1000)), wf));
    chats.work();
    await chats.start('1');
    await expect(chats.result('1')).rejects.toThrow('is stuck: the function awaits something that is not');
  }),
);

test('a stuck run has the stack of its error, and so has the rejection of result()', () =>
  simulated(async ({ shared }) => {
    const priceOrder = (order: unknown): number => (order as { 折扣: { percent: number } }).折扣.percent;
    const orders = shared.workflow('orders', async () => priceOrder(undefined));
    orders.work();
    await orders.start('1');
    const stack = expect.stringContaining('priceOrder');
    await expect(orders.result('1')).rejects.toMatchObject({ reason: 'run-stuck', cause: { stack } });
    const error = expect.stringMatching(/^the function threw a TypeError: .*折扣/);
    expect((await orders.list('stuck')).runs).toMatchObject([{ error, errorDetails: { name: 'TypeError', stack } }]);
  }));

test('a TypeError of a step fails the run, as that of a failed fetch() must', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', (wf) => wf.step('a', () => Promise.reject(new TypeError('fetch failed'))));
    orders.work();
    await orders.start('1');
    await expect(orders.result('1')).rejects.toMatchObject({ reason: 'run-failed' });
  }));

test('a run whose function has raced a timer of its own continues after a fix', () =>
  simulated(async ({ shared, pass }) => {
    const faulty = shared.workflow('reviews', (wf) => Promise.race([wf.receive('verdict'), pass(3000)]));
    const worker = faulty.work();
    await faulty.start('1');
    await expect(faulty.result('1')).rejects.toThrow('is stuck: the function awaits something that is not');
    await worker.stop();
    shared.workflow('reviews', (wf) => wf.receive('verdict')).work();
    await faulty.redrive('1');
    await faulty.signal('1', 'verdict', 'fine');
    expect(await faulty.result('1')).toBe('fine');
  }));

test.each<[string, (wf: WorkflowScope, total: number) => unknown, string | undefined]>([
  ['returns the same', (_, total) => ({ total, at: new Date(0) }), undefined],
  ['returns another result', (_, total) => ({ total }), 'returns another result'],
  ['throws', () => Promise.reject(new Error('no price')), 'throws: no price'],
  ['has a defect', (_, total) => (total as never as { a: { b: 1 } }).a.b, 'threw a TypeError'],
  ['makes another call', (wf) => wf.sleep('more', 1), 'makes further calls'],
])('replay() compares a completed run with code that %s', (_, end, error) =>
  simulated(async ({ shared }) => {
    const define = (last: typeof end) =>
      shared.workflow('orders', async (wf) => last(wf, await wf.step('quote', () => 20)));
    const orders = define((_wf, total) => ({ total, at: new Date(0) }));
    orders.work();
    await orders.start('1');
    await orders.result('1');
    const { mismatches } = await define(end).replay([JSON.parse(JSON.stringify(await orders.history('1')))]);
    expect(mismatches).toEqual(error === undefined ? [] : [{ id: '1', error: expect.stringContaining(error) }]);
  }),
);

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

test('a run whose version no worker has says so, until one has it', () =>
  simulated(async ({ shared, open, pass }) => {
    shared.workflow('orders', (wf) => wf.receive('go')).work();
    const orders = open().shared.workflow('orders', (wf) => wf.receive('go'), { version: 2 });
    for (const id of ['1', '2']) await orders.start(id, undefined, { key: 'k' });
    await pass(5000);
    const error = expect.stringContaining('no worker has version 2');
    expect(await orders.get('1')).toMatchObject({ state: 'queued', error });
    expect((await orders.list('queued')).runs).toMatchObject([{ error }, { error }]);
    await expect(orders.result('1', { waitMaxMs: 100 })).rejects.toMatchObject({ code: 'timed-out', message: error });
    orders.work();
    await pass(5000);
    expect(await orders.get('2')).toMatchObject({ state: 'queued', error: undefined });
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
    await expect(mistaken.start('1', { at: () => new Date(0) })).rejects.toThrow('at in the input is a function');
  }));

test('a function that recurses endlessly is stuck, and affects neither the process nor other runs', () =>
  simulated(async ({ shared }) => {
    const walk = async (): Promise<unknown> => await Promise.all([0].map(walk));
    const trees = shared.workflow('trees', async (wf, isCyclic: boolean) => {
      await wf.step('read', () => {});
      if (isCyclic) await walk();
      await Promise.race([(async () => await wf.receive('go'))(), wf.sleep('wait', 10)]);
      await wf.step('ask', () => trees.signal(wf.id, 'go'));
      return wf.receive('go');
    });
    await trees.start('cyclic', true);
    await trees.start('finite', false);
    trees.work();
    await expect(trees.result('cyclic')).rejects.toThrow('is stuck: the function recurses so deeply');
    expect(await trees.result('finite')).toBe(true);
  }));

test('a step that returns a failed Response uses its attempts', () =>
  simulated(async ({ shared }) => {
    let attempts = 0;
    const send = (): Response => new Response(`${++attempts}`, { status: 404 });
    const hooks = shared.workflow('hooks', (wf) => wf.step('send', send, { attemptsMax: 2 }));
    hooks.work();
    await hooks.start('1');
    await expect(hooks.result('1')).rejects.toMatchObject({ reason: 'run-failed', cause: { name: 'EngineError' } });
    expect(attempts).toBe(2);
  }));
