import { expect, test } from 'vitest';
import type { WorkflowScope } from '../definition/scope.ts';
import { DAY, permanent, simulated, untilAborted } from '../workflow.fixture.ts';

const CLEANUP = { cleanup: true };

test('a cancelled run goes on only with its cleanup, and cannot spin or succeed', () =>
  simulated(async ({ shared, pass, open }) => {
    const log: string[] = [];
    const stubborn = shared.workflow('stubborn', async (wf) => {
      await wf.step('busy', untilAborted, { compensate: () => log.push('undo') }).catch(({ name }) => log.push(name));
      await wf.step('ship', () => log.push('ship'), { compensate: () => log.push('unship') }).catch(() => {});
      await wf.step('notify', () => log.push('notify'), CLEANUP);
      for (;;) await wf.sleep('again', 1).catch(() => {});
    });
    stubborn.work();
    await stubborn.start('1');
    await pass(100);
    expect(await open().shared.admin.workflow('stubborn').cancel('1')).toBe(true);
    await expect(stubborn.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect({ log, again: await stubborn.cancel('1') }).toEqual({ log: ['AbortError', 'notify', 'undo'], again: false });
  }));

test('a step that succeeds in spite of its cancellation returns its result', () =>
  simulated(async ({ shared, pass }) => {
    const deleted: string[] = [];
    const builds = shared.workflow('builds', async (wf) => {
      const server = await wf.step('create', () => pass(5000).then(() => 'server 1'));
      await wf.receive('done').finally(() => wf.step('delete', () => deleted.push(server), CLEANUP));
    });
    builds.work();
    await builds.start('1');
    await pass(100);
    await builds.cancel('1');
    await expect(builds.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(deleted).toEqual(['server 1']);
  }));

test('cleanup waits that have lost a race do not keep the run open', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', (wf) =>
      Promise.race([
        wf.step('tidy', () => pass(1000), CLEANUP),
        wf.receive('skip', CLEANUP),
        wf.sleep('limit', DAY, CLEANUP),
      ]),
    );
    orders.work();
    await orders.start('1');
    await orders.result('1', { waitMaxMs: 2000 });
    expect((await orders.get('1'))?.steps.map(({ state }) => state)).toEqual(['abandoned', 'abandoned', 'done']);
    expect((await orders.replay(['1'])).mismatches).toEqual([]);
  }));

test('a failure in one branch cancels the others, which clean up before the compensation', () =>
  simulated(async ({ shared, pass }) => {
    const log: string[] = [];
    const branch = async (wf: WorkflowScope): Promise<void> => {
      try {
        await wf.step('long', untilAborted, { compensate: () => log.push('undo') });
      } finally {
        await wf.step('tidy', () => pass(1000).then(() => log.push('tidy')), CLEANUP);
      }
    };
    const orders = shared.workflow('orders', (wf) =>
      Promise.all([branch(wf), wf.step('fail', () => Promise.reject(permanent('no')))]),
    );
    orders.work();
    await orders.start('1');
    await expect(orders.result('1')).rejects.toMatchObject({ reason: 'run-failed', cause: { message: 'no' } });
    expect(log).toEqual(['tidy', 'undo']);
  }));

test.each([
  [['signal', 'cancel'], 'completed'],
  [['cancel', 'signal'], 'cancelled'],
] as const)('without a worker, %j ends a run as %s', (events, state) =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', (wf) => wf.receive('payment'));
    await orders.start('1');
    await orders.work().stopWhenEmpty();
    for (const event of events) await (event === 'signal' ? orders.signal('1', 'payment') : orders.cancel('1'));
    await pass(DAY);
    await orders.work().stopWhenEmpty();
    expect((await orders.get('1'))?.state).toBe(state);
  }),
);

test('a child that a crashed worker has started without recording it is cancelled too', () =>
  simulated(async ({ shared, open, pass, backend }) => {
    const define = (coordinator: typeof shared) => {
      const child = coordinator.workflow('child', (wf) => wf.receive('never'));
      return { child, parent: coordinator.workflow('parent', (wf) => wf.child('c', child, undefined)) };
    };
    const { child, parent } = define(shared);
    const doomed = open();
    await parent.start('1');
    const add = backend.queues.add.bind(backend.queues);
    backend.queues.add = (...parameters) => add(...parameters).finally(() => doomed.link.set('cut'));
    define(doomed.shared).parent.work();
    child.work();
    await pass(1000);
    expect([(await child.get('parent/1/c'))?.state, (await parent.get('1'))?.steps]).toEqual(['waiting', []]);
    await parent.cancel('1');
    parent.work();
    await expect(parent.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect((await child.get('parent/1/c'))?.state).toBe('cancelled');
  }));

test('a child that was never started is not created by a cancellation', () =>
  simulated(async ({ shared }) => {
    const child = shared.workflow('child', async () => {});
    const parent = shared.workflow('parent', async (wf) => {
      await wf.step('a', () => parent.cancel('1').then(() => {}));
      await wf.child('c', child, undefined);
    });
    parent.work();
    await parent.start('1');
    await expect(parent.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect(await child.get('parent/1/c')).toBeUndefined();
  }));

test.each<[string, (wf: WorkflowScope) => Promise<unknown>]>([
  ['passes an invalid argument', (wf) => wf.sleep('s', Number.NaN)],
  ['awaits something else', () => new Promise(() => {})],
])('a run whose function %s is compensated once it is cancelled', (_, body) =>
  simulated(async ({ shared }) => {
    let undone = 0;
    const faulty = shared.workflow('faulty', async (wf) => {
      await wf.step('first', () => {}, { compensate: () => undone++ });
      await body(wf);
    });
    faulty.work();
    await faulty.start('1');
    await expect(faulty.result('1')).rejects.toMatchObject({ reason: 'run-stuck' });
    await faulty.cancel('1');
    await expect(faulty.result('1')).rejects.toMatchObject({ reason: 'run-cancelled' });
    expect([undone, (await faulty.replay(['1'])).mismatches]).toEqual([1, []]);
  }),
);
