/** How the queues of an SQL backend get along with the application's transactions. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Coordinator } from '@quorate/engines';
import { expect, test, vi } from 'vitest';
import { HOUR_MS, WAIT } from './queue-store.fixture.ts';

export interface SqlQueues<Tx> {
  /** Opens a coordinator on a pool of at most ten connections. */
  open(): Promise<Coordinator<Tx>>;
  /** Begins a transaction on that pool. */
  begin(): Promise<Tx>;
  run(tx: Tx, sql: string): Promise<unknown>;
  /** The qualified name of the table of jobs. */
  readonly jobTable: string;
}

export function testQueueTransactions<Tx>({ open, begin, run, jobTable }: SqlQueues<Tx>): void {
  test('a transaction that adds a duplicate holds back only its twin', async () => {
    const queue = (await open()).queue<number>('duplicates');
    const [id, debounced] = await queue.addMany(['d', 'e'].map((dedupeKey) => ({ data: 1, dedupeKey })));
    const named = await queue.add(1, { id: 'named' });
    const [first, second] = [await begin(), await begin()];
    for (const tx of [first, second, undefined]) {
      expect(await queue.add(2, { tx, dedupeKey: 'd' })).toBe(id);
      expect(await queue.add(2, { tx, id: named, whenUsed: 'ignore' })).toBe(named);
    }
    expect(await queue.add(5, { tx: first, dedupeKey: 'e', debounce: true })).toBe(debounced);
    expect(await queue.add(6, { dedupeKey: 'e' })).toBe(debounced);
    queue.work(({ data }) => data, { pollMs: 50 });
    for (const other of [named, await queue.add(1, { dedupeKey: 'dd' }), await queue.add(1)])
      expect(await queue.result(other)).toBe(1);
    expect((await queue.get(id!))?.state).toBe('waiting');
    for (const tx of [first, second]) await run(tx, 'commit');
    expect([await queue.result(id!), await queue.result(debounced!)]).toEqual([1, 5]);
  });

  test('adds that wait for a transaction leave the pool to the application', async () => {
    const queue = (await open()).queue<number>('held');
    const entries = Array.from({ length: 24 }, (_, data) =>
      data % 2 === 0 ? { data, dedupeKey: `${data}` } : { data, id: `${data}` },
    );
    const tx = await begin();
    const ids = await queue.addMany(entries, { tx });
    const waiting = Promise.all(entries.map(({ data, ...options }) => queue.add(data, options)));
    await pause(100);
    await run(await begin(), 'commit');
    await run(tx, 'commit');
    expect(await waiting).toEqual(ids);
    expect((await queue.counts()).waiting).toBe(entries.length);
  });

  test('overlapping batches agree on their jobs, which run in the order of the first', async () => {
    const queue = (await open()).queue<number>('overlapping', { timeoutMs: 60_000 });
    const orders = [1, 299, 7, 293].map((step) =>
      Array.from({ length: 300 }, (_, index) => ((index + 1) * step) % 300),
    );
    const add = (order: number[]) => queue.addMany(order.map((data) => ({ data, dedupeKey: `product ${data}` })));
    const ids = await Promise.all(orders.map(add));
    for (const each of ids) expect(each.toSorted()).toEqual(ids[0]!.toSorted());
    expect(await queue.cancelAll()).toBe(300);
    await add(orders[2]!);
    const ran: number[] = [];
    await queue.work(({ data }) => void ran.push(data), { concurrentMax: 1 }).stopWhenEmpty();
    expect(ran).toEqual(orders[2]);
  });

  test('a transaction completes its job although the claim was renewed after its snapshot', async () => {
    const shared = await open();
    const queue = shared.queue<number, number>('renewed');
    const extend = vi.spyOn(shared.backend.queues!, 'extend');
    const id = await queue.add(1);
    const completions: number[] = [];
    const worker = queue.work(
      ({ attempt, progress, log, transaction }) =>
        transaction(async (tx) => {
          await run(tx, `select count(*) from ${jobTable}`);
          progress(50);
          log('half');
          extend.mockClear();
          await vi.waitUntil(() => extend.mock.settledResults.some(({ type }) => type === 'fulfilled'), WAIT);
          return attempt;
        }),
      {
        ttlMs: 3000,
        retryDelayMs: () => 0,
        attemptsMax: 2,
        keepMs: HOUR_MS,
        onCompleted: (_, result) => completions.push(result),
      },
    );
    await worker.stopWhenEmpty();
    expect(await queue.get(id)).toMatchObject({ result: 1, progress: 50, log: [{ message: 'half' }] });
    expect(completions).toEqual([1]);
  });
}
