import { describe, expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import type { Coordinator } from '../../coordinator.ts';
import type { RateLimitStore } from '../../ports/backend.ts';
import { type EngineEnv, sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('a large amount that is always slow to count is admitted while small ones are fast', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin.bind(meters);
    meters.consumeWithin = (name, amount, quota) => consume(name, amount, quota).finally(() => sleep(env, amount));
    let hasPassed = false;
    const acquiring = shared
      .limit('tokens', { max: 2000, windowMs: 10_000 })
      .acquire({ amount: 2000, waitMaxMs: 20_000 });
    const passing = acquiring.then(() => {
      hasPassed = true;
    });
    for (let i = 0; i < 40; i++) await shared.limit('calls', { max: 1, windowMs: 500 }).acquire();
    expect(hasPassed).toBe(true);
    await passing;
  }));

test('the outcome is unknown if a recount fails', () =>
  simulated(async (shared, env, { meters }) => {
    meters.consumeWithin = async () => {
      meters.consumeWithin = () => Promise.reject(new EngineError('unavailable', 'away', { outcome: 'not-applied' }));
      await sleep(env, 2000);
      return { waitMs: 0 };
    };
    await expect(shared.limit('x', { max: 2, windowMs: 9000 }).acquire()).rejects.toMatchObject({ outcome: 'unknown' });
  }));

test('every late grant is recounted if fast ones came in between', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin.bind(meters);
    const delays: number[] = [];
    meters.consumeWithin = (name, amount, quota) =>
      consume(name, amount, quota).finally(() => sleep(env, delays.pop() ?? 0));
    const limit = shared.limit('x', { max: 5, windowMs: 2000 });
    for (let round = 0; round < 2; round++) {
      delays.push(1200);
      expect(await limit.tryAcquire({ amount: 5 })).toMatchObject({ taken: false });
      await limit.acquire();
      await sleep(env, 3000);
    }
  }));

test('a slow limit that is created per call admits its second call while another limit is fast', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin.bind(meters);
    meters.consumeWithin = (name, amount, quota) =>
      consume(name, amount, quota).finally(() => sleep(env, name.startsWith('slow') ? 1200 : 0));
    for (const taken of [false, true]) {
      await shared.limit('quick', { max: 1, windowMs: 2000 }).acquire();
      expect(await shared.limit('slow', { max: 1, windowMs: 2000 }).tryAcquire()).toMatchObject({ taken });
      await sleep(env, 3000);
    }
  }));

describe('a quota whose backend takes 1.2 s to count', () => {
  const slow = (work: (shared: Coordinator, env: EngineEnv) => Promise<void>): Promise<void> =>
    simulated((shared, env, { meters }) => {
      const consumeWithin = meters.consumeWithin.bind(meters);
      meters.consumeWithin = (...requests) =>
        consumeWithin(...requests).then((result) => sleep(env, result.waitMs === 0 ? 1200 : 0).then(() => result));
      return work(shared, env);
    });

  test('counts a call once if its window is a day', () =>
    slow(async (shared) => {
      const limit = shared.limit('x', { max: 100, windowMs: 86_400_000 });
      expect([await limit.tryAcquire({ amount: 60 }), await limit.remaining()]).toMatchObject([{ taken: true }, 40]);
    }));

  test('admits each customer after the first', () =>
    slow(async (shared) => {
      const taken: boolean[] = [];
      for (const name of 'abcd')
        taken.push((await shared.limit(name, { max: 1, windowMs: 60_000 }).tryAcquire()).taken);
      expect(taken).toEqual([false, true, true, true]);
    }));

  test('admits one call per window after the first window', () =>
    slow(async (shared, env) => {
      const limit = shared.limit('x', { max: 1, windowMs: 3000 });
      const times = [env.clock.monotonic()];
      for (const _ of [1, 2, 3]) await limit.acquire().then(() => times.push(env.clock.monotonic()));
      for (const i of [1, 2, 3]) {
        expect(times[i]! - times[i - 1]!).toBeGreaterThanOrEqual(3000);
        expect(times[i]! - times[i - 1]!).toBeLessThan(9000);
      }
    }));
});

test('a late grant for a key is counted once', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeBucketed.bind(meters);
    meters.consumeBucketed = (...request) => consume(...request).finally(() => sleep(env, 1500));
    const limit = shared.limit('api', { max: 1, windowMs: 60_000 });
    expect(await limit.tryAcquire({ key: 'ann' })).toMatchObject({ taken: true });
  }));

test('preparatory statements do not make a grant late', () =>
  simulated(async (shared, env, backend) => {
    const meters: RateLimitStore = backend.meters;
    const consumeWithin = meters.consumeWithin.bind(meters);
    meters.consumeWithin = async (name, amount, quota, again) => {
      await sleep(env, 1200);
      again?.();
      return consumeWithin(name, amount, quota);
    };
    expect(await shared.limit('x', { max: 1, windowMs: 60_000 }).tryAcquire()).toMatchObject({ taken: true });
  }));
