import { expect, test, vi } from 'vitest';
import type { WorkflowRuns } from '../api/runs.ts';
import { DAY, simulated } from '../workflow.fixture.ts';
import type { WorkflowFindOptions, WorkflowRunPage } from './filter.ts';

const idsOf = ({ runs }: WorkflowRunPage): string[] => runs.map(({ id }) => id);

async function pagesOf(runs: Pick<WorkflowRuns, 'find'>, options: WorkflowFindOptions): Promise<WorkflowRunPage[]> {
  const pages = [await runs.find(options)];
  while (pages.at(-1)!.next !== undefined) pages.push(await runs.find({ ...options, cursor: pages.at(-1)!.next }));
  return pages;
}

test('pages in the order of the ends match a sorted list, although many runs end in one millisecond', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async () => {});
    const RUNS = 90;
    for (let n = 0; n < RUNS; n++)
      await orders.start(`${n % 3}-${n}`, undefined, { tags: [`t${n % 11}`], delayMs: n % 4 === 0 ? n % 3 : DAY });
    orders.work();
    for (let step = 0; step < RUNS - 10; step++) {
      const n = (step * 37) % RUNS;
      if (n % 4 !== 0) await orders[n % 2 === 0 ? 'cancel' : 'terminate'](`${n % 3}-${n}`);
      if (step % 9 === 0) await pass(1);
    }
    await pass(1000);
    const all = (await orders.find({ limit: 1000 })).runs
      .filter(({ finishedAt }) => finishedAt !== undefined)
      .sort((a, b) => Number(b.finishedAt) - Number(a.finishedAt));
    const finishedSince = all[60]!.finishedAt!;
    const cases: [WorkflowFindOptions, (run: (typeof all)[number]) => boolean][] = [
      [{}, () => true],
      [{ tag: 't3' }, ({ tags }) => tags.includes('t3')],
      [{ state: 'cancelled' }, ({ state }) => state === 'cancelled'],
      [{ idPrefix: '1', finishedSince }, ({ id, finishedAt }) => id.startsWith('1') && finishedAt! >= finishedSince],
    ];
    for (const [filter, isWanted] of cases)
      for (const reverse of [false, true]) {
        const options = { ...filter, orderBy: 'finished', reverse, limit: 4 } as const;
        const expected = all.filter(isWanted).map(({ id }) => id);
        const pages = await pagesOf(orders, options);
        expect(pages.flatMap(idsOf)).toEqual(reverse ? expected.toReversed() : expected);
        expect(idsOf(await orders.find({ ...options, cursor: pages[1]!.previous }))).toEqual(idsOf(pages[0]!));
      }
  }));

test('neither a period nor a rare tag is found by reading the runs that have finished since', () =>
  simulated(async ({ shared, backend, pass }) => {
    const orders = shared.workflow('orders', async () => {});
    const finish = async (id: string, tags: string[] = []): Promise<void> => {
      await orders.start(id, undefined, { tags });
      await orders.cancel(id);
      await pass(1);
    };
    for (const id of ['a', 'b']) await finish(id, ['rare']);
    for (let n = 0; n < 400; n++) await finish(`run-${n}`);
    const finishedUntil = (await orders.find({ idPrefix: 'run-0' })).runs[0]!.finishedAt!;
    const [get, list] = [vi.spyOn(backend.queues, 'get'), vi.spyOn(backend.queues, 'list')];
    const queries: WorkflowFindOptions[] = [
      { finishedUntil },
      { finishedUntil, orderBy: 'finished' },
      { tag: 'rare', orderBy: 'finished' },
    ];
    for (const query of queries) expect(idsOf(await orders.find({ ...query, limit: 5 }))).toEqual(['b', 'a']);
    const listed = list.mock.settledResults.flatMap(({ value }) => value.jobs);
    expect(listed.length + get.mock.calls.flatMap(([, ids]) => ids).length).toBeLessThan(60);
  }));

test('a cursor of another order and an unknown order are refused', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', async () => {});
    for (const id of ['a', 'b']) await orders.start(id);
    const { next: cursor } = await orders.find({ limit: 1 });
    for (const options of [
      { cursor, orderBy: 'finished' },
      { orderBy: 'ended' },
      { reverse: 'yes' },
      { finishedSince: 5 },
    ])
      await expect(orders.find(options as never)).rejects.toMatchObject({ code: 'invalid-argument' });
  }));
