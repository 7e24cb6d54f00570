import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { Coordinator } from '../../coordinator.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('onChange receives earlier changes, and none after close', () =>
  simulated(async (shared, env, { records }) => {
    const other = await shared.settings('shop', { n: 0 });
    await other.set({ n: 1 });
    const told: number[] = [];
    const shop = await shared.settings('shop', { n: 0 }, { onChange: ({ n }) => told.push(n) });
    const get = records.get.bind(records);
    const put = records.put.bind(records);
    records.put = (...asked) => {
      records.get = (key) => sleep(env, 3000).then(() => get(key));
      return put(...asked);
    };
    await other.set({ n: 2 });
    await sleep(env, 2000);
    shop.close();
    await sleep(env, 5000);
    expect(told).toEqual([1]);
    await shared.close();
  }));

test.each(['its own', 'the coordinator'])('a poll that completes after close() changes nothing: %s', (whose) =>
  simulated(async (shared, env, engine) => {
    const { records } = engine;
    const [mine, web] = [await shared.settings('s', { x: 0 }), await shared.instances('web')];
    for (const name of ['get', 'list'] as const) {
      const read = records[name].bind(records);
      vi.spyOn(records, name).mockImplementationOnce((key: string) => sleep(env, 3000).then(() => read(key) as never));
    }
    await sleep(env, 1500);
    for (const each of whose === 'its own' ? [mine, web] : [shared]) await each.close();
    const other = new Coordinator(engine, env);
    await (await other.settings('s', { x: 0 })).set({ x: 9 });
    await other.register('web', 1);
    await sleep(env, 5000);
    expect([mine.values.x, web.all]).toEqual([0, []]);
  }),
);

test('an instance whose registration is refused halfway is not listed', () =>
  simulated(async (shared, _env, { records }) => {
    // Like Consul's, this store cannot set an expiry with a write.
    const put = records.put.bind(records);
    records.put = (key, value, revision, under) => put(key, value, revision, under);
    records.expire = () => Promise.reject(new EngineError('refused', 'no right'));
    await expect(shared.register('web', 1)).rejects.toThrow('no right');
    expect(await records.list('instances/')).toEqual([]);
  }));

test('close() sends only one deletion to a silent backend', () =>
  simulated(async (shared, env, { records }) => {
    await shared.register('web', 1);
    await sleep(env, 100);
    const put = vi.spyOn(records, 'put').mockReturnValue(new Promise(() => {}));
    await shared.close();
    await sleep(env, 30_000);
    expect(put).toHaveBeenCalledOnce();
  }));

test('a registration sets the expiry of its records with their writes, and renews it in time', () =>
  simulated(async (shared, env, { records }) => {
    const [put, expire] = [vi.spyOn(records, 'put'), vi.spyOn(records, 'expire')];
    await using instance = await shared.register('web', 1, { ttlMs: 1000 });
    expect(put.mock.calls.map((call) => call[4])).toEqual([50_000, 50_000]);
    expect(expire).not.toHaveBeenCalled();
    await sleep(env, 30_000);
    expect(expire.mock.calls).toEqual([[`instances/web/value/${instance.id}`, 50_000]]);
    expect(put.mock.calls.slice(2).filter((call) => call[4] === 50_000)).toHaveLength(1);
  }));
