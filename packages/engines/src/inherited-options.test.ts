import { expect, test, vi } from 'vitest';
import { etcd } from './etcd/index.ts';
import { limitFetch } from './limit/limit-fetch.ts';
import { simulated } from './simulated.fixture.ts';
import { pause } from './world.ts';

test('options count that are inherited, as the getters of a class are', () =>
  simulated(async (shared, env) => {
    const limit = shared.limit('calls', { max: 10, windowMs: 60_000 });
    await limitFetch(async () => 1, limit, Object.create({ amount: 5 }))('/');
    expect(await limit.left()).toBe(5);
    await shared.readWriteLock('stock', Object.create({ ttlMs: 60_000 })).read.take();
    expect(await shared.locks()).toMatchObject([{ leftMs: 60_000 }]);
    const outbox = shared.outbox('orders');
    await outbox.send(undefined, { key: 'a', body: 1 });
    void outbox.relay(() => Promise.reject(new Error('no')), Object.create({ attemptsMax: 1 }));
    await pause(env, 2000);
    expect(await outbox.parked()).toHaveLength(1);
  }));

test('a prefix that has never counted is a warning', async () => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  await etcd(Object.create({ endpoints: ['http://127.0.0.1:1'], prefix: 'shop' })).close();
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('prefix: not used'), { code: 'QUORATE_OPTIONS' });
});
