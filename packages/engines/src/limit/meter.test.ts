import { expect, test } from 'vitest';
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
