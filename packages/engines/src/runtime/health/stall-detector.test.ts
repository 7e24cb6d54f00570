/** A question that was given up may be carried out all the same, and later than what was to undo it. */
import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../async/time.ts';
import { EngineError, leaseLost } from '../errors/engine-error.ts';

const away = (outcome: 'unknown' | 'not-applied'): EngineError => new EngineError('unavailable', 'away', { outcome });

test('a take whose answer was lost is given back, whatever the attempts after it have failed with', () =>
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

test('the turn to fetch that a cache gets after it has given up is given back', () =>
  simulated(async (shared, env, { leases }) => {
    const acquire = leases.acquire.bind(leases);
    leases.acquire = (request) => sleep(env, 3000).then(() => acquire(request));
    expect(await shared.cache('rates', () => 1, { freshMs: 100 }).get('EUR')).toBe(1);
    await sleep(env, 1100);
    expect(await leases.held('cache/')).toEqual([]);
  }));

test('a request that was told to come again is carried out then, however late its beginning was noted', () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    records.put = (key, value, revision) => {
      records.put = put;
      return sleep(env, 7000).then(() => put(key, value, revision));
    };
    const claim = () => shared.claim('x', '', undefined, undefined, 'broken off');
    await expect(claim()).rejects.toMatchObject({ retryable: true });
    await sleep(env, 3000);
    expect(await claim()).toHaveProperty('keep');
    await shared.close({ timeoutMs: 0 });
  }));

test('a request whose lease is over before it has begun is told to come again', () =>
  simulated(async (shared, _env, { records }) => {
    records.put = (name) => Promise.reject(leaseLost({ name, token: 1n }));
    const claim = shared.claim('x', '', undefined, undefined, 'broken off');
    await expect(claim).rejects.toMatchObject({ retryable: true, outcome: 'not-applied' });
  }));

test('a full engine holds up no caller whose work is done, and gets the answer when it has room', () =>
  simulated(async (shared, env, { records }) => {
    const put = records.put.bind(records);
    records.put = () => Promise.reject(away('not-applied'));
    await expect(shared.once('x', () => 'paid')).rejects.toMatchObject({ code: 'timed-out', outcome: 'applied' });
    await expect(shared.once('x', () => 'again')).rejects.toMatchObject({ code: 'in-progress' });
    records.put = put;
    await sleep(env, 2000);
    expect(await shared.once('x', () => 'again')).toBe('paid');
  }));

test('a job that is resumed stays so when a pause that has timed out arrives later', () =>
  simulated(async (shared, env, { records }) => {
    const job = await shared.job('x', { everyMs: 3_600_000 }, () => {});
    const put = records.put.bind(records);
    records.put = (key, value, revision) => {
      records.put = put;
      return sleep(env, 7000).then(() => put(key, value, revision));
    };
    await expect(job.pause()).rejects.toMatchObject({ code: 'timed-out' });
    await job.resume();
    await sleep(env, 3000);
    expect((await shared.jobs()).filter(({ isPaused }) => isPaused)).toEqual([]);
    await job.stop();
  }));

test('calls whose answer comes late are no nearer to those of the next window', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin!.bind(meters);
    meters.consumeWithin = (...asked) => {
      meters.consumeWithin = consume;
      return consume(...asked).then((spent) => sleep(env, 3000).then(() => spent));
    };
    const limit = shared.limit('x', { max: 1, windowMs: 10_000 });
    const first = await limit.run(() => env.clock.monotonic());
    expect((await limit.run(() => env.clock.monotonic())) - first).toBeGreaterThanOrEqual(10_000);
  }));
