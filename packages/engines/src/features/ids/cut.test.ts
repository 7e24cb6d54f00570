import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('a moment after a silent cut, however long, ids are made again', async () => {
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

test('end() gives back what was won while no answer came', async () => {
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

test('close() gives back the number of a start that it ends', () =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (asked) => acquire(asked).finally(() => sleep(env, 100));
    const starting = shared.ids('orders').catch((error: unknown) => error);
    await sleep(env, 50);
    await shared.close();
    expect(await shared.locks()).toEqual([]);
    expect(await starting).toMatchObject({ code: 'closed', message: 'the coordinator is closing or has been closed' });
  }));

test('a start that is refused half way keeps no number', () =>
  simulated(async (shared, _env, { records }) => {
    records.get = () => Promise.reject(new EngineError('refused', 'no right'));
    await expect(shared.ids('orders')).rejects.toThrow('no right');
    expect(await shared.locks()).toEqual([]);
  }));

test('whenever close() comes, a number is handed out or given back', async () => {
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

test('end() gives the number back though its last write is refused', () =>
  simulated(async (shared, _env, { records }) => {
    const ids = await shared.ids('orders');
    records.put = () => Promise.reject(new EngineError('refused', 'no right'));
    await ids.close();
    expect(await shared.locks()).toEqual([]);
  }));
