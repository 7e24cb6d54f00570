import { expect, test } from 'vitest';
import { EngineError } from '../engine-error.ts';
import { simulated } from '../simulated.fixture.ts';
import { pause } from '../world.ts';

test('an amount that is always slow to count passes, also while small ones are quick', () =>
  simulated(async (shared, env, { meters }) => {
    const spend = meters.spendWithin!.bind(meters);
    meters.spendWithin = (name, amount, quota) => spend(name, amount, quota).finally(() => pause(env, amount));
    let hasPassed = false;
    const taking = shared.limit('tokens', { max: 2000, windowMs: 10_000 }).take({ amount: 2000, waitMaxMs: 20_000 });
    const passing = taking.then(() => {
      hasPassed = true;
    });
    for (let i = 0; i < 40; i++) await shared.limit('calls', { max: 1, windowMs: 500 }).take();
    expect(hasPassed).toBe(true);
    await passing;
  }));

test('a call whose second count fails is not said to be uncounted', () =>
  simulated(async (shared, env, { meters }) => {
    meters.spendWithin = async () => {
      meters.spendWithin = () => Promise.reject(new EngineError('unavailable', 'away', { outcome: 'not-applied' }));
      await pause(env, 2000);
      return { waitMs: 0 };
    };
    await expect(shared.limit('x', { max: 2, windowMs: 9000 }).take()).rejects.toMatchObject({ outcome: 'unknown' });
  }));

test('a late grant is counted anew each time, when smaller ones were quick in between', () =>
  simulated(async (shared, env, { meters }) => {
    const spend = meters.spendWithin!.bind(meters);
    const delays: number[] = [];
    meters.spendWithin = (name, amount, quota) =>
      spend(name, amount, quota).finally(() => pause(env, delays.pop() ?? 0));
    const limit = shared.limit('x', { max: 5, windowMs: 2000 });
    for (let round = 0; round < 2; round++) {
      delays.push(1200);
      expect(await limit.tryTake({ amount: 5 })).toMatchObject({ taken: false });
      await limit.take();
      await pause(env, 3000);
    }
  }));

test('a slow limit that is made for each call lets its second pass, beside a quick one', () =>
  simulated(async (shared, env, { meters }) => {
    const spend = meters.spendWithin!.bind(meters);
    meters.spendWithin = (name, amount, quota) =>
      spend(name, amount, quota).finally(() => pause(env, name === 'slow' ? 1200 : 0));
    for (const taken of [false, true]) {
      await shared.limit('quick', { max: 1, windowMs: 2000 }).take();
      expect(await shared.limit('slow', { max: 1, windowMs: 2000 }).tryTake()).toMatchObject({ taken });
      await pause(env, 3000);
    }
  }));
