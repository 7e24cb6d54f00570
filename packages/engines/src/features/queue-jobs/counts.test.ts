import { expect, test } from 'vitest';
import type { QueueCounts, StateLimits } from '../../ports/queue-store.ts';
import { countsUpTo } from './counts.ts';

const JOBS = { waiting: 300_000, delayed: 0, running: 0, completed: 1_000_000, dead: 7, cancelled: 0 };

const store = {
  async counts(_queue: string, limit: number, enough: StateLimits = {}): Promise<QueueCounts> {
    const counts = Object.entries(JOBS).map(([state, count]) => [
      state,
      Math.min(count, Reflect.get(enough, state) ?? limit),
    ]);
    return { ...Object.fromEntries(counts), isPaused: false };
  },
};

test('by default only the count of finished jobs stops, and the result says so', async () => {
  expect(await countsUpTo(store, 'mail', undefined)).toMatchObject({
    ...JOBS,
    completed: 100_000,
    capped: ['completed'],
  });
  expect(await countsUpTo(store, 'mail', 2_000_000)).toEqual({ ...JOBS, isPaused: false });
});
