/** Runs that were stored in the first format, and interrupted after any entry, finish as they did then. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { WorkflowHistory } from '../../api/replay.ts';
import { DAY, simulated } from '../../workflow.fixture.ts';
import { defineRecorded } from './recorded.fixture.ts';
import { store } from './stored-runs.fixture.ts';

const histories: WorkflowHistory[] = JSON.parse(
  readFileSync(new URL('testdata/format-1.json', import.meta.url), 'utf8'),
);

const ENDS: Readonly<Record<string, object>> = {
  paid: { state: 'completed', result: ['shelf 3', { amount: 20 }, ['sent lamp', 'sent lamp'], 'sleep'] },
  unpaid: { state: 'failed', error: 'not paid' },
  lost: { state: 'failed', error: 'no such item' },
  cancelled: { state: 'cancelled' },
};

test.each(histories)('the run "$id" finishes from every entry', async (history) => {
  for (let length = 0; length <= history.journal.length; length++)
    await simulated(async (setting) => {
      await store(setting, history, length);
      const { orders, shipping } = defineRecorded(setting.shared, () => {});
      for (const each of [orders, shipping]) each.work();
      await orders.result(history.id, { waitMaxMs: DAY }).catch(() => {});
      expect({ length, ...(await orders.get(history.id)) }).toMatchObject({ length, ...ENDS[history.id] });
      expect((await orders.replay([history.id])).mismatches).toEqual([]);
    });
});

test('a run that had not begun keeps the keys of the first format', () =>
  simulated(async (setting) => {
    await store(setting, { format: 1, id: '7', version: 1, journal: [] }, 0);
    const keys: string[] = [];
    const orders = setting.shared.workflow('orders', async (wf) => {
      await wf.step('a/b', ({ key }) => keys.push(key));
      await wf.step('a/b', ({ key }) => keys.push(key), { compensate: ({ key, undoes }) => keys.push(key, undoes) });
      throw new Error('undo');
    });
    orders.work();
    await orders.result('7').catch(() => {});
    expect(keys).toEqual(['orders/7/a%2Fb', 'orders/7/a%2Fb~2', 'orders/7/a%2Fb~2~undo', 'orders/7/a%2Fb~2']);
  }));
