import type { Coordinator } from '@quorate/engines';
import { expect } from 'vitest';

interface Tables {
  /** Moves the given time column two hours back. */
  age(table: string, time: string): Promise<unknown>;
  /** Returns one row per distinct name in the table. */
  names(table: string): Promise<readonly unknown[]>;
}

/**
 * Checks that, of four limits, only the one that has been unused for an hour and whose window has passed is removed. A
 * limit that was just reset stays. `open` creates another coordinator.
 */
export async function testUnusedLimits<Tx>(open: () => Coordinator<Tx>, { age, names }: Tables): Promise<void> {
  const limitsOf = (name: string, windowMs: number, shared = open()) => [
    shared.limit(name, { max: 3, windowMs }),
    shared.limit(name, { perSecond: 1000 / windowMs, burst: 3 }),
  ];
  const [gone, daily, reset] = [
    limitsOf('gone', 1000),
    limitsOf('daily', 86_400_000),
    limitsOf('forgiven', 86_400_000),
  ];
  for (const limit of [...gone, ...daily, ...reset]) await limit.acquire();
  await age('quorate_quota', 'free_at');
  await age('quorate_meter', 'tat');
  for (const limit of reset) await limit.reset();
  // Adding a name triggers the cleanup of the names that sort after it.
  for (const limit of limitsOf('another', 1000)) await limit.acquire();
  for (const table of ['quorate_quota', 'quorate_meter'])
    await expect.poll(() => names(table), { timeout: 20_000 }).toHaveLength(3);
  for (const limit of daily) expect(await limit.remaining()).toBe(2);
  for (const limit of gone) expect(await limit.tryAcquire({ amount: 3 })).toMatchObject({ taken: true });
}

/** Checks that a large quota starts with few rows, and grants exactly `max` to instances that grow it concurrently. */
export async function testGrowingQuota<Tx>(
  open: () => Coordinator<Tx>,
  rows: (where: string) => Promise<readonly unknown[]>,
): Promise<void> {
  const quota = () => open().limit('large', { max: 2001, windowMs: 3_600_000, timeoutMs: 60_000 });
  await quota().acquire();
  expect(await rows(`quorate_quota where name = 'large@2001/3600000'`)).toHaveLength(100);
  const takeQuarter = async (limit = quota()): Promise<void> => {
    for (let i = 0; i < 10; i++) await limit.acquire({ amount: 50 });
  };
  await Promise.all(Array.from({ length: 4 }, () => takeQuarter()));
  expect(await quota().tryAcquire()).toMatchObject({ taken: false });
}
