import { expect, test } from 'vitest';
import { simulated } from '../../api/simulated.fixture.ts';
import { type Bucket, consumeInWindow, SLOTS } from './bucketed-window.ts';

test('no window exceeds the quota, and a denial is justified by a window that is 1% longer', () =>
  simulated(async (_shared, env) => {
    const [random, quota] = [env.random.stream('calls'), { max: 400, windowMs: 1000 }];
    const admitted: Bucket[] = [];
    const usedSince = (from: number): number =>
      admitted.reduce((sum, [at, amount]) => sum + (at > from ? amount : 0), 0);
    let buckets: readonly Bucket[] = [];
    for (let now = 0; now < 8000; now += random.below(8)) {
      const amount = 1 + random.below(3);
      const step = consumeInWindow(buckets, amount, quota, now);
      const { waitMs } = step.result;
      buckets = step.buckets;
      expect(buckets.length).toBeLessThanOrEqual(SLOTS + 1);
      if (waitMs === 0) admitted.push([now, amount]);
      else {
        expect(usedSince(now - 1010) + amount).toBeGreaterThan(quota.max);
        expect(consumeInWindow(buckets, amount, quota, now + waitMs).result.waitMs).toBe(0);
      }
      expect(usedSince(now - 1000)).toBeLessThanOrEqual(quota.max);
    }
  }));

test('after the clock was set back, calls count for one more window at most', () => {
  const { buckets, result } = consumeInWindow([[9000, 5]], 1, { max: 5, windowMs: 1000 }, 100);
  expect([buckets, result]).toEqual([[[100, 5]], { waitMs: 1000, remaining: 0, resetMs: 1000 }]);
});
