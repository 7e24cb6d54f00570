import { describe, expect, test } from 'vitest';
import { EVERY_MS, nightShift } from './night-shift.fixture.ts';

const SEEDS = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));

describe('a job that all instances share', () => {
  test('runs once for each time, when it is that time for the engine, with clocks that are hours off', async () => {
    for (const seed of SEEDS.slice(0, 5)) {
      const { begun, done, earlyMs, lateMs, times, history } = await nightShift({ seed, isTroubled: false });
      expect(times.length, `seed ${seed}`).toBeGreaterThan(20);
      expect(times.map((at) => [begun.get(at), done.get(at)])).toEqual(times.map(() => [1, 1]));
      expect(earlyMs).toBe(0);
      expect(lateMs).toBeLessThan(500);
      expect(history.every(({ outcome, attempts }) => outcome === 'done' && attempts === 1)).toBe(true);
    }
  });

  test('with one attempt never begins twice for one time, whatever stands still, dies or gets lost', async () => {
    let begunTimes = 0;
    for (const seed of SEEDS) {
      const { begun, complaints } = await nightShift({ seed, isTroubled: true, attemptsMax: 1 });
      expect(complaints, `seed ${seed}`).toEqual([]);
      for (const [at, times] of begun) expect(times, `seed ${seed}, ${at}`).toBe(1);
      begunTimes += begun.size;
    }
    expect(begunTimes).toBeGreaterThan(300);
  });

  test('leaves out no time when all that were missed are made up for', async () => {
    let [repeated, all] = [0, 0];
    for (const seed of SEEDS) {
      const options = { seed, isTroubled: true, missed: 'all', attemptsMax: 1000 } as const;
      const { done, times, earlyMs, history } = await nightShift(options);
      for (const at of times.slice(0, -1)) expect(done.get(at) ?? 0, `seed ${seed}, ${at}`).toBeGreaterThan(0);
      expect(earlyMs).toBe(0);
      expect(history[0]!.scheduledAt.getTime()).toBe(times.at(-1));
      expect(times.length * EVERY_MS, `seed ${seed}`).toBeGreaterThan(200_000);
      repeated += [...done.values()].filter((count) => count > 1).length;
      all += times.length;
    }
    // What its process did not live to write down is done again.
    expect(repeated).toBeGreaterThan(0);
    expect(repeated / all).toBeLessThan(0.1);
  });
});
