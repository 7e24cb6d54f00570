import type { Coordinator } from '@quorate/engines';
import { expect } from 'vitest';

interface Tables {
  /** Moves that column two hours back. */
  age(table: string, time: string): Promise<unknown>;
  /** A row for each. */
  names(table: string): Promise<readonly unknown[]>;
}

/** Of four customers, the one goes who has not been seen for an hour and whose window is over; not the one who was just reset. `open`: one more instance. */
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
  // Who adds a name has those after it looked at.
  for (const limit of limitsOf('another', 1000)) await limit.acquire();
  for (const table of ['quorate_quota', 'quorate_meter'])
    await expect.poll(() => names(table), { timeout: 20_000 }).toHaveLength(3);
  for (const limit of daily) expect(await limit.remaining()).toBe(2);
  for (const limit of gone) expect(await limit.tryAcquire({ amount: 3 })).toMatchObject({ taken: true });
}

/** A large quota begins with few rows, and gives just its `max` to instances that make it grow together. */
export async function testGrowingQuota<Tx>(
  open: () => Coordinator<Tx>,
  rows: (where: string) => Promise<readonly unknown[]>,
): Promise<void> {
  const quota = () => open().limit('large', { max: 2001, windowMs: 3_600_000, timeoutMs: 60_000 });
  await quota().acquire();
  expect(await rows(`quorate_quota where name = 'large'`)).toHaveLength(100);
  const takeQuarter = async (limit = quota()): Promise<void> => {
    for (let i = 0; i < 10; i++) await limit.acquire({ amount: 50 });
  };
  await Promise.all(Array.from({ length: 4 }, () => takeQuarter()));
  expect(await quota().tryAcquire()).toMatchObject({ taken: false });
}
