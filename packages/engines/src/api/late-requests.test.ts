/** A request that has timed out may still be applied, even after the request that was meant to undo it. */

import { expect, test } from 'vitest';
import { claimOf } from '../conformance/coordination/request-claim.ts';
import { sleep } from '../runtime/async/time.ts';
import { EngineError, leaseLost } from '../runtime/errors/engine-error.ts';
import { simulated } from './simulated.fixture.ts';

const away = (outcome: 'unknown' | 'not-applied'): EngineError => new EngineError('unavailable', 'away', { outcome });

test('a lease whose grant was lost is released, however the later attempts fail', () =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = async (request) => {
      await acquire(request);
      leases.acquire = () => Promise.reject(away('not-applied'));
      throw away('unknown');
    };
    await expect(shared.lock('x', { ttlMs: 600_000 }).acquire()).rejects.toThrow('away');
    await sleep(env, 10);
    expect(await shared.locks()).toEqual([]);
  }));

test('a cache releases a load lease that is granted after its timeout', () =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (request) => sleep(env, 3000).then(() => acquire(request));
    expect(await shared.cache('rates', () => 1, { freshMs: 100 }).get('EUR')).toBe(1);
    await sleep(env, 1100);
    expect(await leases.held('cache/')).toEqual([]);
  }));

test("the retry of an idempotent request runs, however late the first attempt's start marker is stored", () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    records.put = (key, value, revision) => {
      records.put = put;
      return sleep(env, 7000).then(() => put(key, value, revision));
    };
    const claim = () => claimOf(shared, 'x', '', undefined, undefined, 'broken off');
    await expect(claim()).rejects.toMatchObject({ retryable: true });
    await sleep(env, 3000);
    expect(await claim()).toHaveProperty('keep');
    await shared.close({ timeoutMs: 0 });
  }));

test('an idempotent request whose lease expires before it starts can be retried', () =>
  simulated(async (shared, _env, { records }) => {
    records.put = (name) => Promise.reject(leaseLost({ name, token: 1n }));
    const claim = claimOf(shared, 'x', '', undefined, undefined, 'broken off');
    await expect(claim).rejects.toMatchObject({ retryable: true, outcome: 'not-applied' });
  }));

test('a full backend does not block a finished once(), and stores the result when it has room', () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    records.put = () => Promise.reject(away('not-applied'));
    await expect(shared.once('x', () => 'paid')).rejects.toMatchObject({ code: 'timed-out', outcome: 'applied' });
    await expect(shared.once('x', () => 'again')).rejects.toMatchObject({ code: 'in-progress' });
    records.put = put;
    await sleep(env, 2000);
    expect(await shared.once('x', () => 'again')).toBe('paid');
  }));

test('a resumed job stays active when a timed-out pause arrives later', () =>
  simulated(async (shared, env, { records }) => {
    const job = await shared.cron('x', { everyMs: 3_600_000 }, () => {});
    const put = records.put.bind(records);
    records.put = (key, value, revision) => {
      records.put = put;
      return sleep(env, 7000).then(() => put(key, value, revision));
    };
    await expect(job.pause()).rejects.toMatchObject({ code: 'timed-out' });
    await job.resume();
    await sleep(env, 3000);
    expect((await shared.cronJobs()).filter(({ isPaused }) => isPaused)).toEqual([]);
    await job.stop();
  }));

test('a rate limit grant that arrives late does not move its call closer to the next window', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin.bind(meters);
    meters.consumeWithin = (...asked) => {
      meters.consumeWithin = consume;
      return consume(...asked).then((spent) => sleep(env, 3000).then(() => spent));
    };
    const limit = shared.limit('x', { max: 1, windowMs: 10_000 });
    const first = await limit.run(() => env.clock.monotonic());
    expect((await limit.run(() => env.clock.monotonic())) - first).toBeGreaterThanOrEqual(10_000);
  }));
