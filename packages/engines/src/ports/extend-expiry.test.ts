import { World } from '@quorate/sim/world';
import { expect, test, vi } from 'vitest';
import { memory } from '../backends/memory/index.ts';
import { claimOf } from '../conformance/coordination/request-claim.ts';
import type { Coordinator } from '../coordinator.ts';
import { sleep } from '../runtime/async/time.ts';
import type { RecordStore } from './backend.ts';

/** Runs on a backend that sweeps expired records after every write. */
function swept(run: (shared: Coordinator, minute: () => Promise<void>) => Promise<void>): Promise<void> {
  const world = new World({ seed: 1n });
  const node = world.node('a');
  node.start(() => {});
  const called = node.call((env) => {
    const shared = memory(env);
    const { records } = shared.backend;
    const put = records.put.bind(records);
    records.put = (key, ...rest) => put(key, ...rest).finally(() => records.removeIfOver!(key));
    return run(shared, () => sleep(env, 60_000));
  });
  return world.settle(called, 600_000);
}

test('a reloaded value does not expire with its predecessor', () =>
  swept(async (shared, minute) => {
    let loads = 0;
    const get = () => shared.cache('rates', null, { freshMs: 30_000 }).get('EUR', { load: () => ++loads });
    await get();
    await minute();
    expect([await get(), await get()]).toEqual([2, 2]);
    expect(await shared.backend.records.list('cache/')).toHaveLength(1);
  }));

test('the result of work that took longer than keepMs does not expire early', () =>
  swept(async (shared, minute) => {
    const claim = () => claimOf(shared, 'k', 'body', undefined, 30_000, 'broken off');
    const first = await claim();
    await minute();
    if (typeof first !== 'string') await first.keep('paid');
    expect(await claim()).toBe('paid');
  }));

test('a fresh value whose record was deleted is loaded on demand', () =>
  swept(async (shared) => {
    let loads = 0;
    const get = () => shared.cache('rates', null, { freshMs: 3_600_000 }).get('EUR', { load: () => ++loads });
    await get();
    const { records } = shared.backend;
    for (const { key, revision } of await records.list('cache/')) await records.put(key, undefined, revision);
    expect(await get()).toBe(2);
  }));

test('invalidating a value during its load does not shorten the expiry of the next one', () =>
  swept(async (shared, minute) => {
    using expire = vi.spyOn(shared.backend.records as Required<RecordStore>, 'expire');
    using put = vi.spyOn(shared.backend.records, 'put');
    const options = { freshMs: 3_600_000, loadMs: 200_000 };
    const load = () =>
      minute()
        .then(minute)
        .then(() => 1);
    const open = () => shared.cache('rates', load, options);
    await Promise.all([open().get('EUR'), minute().then(() => open().invalidate('EUR'))]);
    const writes = put.mock.calls.filter(([key, value]) => key === 'cache/rates/EUR' && value !== undefined);
    const expiries = [...writes.map((call) => call[4]), ...expire.mock.calls.map(([, afterMs]) => afterMs)];
    expect(new Set(expiries)).toEqual(new Set([3_601_000]));
  }));
