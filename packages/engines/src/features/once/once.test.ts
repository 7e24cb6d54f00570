import { describe, expect, test, vi } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { memory } from '../../backends/memory/index.ts';
import { claimOf } from '../../conformance/coordination/request-claim.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { Claim } from './claims.ts';

describe('completed work is not repeated', () => {
  test('if its result cannot be stored', () =>
    simulated(async (shared) => {
      let charges = 0;
      const charge = (): Promise<unknown> => shared.once('charge 7', () => Symbol(++charges));
      await expect(charge()).rejects.toMatchObject({ code: 'invalid-argument', outcome: 'applied' });
      await expect(charge()).rejects.toMatchObject({
        code: 'refused',
        outcome: 'applied',
        message: expect.stringContaining('charge 7 completed'),
      });
      expect(charges).toBe(1);
    }));

  test.each([0, 20_000])('if its result is too large for the backend, after %i ms without renewals', (workMs) =>
    simulated(async (shared, env, { records, leases }) => {
      const put = records.put.bind(records);
      records.put = async (key, value, ...rest) => {
        if (value!.length > 1000) throw new EngineError('refused', 'request is too large', { reason: 'too-large' });
        return put(key, value, ...rest);
      };
      vi.spyOn(leases, 'renew').mockResolvedValue(false);
      let charges = 0;
      const charge = () => shared.once('charge 7', () => sleep(env, workMs).then(() => `${++charges}`.repeat(1000)));
      await expect(charge()).rejects.toMatchObject({ message: 'request is too large', outcome: 'applied' });
      await expect(charge()).rejects.toMatchObject({ code: 'refused', outcome: 'applied' });
      expect(charges).toBe(1);
    }),
  );

  test('if the backend has ended its lease meanwhile', () =>
    simulated(async (shared, _env, { leases }) => {
      const acquire = vi.spyOn(leases, 'acquire');
      let charges = 0;
      const charge = (): Promise<number> =>
        shared.once('charge 7', async () => {
          const { name, attempt } = acquire.mock.lastCall![0];
          await leases.release(name, attempt);
          return ++charges;
        });
      expect([await charge(), await charge()]).toEqual([1, 1]);
    }));

  test('if the backend is unreachable when it ends', () =>
    simulated(async (shared, env, { records, leases }) => {
      const fail = () => Promise.reject(new EngineError('unavailable', 'unreachable'));
      const mocks = [
        vi.spyOn(records, 'put').mockImplementation(fail),
        vi.spyOn(leases, 'renew').mockImplementation(fail),
      ];
      let charges = 0;
      const charge = (): Promise<number> => shared.once('charge 7', () => ++charges, { ttlMs: 200 });
      await expect(charge()).rejects.toMatchObject({ code: 'unavailable', outcome: 'applied' });
      await expect(charge()).rejects.toMatchObject({ code: 'in-progress' });
      for (const mock of mocks) mock.mockRestore();
      await sleep(env, 2000);
      expect([await charge(), charges]).toEqual([1, 1]);
    }));
});

test('running work is not started again in the same process, even if its lease has ended', () =>
  simulated(async (shared, env, { leases }) => {
    vi.spyOn(leases, 'renew').mockResolvedValue(false);
    const first = shared.once('charge 7', () => sleep(env, 1000).then(() => 1), { ttlMs: 50 });
    await sleep(env, 500);
    expect(await shared.locks()).toEqual([]);
    await expect(shared.once('charge 7', () => 2)).rejects.toMatchObject({ code: 'in-progress' });
    expect([await first, await shared.once('charge 7', () => 2)]).toEqual([1, 1]);
  }));

test('the not-applied error of a call inside the work does not claim that the work had no effect', () =>
  simulated(async (shared) => {
    const inner = new EngineError('rate-limited', 'slow down', { outcome: 'not-applied', retryAfterMs: 7 });
    const error: unknown = await shared.once('k', () => Promise.reject(inner)).catch((thrown) => thrown);
    expect(error).toBeInstanceOf(EngineError);
    expect(error).toMatchObject({ code: 'rate-limited', message: 'slow down', retryAfterMs: 7, outcome: 'unknown' });
    expect(inner.outcome).toBe('not-applied');
  }));

test("the application's own error is passed on unchanged", () =>
  simulated(async (shared) => {
    const own = Object.assign(new Error('declined'), { outcome: 'not-applied' });
    await expect(shared.once('k', () => Promise.reject(own))).rejects.toBe(own);
  }));

test('a key has one result even if that of a former holder arrives late', () =>
  simulated(async (shared, _env, { leases, records }) => {
    await shared.once('model', () => 'former');
    const acquire = vi.spyOn(leases, 'acquire');
    const second = shared.once('k', async () => {
      const { name } = acquire.mock.lastCall![0];
      await records.put(name, (await records.get(name.replace(/k$/, 'model')))!.value, 0n);
      return 'second';
    });
    await expect(second).rejects.toMatchObject({ code: 'lease-lost', message: expect.stringMatching(/also run/) });
    expect(await shared.once('k', () => 'third')).toBe('former');
  }));

test('a result that expires while its write is retried is not mistaken for that of another caller', () =>
  simulated(async (shared, _env, { records }) => {
    records.put = async () => ({ stored: false, revision: 1n });
    expect(await shared.once('k', () => 1, { keepMs: 1 })).toBe(1);
  }));

test.each([true, false])('results expire, by a separate request unless put() sets the expiry: %s', (ttlApplied) =>
  simulated(async (shared, env, { records }) => {
    const [put, expire] = [records.put.bind(records), vi.spyOn(records, 'expire')];
    if (!ttlApplied) records.put = (key, value, revision, under) => put(key, value, revision, under);
    const claim = () => claimOf(shared, 'request', 'f', undefined, 1000, 'interrupted');
    await shared.once('k', () => 'old', { keepMs: 1000 });
    await ((await claim()) as Claim).keep('old');
    expect(expire).toHaveBeenCalledTimes(ttlApplied ? 0 : 3);
    await sleep(env, 1001);
    expect(await shared.once('k', () => 'new', { keepMs: 1000 })).toBe('new');
    expect(await claim()).toHaveProperty('keep');
  }),
);

test('a caller that retries without a delay does not keep the work from finishing', async () => {
  const shared = memory();
  const call = () => shared.once('k', () => new Promise((resolve) => setTimeout(resolve, 1, 'done')));
  const first = call();
  let result: unknown;
  for (let i = 0; i < 100_000 && result === undefined; i++) result = await call().catch(() => {});
  expect([result, await first]).toEqual(['done', 'done']);
});
