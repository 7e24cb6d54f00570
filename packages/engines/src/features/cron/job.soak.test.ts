import { expect, test } from 'vitest';
import { nightShift } from './night-shift.fixture.ts';

const SEEDS = Array.from({ length: 1000 }, (_, i) => BigInt(i + 1));

test('a thousand seeds: with one attempt nothing begins twice', async () => {
  for (const seed of SEEDS) {
    const { begun } = await nightShift({ seed, isTroubled: true, attemptsMax: 1 });
    for (const [at, times] of begun) expect(times, `seed ${seed}, ${at}`).toBe(1);
  }
});

test('a thousand seeds: no time is left out when all that were missed are made up for', async () => {
  for (const seed of SEEDS) {
    const { done, times, earlyMs } = await nightShift({ seed, isTroubled: true, missed: 'all', attemptsMax: 1000 });
    for (const at of times.slice(0, -1)) expect(done.get(at) ?? 0, `seed ${seed}, ${at}`).toBeGreaterThan(0);
    expect(earlyMs, `seed ${seed}`).toBe(0);
  }
});
