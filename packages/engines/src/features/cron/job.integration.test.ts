import { describe, expect, test } from 'vitest';
import { EVERY_MS, simulateJob } from './faulty-instances.fixture.ts';

const SEEDS = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));

describe('a job shared by several instances', () => {
  test("runs once per scheduled time by the server's clock, although the instances' clocks are hours off", async () => {
    for (const seed of SEEDS.slice(0, 5)) {
      const { begun, done, earlyMs, lateMs, times, history } = await simulateJob({ seed, isTroubled: false });
      expect(times.length, `seed ${seed}`).toBeGreaterThan(20);
      expect(times.map((at) => [begun.get(at), done.get(at)])).toEqual(times.map(() => [1, 1]));
      expect(earlyMs).toBe(0);
      expect(lateMs).toBeLessThan(500);
      expect(history.every(({ outcome, attempts }) => outcome === 'done' && attempts === 1)).toBe(true);
    }
  });

  test('with one attempt never starts a run twice, despite pauses, crashes and lost messages', async () => {
    let begunTimes = 0;
    for (const seed of SEEDS) {
      const { begun, complaints } = await simulateJob({ seed, isTroubled: true, attemptsMax: 1 });
      expect(complaints, `seed ${seed}`).toEqual([]);
      for (const [at, times] of begun) expect(times, `seed ${seed}, ${at}`).toBe(1);
      begunTimes += begun.size;
    }
    expect(begunTimes).toBeGreaterThan(300);
  });

  test('with missed: all skips no scheduled time', async () => {
    let [repeated, all] = [0, 0];
    for (const seed of SEEDS) {
      const options = { seed, isTroubled: true, missed: 'all', attemptsMax: 1000 } as const;
      const { done, times, earlyMs, history } = await simulateJob(options);
      for (const at of times.slice(0, -1)) expect(done.get(at) ?? 0, `seed ${seed}, ${at}`).toBeGreaterThan(0);
      expect(earlyMs).toBe(0);
      expect(history[0]!.scheduledAt.getTime()).toBe(times.at(-1));
      expect(times.length * EVERY_MS, `seed ${seed}`).toBeGreaterThan(200_000);
      repeated += [...done.values()].filter((count) => count > 1).length;
      all += times.length;
    }
    // A run is repeated if its process crashed before recording the result.
    expect(repeated).toBeGreaterThan(0);
    expect(repeated / all).toBeLessThan(0.1);
  });
});
