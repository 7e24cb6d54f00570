import { expect, test } from 'vitest';
import { simulateJob } from './faulty-instances.fixture.ts';

const SEEDS = Array.from({ length: 1000 }, (_, i) => BigInt(i + 1));

test('1,000 seeds: with one attempt, no run starts twice', async () => {
  for (const seed of SEEDS) {
    const { begun } = await simulateJob({ seed, isTroubled: true, attemptsMax: 1 });
    for (const [at, times] of begun) expect(times, `seed ${seed}, ${at}`).toBe(1);
  }
});

test('1,000 seeds: with missed: all, no scheduled time is skipped', async () => {
  for (const seed of SEEDS) {
    const { done, times, earlyMs } = await simulateJob({ seed, isTroubled: true, missed: 'all', attemptsMax: 1000 });
    for (const at of times.slice(0, -1)) expect(done.get(at) ?? 0, `seed ${seed}, ${at}`).toBeGreaterThan(0);
    expect(earlyMs, `seed ${seed}`).toBe(0);
  }
});
