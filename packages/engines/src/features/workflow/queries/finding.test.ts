import { expect, test, vi } from 'vitest';
import { newJob } from '../../queue-jobs/new-jobs.ts';
import { jobIdOf, queueOf } from '../storage/format/run.ts';
import { DAY, simulated } from '../workflow.fixture.ts';
import type { WorkflowFindOptions } from './filter.ts';

test('the cost of a page follows the most selective condition', () =>
  simulated(async ({ shared, backend }) => {
    const orders = shared.workflow('orders', async () => {});
    await orders.start('rare-1', undefined, { tags: ['common'], key: 'rare' });
    await orders.start('rare-2', undefined, { tags: ['common'], delayMs: DAY });
    await orders.cancel('rare-2');
    for (let n = 0; n < 1500; n++) await orders.start(`run-${n}`, undefined, { tags: ['common'], delayMs: DAY });
    await orders.find();
    const get = vi.spyOn(backend.queues, 'get');
    const filters: WorkflowFindOptions[] = [
      { key: 'rare' },
      { state: 'queued' },
      { state: 'cancelled' },
      { idPrefix: 'rare-1' },
    ];
    for (const filter of filters) expect((await orders.find({ ...filter, tag: 'common' })).runs).toHaveLength(1);
    expect(get.mock.calls.map(([, ids]) => ids.length)).toEqual([1, 1, 1, 1]);
  }));

test('pages in both directions match a plain filter of all runs', () =>
  simulated(async ({ shared, pass }) => {
    const orders = shared.workflow('orders', async () => {});
    for (let n = 0; n < 120; n++) {
      await orders.start(`${n % 3}-${n}`, undefined, { tags: [`t${n % 2}`], key: `k${n % 5}`, delayMs: (n % 4) * DAY });
      if (n % 7 === 0) await orders.cancel(`${n % 3}-${n}`);
      await pass(n % 2);
    }
    const all = (await orders.find({ limit: 1000 })).runs;
    expect(all.map(({ id }) => Number(id.slice(2)))).toEqual(Array.from({ length: 120 }, (_, n) => 119 - n));
    const since = all[100]!.startedAt;
    for (const filter of [
      { state: 'waiting', idPrefix: '1' },
      { tag: 't0', key: 'k1' },
      { idPrefix: '2', since },
    ] as WorkflowFindOptions[]) {
      const expected = all.filter(
        ({ id, state, key, tags, startedAt }) =>
          state === (filter.state ?? state) &&
          key === (filter.key ?? key) &&
          tags[0] === (filter.tag ?? tags[0]) &&
          id.startsWith(filter.idPrefix ?? '') &&
          startedAt >= (filter.since ?? startedAt),
      );
      const pages = [await orders.find({ ...filter, limit: 4 })];
      while (pages.at(-1)!.next) pages.push(await orders.find({ ...filter, limit: 4, cursor: pages.at(-1)!.next }));
      expect(pages.flatMap(({ runs }) => runs)).toEqual(expected);
      for (const [at, page] of pages.slice(1).entries())
        expect(await orders.find({ ...filter, limit: 4, cursor: page.previous })).toEqual(pages[at]);
      const { state: _state, ...conditions } = filter;
      expect((await orders.counts({ ...conditions, limit: 3 })).waiting).toBe(
        Math.min(3, expected.filter(({ state }) => state === 'waiting').length),
      );
    }
  }));

test('runs that were stored without terms are indexed once', () =>
  simulated(async ({ env, shared, backend, open }) => {
    const queue = queueOf('orders');
    for (const id of ['failed', 'terminated', 'large']) {
      const data = JSON.stringify({ format: 1, id, version: 1, input: id === 'large' ? 'x'.repeat(9000) : 0 });
      await backend.queues.add(queue, [
        { ...newJob(env, data, { key: 'k' }), id: jobIdOf('orders', id), isNamed: true },
      ]);
    }
    await backend.queues.cancel(queue, [jobIdOf('orders', 'failed')], { result: '{"state":"failed"}' });
    await backend.queues.cancel(queue, [jobIdOf('orders', 'terminated')]);
    expect(await shared.workflows()).toMatchObject([{ queued: 1, failed: 1, cancelled: 0, terminated: 1 }]);
    const list = vi.spyOn(backend.queues, 'list');
    const { runs } = await open().shared.admin.workflow('orders').find({ key: 'k' });
    expect(runs.map(({ id }) => id)).toEqual(['large', 'terminated', 'failed']);
    expect(list).not.toHaveBeenCalled();
  }));

test('invalid tags, filters and cursors are refused', () =>
  simulated(async ({ shared }) => {
    const orders = shared.workflow('orders', async () => {});
    const calls = [
      orders.start('1', undefined, { tags: 'one' as never }),
      orders.start('1', undefined, { tags: Array.from({ length: 17 }, String) }),
      orders.find({ since: '2027-01-05' as never }),
      orders.find({ cursor: 'page 2' }),
      orders.find({ tags: ['a'] } as never),
      orders.cancelAll({ tag: undefined } as never),
      orders.cancelAll({ idPrefix: '' }),
      orders.cancelAll({ state: 'failed' }),
      orders.redriveAll({ state: 'completed' }),
    ];
    const codes = await Promise.all(calls.map((call) => call.catch(({ code }) => code)));
    expect(codes).toEqual(calls.map(() => 'invalid-argument'));
  }));
