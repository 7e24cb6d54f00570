/** Runs that were stored in the first format, and interrupted after any entry, finish as they did then. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { newJob } from '../queue/new-jobs.ts';
import { defineRecorded } from './recorded.fixture.ts';
import type { WorkflowHistory } from './replay.ts';
import { cancelMessage, type Entry, jobIdOf, type Message, queueOf, resultMessage } from './storage/format.ts';
import type { Port } from './storage/run-store.ts';
import { DAY, type Setting, simulated } from './workflow.fixture.ts';

const histories: WorkflowHistory[] = JSON.parse(
  readFileSync(new URL('testdata/format-1.json', import.meta.url), 'utf8'),
);

/** Returns the messages that the run had been sent. */
function inboxOf(id: string, journal: readonly Entry[]): Message[] {
  return journal.flatMap((entry): Message[] => {
    if (entry.kind === 'cancelled') return [cancelMessage('orders', id, entry.atMs)];
    if ((entry.kind !== 'done' && entry.kind !== 'failed') || entry.message === undefined) return [];
    const { call, atMs } = entry;
    const value = entry.kind === 'done' ? entry.value : undefined;
    if (call.type === 'receive') return [{ kind: 'signal', id: `${entry.message}`, name: call.name, value, atMs }];
    return [resultMessage({ call }, entry.kind === 'done' ? { kind: 'done', value } : entry, atMs)];
  });
}

async function store({ env, backend }: Setting, { journal, ...data }: WorkflowHistory, length: number): Promise<void> {
  const port = backend.queues as Port;
  const queue = queueOf('orders');
  const id = jobIdOf('orders', data.id);
  await port.add(queue, [{ ...newJob(env, JSON.stringify(data), {}), id, isNamed: true }]);
  const claimId = '0'.repeat(24);
  await port.exchange(queue, [], { claimId, isRepeat: false, limit: 1, ttlMs: 1000, acceptsSuspect: true });
  for (const message of inboxOf(data.id, journal as Entry[]))
    await port.post(queue, [{ id, record: JSON.stringify([message]), isUrgent: false }]);
  for (const [position, entry] of journal.slice(0, length).entries())
    await port.append(queue, [{ id, claimId, position, record: JSON.stringify([entry]) }], 1000);
}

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
