/** Calls that a function leaves behind when it returns, or when its `Promise.all` rejects. */
import { expect, test } from 'vitest';
import type { WorkflowScope } from '../../definition/scope.ts';
import { permanent, simulated, untilAborted } from '../../workflow.fixture.ts';

type Run = (wf: WorkflowScope, send: (address: string) => Promise<unknown>) => Promise<unknown>;

const ADDRESSES = ['ann', 'bob'];
const inForEach: Run = async (_, send) => {
  for (const address of ADDRESSES) void (async () => await send(address))();
};

test('a function that returns in the turn in which it calls steps is stuck, and continues after a fix', () =>
  simulated(async ({ shared }) => {
    const sent: string[] = [];
    const define = (run: Run) =>
      shared.workflow('notices', async (wf) => {
        await wf.step('render', () => {});
        await run(wf, (address) => wf.step(`mail ${address}`, () => void sent.push(address)));
      });
    const broken = define(inForEach);
    const worker = broken.work();
    await broken.start('1');
    await expect(broken.result('1')).rejects.toThrow(
      'stuck: the function has returned without awaiting step "mail ann"',
    );
    await worker.stop();
    const fixed = define((_, send) => Promise.all(ADDRESSES.map(send)));
    fixed.work();
    await fixed.redrive('1');
    await fixed.result('1');
    expect(sent).toEqual(ADDRESSES);
  }));

test('a run that an earlier release has completed without its steps still replays', () =>
  simulated(async ({ shared }) => {
    const notices = shared.workflow('notices', (wf) => inForEach(wf, (name) => wf.step(name, () => {})));
    const abandoned = ADDRESSES.map((name) => ({ kind: 'abandoned', call: { type: 'step', name }, atMs: 1 }));
    const journal = [{ kind: 'returned', atMs: 1 }, ...abandoned];
    const history = { format: 3, id: '1', version: 1, journal, end: { kind: 'done' } };
    expect(await notices.replay([history])).toEqual({ checked: 1, mismatches: [] });
  }));

test.each<[string, Run]>([
  ['Promise.race', (_, send) => Promise.race([send('ann'), Promise.resolve()])],
  [
    'Promise.race in an async function',
    (_, send) => Promise.race([(async () => await send('ann'))(), (async () => {})()]),
  ],
  ['Promise.all', (_, send) => Promise.all([send('ann'), Promise.reject(new Error('no'))]).catch(() => {})],
  ['wf.race()', (wf, send) => wf.race([send('ann'), async (_) => {}])],
])('a step that has lost in %s within one turn does not make the run stuck', (_, run) =>
  simulated(async ({ shared }) => {
    const notices = shared.workflow('notices', (wf) => run(wf, (name) => wf.step(name, () => expect.unreachable())));
    notices.work();
    await notices.start('1');
    await notices.result('1');
    expect((await notices.get('1'))!.steps).toMatchObject([{ state: 'abandoned' }]);
  }),
);

test('a step that has begun and is not awaited is cancelled, and reported', () =>
  simulated(async ({ shared, warnings }) => {
    const orders = shared.workflow('orders', async (wf) => {
      void wf.step('send receipt', untilAborted);
      await wf.sleep('rest', 100);
    });
    orders.work();
    await orders.start('1');
    await orders.result('1');
    expect((await orders.get('1'))!.steps).toMatchObject([{ state: 'done' }, { state: 'abandoned' }]);
    expect(warnings).toEqual([expect.stringContaining('without awaiting step "send receipt"')]);
  }));

test.each([
  [false, { state: 'stuck', signals: [{ name: 'payment' }] }],
  [true, { state: 'completed', result: ['shipped'] }],
])(
  'a function that is left when Promise.all rejects acts on a signal only if it is awaited again: %s',
  (isAwaited, end) =>
    simulated(async ({ shared, pass }) => {
      const orders = shared.workflow('orders', async (wf) => {
        const shipping = (async () => {
          await wf.receive('payment');
          return await wf.step('ship', () => 'shipped');
        })();
        await Promise.all([shipping, wf.step('reserve', () => Promise.reject(permanent('no')))]).catch(() => {});
        return isAwaited ? Promise.all([shipping]) : wf.sleep('restock', 60_000);
      });
      orders.work();
      await orders.start('1');
      await pass(1000);
      await orders.signal('1', 'payment');
      await pass(5000);
      expect(await orders.get('1')).toMatchObject(end);
    }),
);
