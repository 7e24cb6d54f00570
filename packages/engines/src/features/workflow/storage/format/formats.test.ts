import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { WorkflowHistory } from '../../api/replay.ts';
import type { WorkflowScope } from '../../definition/scope.ts';
import { type Setting, simulated } from '../../workflow.fixture.ts';
import { defineRecorded } from './recorded.fixture.ts';
import { store } from './stored-runs.fixture.ts';

test.each([2, 3])('runs that were stored in format %i replay to the same end', (format) =>
  simulated(async ({ shared }) => {
    const histories: WorkflowHistory[] = JSON.parse(
      readFileSync(new URL(`testdata/format-${format}.json`, import.meta.url), 'utf8'),
    );
    const ends: Record<string, unknown> = {};
    const { orders } = defineRecorded(shared, (id, end) => {
      ends[id] = end;
    });
    expect((await orders.replay(histories)).mismatches).toEqual([]);
    expect(ends).toEqual({
      paid: ['shelf 3', { amount: 20 }, ['sent lamp', 'sent lamp'], 'sleep'],
      unpaid: 'Error: not paid',
      lost: expect.stringContaining('no such item'),
      cancelled: expect.stringContaining('cancelled'),
    });
  }),
);

const storeTraced = (setting: Setting, journal: readonly object[]): Promise<void> =>
  store(setting, { format: 2, id: '1', version: 1, journal }, journal.length);

const charged = (...names: string[]): object[] =>
  names.map((value, index) => ({
    kind: 'done',
    call: { type: 'step', name: 'charge', ...(index > 0 && { occurrence: index }) },
    value,
    atMs: 0,
  }));

const charge = (wf: WorkflowScope, name: string): Promise<string> => wf.step('charge', () => name);

/** The release that wrote format 2 resumed Ann's part last, because it delayed the `await` of a promise. */
const chargeBoth = (wf: WorkflowScope, annsPrice: unknown = (async () => 20)()): Promise<string[]> =>
  Promise.all(
    Object.entries({ ann: annsPrice, bob: 20 }).map(async ([name, price]) => {
      await price;
      return charge(wf, name);
    }),
  );

test.each([[['bob', 'ann']], [['bob']], [[]]])(
  'a run of format 2 that has recorded %j is stuck instead of swapping results, and continues after a fix',
  (names) =>
    simulated(async (setting) => {
      await storeTraced(setting, charged(...names));
      const orders = setting.shared.workflow('orders', (wf) => chargeBoth(wf));
      const worker = orders.work();
      await expect(orders.result('1')).rejects.toThrow(/is stuck: wf.step\('charge'\): .* swap their results/);
      await worker.stop();
      setting.shared.workflow('orders', (wf) => Promise.all([charge(wf, 'bob'), charge(wf, 'ann')])).work();
      await orders.redrive('1');
      expect(await orders.result('1')).toEqual(['bob', 'ann']);
    }),
);

test('with acceptsNewOrder, a run of format 2 whose parts await the same things continues', () =>
  simulated(async (setting) => {
    await storeTraced(setting, charged('ann', 'bob'));
    const define = (acceptsNewOrder: boolean) =>
      setting.shared.workflow('orders', (wf) => chargeBoth(wf, 20), { acceptsNewOrder });
    expect((await define(false).replay()).mismatches).toHaveLength(1);
    const orders = define(true);
    orders.work();
    expect(await orders.result('1')).toEqual(['ann', 'bob']);
  }));

test('a run of format 2 continues if its calls follow each other, or if this release has first made them', () =>
  simulated(async (setting) => {
    await storeTraced(setting, charged('a', 'b', 'c'));
    const orders = setting.shared.workflow('orders', async (wf) => {
      const first = [charge(wf, 'a'), (async () => charge(wf, 'b'))()];
      await undefined;
      const names = await Promise.all([...first, charge(wf, 'c')]);
      await wf.sleep('wait', 100);
      names.push(...(await chargeBoth(wf)));
      await wf.sleep('wait', 100);
      return names;
    });
    orders.work();
    expect(await orders.result('1')).toEqual(['a', 'b', 'c', 'ann', 'bob']);
    expect((await orders.replay(['1'])).mismatches).toEqual([]);
  }));

test('a run of format 2 is stuck before a signal goes to a later receive than it would have', () =>
  simulated(async (setting) => {
    await storeTraced(setting, []);
    const run = (wf: WorkflowScope): Promise<unknown[]> =>
      Promise.all([wf.receive('vote'), wf.sleep('wait', 100).then(async () => await wf.receive('vote'))]);
    const orders = setting.shared.workflow('orders', run);
    const worker = orders.work();
    await setting.pass(10_000);
    for (const value of [1, 2]) await orders.signal('1', 'vote', value);
    await expect(orders.result('1')).rejects.toThrow(/is stuck: receive "vote" and a later receive .* wf.race/);
    expect((await orders.get('1'))?.signals).toHaveLength(2);
    await worker.stop();
    setting.shared.workflow('orders', run, { acceptsNewOrder: true }).work();
    await orders.redrive('1');
    expect(await orders.result('1')).toEqual([2, 1]);
  }));

test('a sample of a redrive that has withheld a signal waits for a new one', () =>
  simulated(async (setting) => {
    const [checkout, paid] = [
      { type: 'step', name: 'checkout' },
      { type: 'receive', name: 'paid' },
    ];
    const journal = [
      { kind: 'done', call: checkout, atMs: 0 },
      { kind: 'done', call: paid, value: 'refunded', message: 0, atMs: 0 },
      { kind: 'aborted', error: { name: 'Error', message: 'down' }, atMs: 0 },
      { kind: 'done', call: { ...checkout, type: 'compensation' }, atMs: 0 },
      { kind: 'redriven', epoch: 1, plan: { cut: 0, actions: 'pp', spent: [1] }, atMs: 0 },
    ];
    const data = {
      format: 3,
      id: '1',
      version: 1,
      eventsOnce: true,
      redrive: { afterUndone: 'repeat', epoch: 1, messages: 1 },
    };
    await store(setting, { ...data, journal }, journal.length);
    const orders = setting.shared.workflow('orders', (wf) =>
      wf.step('checkout', () => {}).then(() => wf.receive('paid')),
    );
    orders.work();
    await setting.pass(10_000);
    await orders.signal('1', 'paid', 'new');
    expect(await orders.result('1')).toBe('new');
  }));
