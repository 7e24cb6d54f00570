import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';

test('an amount that is always slow to count passes, also while small ones are quick', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin!.bind(meters);
    meters.consumeWithin = (name, amount, quota) => consume(name, amount, quota).finally(() => sleep(env, amount));
    let hasPassed = false;
    const taking = shared.limit('tokens', { max: 2000, windowMs: 10_000 }).acquire({ amount: 2000, waitMaxMs: 20_000 });
    const passing = taking.then(() => {
      hasPassed = true;
    });
    for (let i = 0; i < 40; i++) await shared.limit('calls', { max: 1, windowMs: 500 }).acquire();
    expect(hasPassed).toBe(true);
    await passing;
  }));

test('a call whose second count fails is not said to be uncounted', () =>
  simulated(async (shared, env, { meters }) => {
    meters.consumeWithin = async () => {
      meters.consumeWithin = () => Promise.reject(new EngineError('unavailable', 'away', { outcome: 'not-applied' }));
      await sleep(env, 2000);
      return { waitMs: 0 };
    };
    await expect(shared.limit('x', { max: 2, windowMs: 9000 }).acquire()).rejects.toMatchObject({ outcome: 'unknown' });
  }));

test('a late grant is counted anew each time, when smaller ones were quick in between', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin!.bind(meters);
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

test('a slow limit that is made for each call lets its second pass, beside a quick one', () =>
  simulated(async (shared, env, { meters }) => {
    const consume = meters.consumeWithin!.bind(meters);
    meters.consumeWithin = (name, amount, quota) =>
      consume(name, amount, quota).finally(() => sleep(env, name === 'slow' ? 1200 : 0));
    for (const taken of [false, true]) {
      await shared.limit('quick', { max: 1, windowMs: 2000 }).acquire();
      expect(await shared.limit('slow', { max: 1, windowMs: 2000 }).tryAcquire()).toMatchObject({ taken });
      await sleep(env, 3000);
    }
  }));
