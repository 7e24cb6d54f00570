import { expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('ids are available again shortly after a partition of any length', async () => {
  for (let cutMs = 9000; cutMs < 15_000; cutMs += 250)
    await simulated(async (shared, env, { leases, records }) => {
      let cut: Promise<void> | undefined;
      const held =
        <A extends unknown[], R>(call: (...args: A) => Promise<R>) =>
        async (...args: A): Promise<R> => {
          await cut;
          return call(...args);
        };
      leases.acquire = held(leases.acquire.bind(leases));
      records.get = held(records.get.bind(records));
      const ids = await shared.ids('orders', { ttlMs: 10_000 });
      cut = sleep(env, cutMs);
      await sleep(env, cutMs + 2000);
      expect(() => ids.next(), `after ${cutMs} ms`).not.toThrow();
    });
});

test('close() releases a worker id that was granted without a response', async () => {
  for (let cutMs = 10_000; cutMs < 40_000; cutMs += 1700)
    await simulated(async (shared, env, { leases }) => {
      const ids = await shared.ids('orders', { ttlMs: 10_000, processesMax: 1 });
      const acquire = leases.acquire.bind(leases);
      const silence = (): Promise<never> => new Promise(() => {});
      leases.acquire = (asked) => acquire(asked).then(silence);
      leases.renew = silence;
      await sleep(env, cutMs);
      await ids.close();
      expect(await shared.locks(), `after ${cutMs} ms`).toEqual([]);
    });
});

test('close() releases the worker id of a start that it interrupts', () =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (asked) => acquire(asked).finally(() => sleep(env, 100));
    const starting = shared.ids('orders').catch((error: unknown) => error);
    await sleep(env, 50);
    await shared.close();
    expect(await shared.locks()).toEqual([]);
    expect(await starting).toMatchObject({ code: 'closed', message: 'the coordinator is closing or has been closed' });
  }));

test('a start that is refused halfway keeps no worker id', () =>
  simulated(async (shared, _env, { records }) => {
    records.get = () => Promise.reject(new EngineError('refused', 'no right'));
    await expect(shared.ids('orders')).rejects.toThrow('no right');
    expect(await shared.locks()).toEqual([]);
  }));

test('whenever close() is called, the worker id is either returned to the caller or released', async () => {
  for (let turns = 0; turns < 100; turns++)
    await simulated(async (shared, env) => {
      shared.ids('orders').then(
        (ids) => ids.close(),
        () => {},
      );
      for (let turn = 0; turn < turns; turn++) await Promise.resolve();
      await shared.close();
      await sleep(env, 100);
      expect(await shared.locks(), `after ${turns} turns`).toEqual([]);
    });
});

test('close() releases the worker id even if its last write is refused', () =>
  simulated(async (shared, _env, { records }) => {
    const ids = await shared.ids('orders');
    records.put = () => Promise.reject(new EngineError('refused', 'no right'));
    await ids.close();
    expect(await shared.locks()).toEqual([]);
  }));

test('ready() resolves with a new worker id, and rejects after close', () =>
  simulated(async (shared, env, { records }) => {
    const ids = await shared.ids('orders', { ttlMs: 1000 });
    const before = BigInt(ids.next());
    const away = vi.spyOn(records, 'get').mockRejectedValue(new EngineError('unavailable', 'away'));
    await sleep(env, 3000);
    expect(() => ids.next()).toThrow('has lost its worker id');
    await expect(ids.ready({ signal: AbortSignal.abort('enough') })).rejects.toBe('enough');
    void sleep(env, 2000).then(() => away.mockRestore());
    await Promise.all([ids.ready(), ids.ready()]);
    expect(BigInt(ids.next())).toBeGreaterThan(before);
    await ids.close();
    await expect(ids.ready()).rejects.toMatchObject({ code: 'closed' });
  }));

test('ready() rejects on a permanent error instead of waiting', () =>
  simulated(async (shared, _env, { leases }) => {
    leases.acquire = () => Promise.reject(new TypeError('no certificate'));
    await expect(shared.ids('orders')).rejects.toThrow('no certificate');
  }));

test('a worker id is acquired even if that takes several slow round trips', () =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (request) => sleep(env, 4000).then(() => acquire(request));
    const ids = await Promise.race([shared.ids('orders'), sleep(env, 20_000)]);
    expect(ids?.next()).toBeDefined();
  }));
