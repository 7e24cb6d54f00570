import { expect, test, vi } from 'vitest';
import { etcd } from '../backends/etcd/index.ts';
import { limitFetch } from '../features/rate-limit/limit-fetch.ts';
import { sleep } from '../runtime/async/time.ts';
import { simulated } from './simulated.fixture.ts';

test('options count that are inherited, as the getters of a class are', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('calls', { max: 10, windowMs: 60_000 });
    await limitFetch(async () => 1, limit, Object.create({ amount: 5 }))('/');
    expect(await limit.remaining()).toBe(5);
    await shared.readWriteLock('stock', Object.create({ ttlMs: 60_000 })).read.acquire();
    expect(await shared.locks()).toMatchObject([{ leftMs: 60_000 }]);
    const outbox = shared.outbox('orders');
    await outbox.send(undefined, { key: 'a', body: 1 });
    void outbox.relay(() => Promise.reject(new Error('no')), Object.create({ attemptsMax: 1 }));
    await sleep(env, 2000);
    expect(await outbox.deadLetters()).toHaveLength(1);
  }));

test('a prefix that has never counted is a warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await etcd(Object.create({ endpoints: ['http://127.0.0.1:1'], prefix: 'shop' })).close();
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('prefix: ignored'), { code: 'QUORATE_OPTIONS' });
});

test('listeners among options are called as their methods', () =>
  simulated(async (shared, env) => {
    const [ofSettings, ofInstances] = [{ onChange: vi.fn() }, { onChange: vi.fn() }];
    const ofJob = { everyMs: 1000, onError: vi.fn() };
    const ofCache = { freshMs: 10, staleMs: 60_000, onError: vi.fn() };
    await (await shared.settings('s', { a: 1 }, ofSettings)).set({ a: 2 });
    await shared.register('web', 1);
    await shared.instances('web', ofInstances);
    await shared.job('j', ofJob, () => Promise.reject(new Error('no')));
    const cache = shared.cache('c', vi.fn().mockResolvedValueOnce(1).mockRejectedValue(new Error('no')), ofCache);
    for (let i = 0; i < 2; i++) await cache.get('a').then(() => sleep(env, 2000));
    for (const each of [ofSettings, ofInstances]) expect(each.onChange.mock.contexts[0]).toBe(each);
    for (const each of [ofJob, ofCache]) expect(each.onError.mock.contexts[0]).toBe(each);
  }));
