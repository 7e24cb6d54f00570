import { setTimeout } from 'node:timers/promises';
import type { Coordinator } from '@quorate/engines';
import { expect, test } from 'vitest';

/** For engines whose client would send all that it is given, before any renewal. */
export async function expectFewLeavers(shared: Coordinator): Promise<void> {
  const { leases } = shared.backend;
  const acquire = leases.acquire.bind(leases);
  let [underWay, most] = [0, 0];
  leases.acquire = async (request) => {
    most = Math.max(most, ++underWay);
    await setTimeout(500);
    return acquire(request).finally(() => underWay--);
  };
  const impatience = new AbortController();
  const takes = Array.from({ length: 1000 }, (_, i) => shared.lock(`left ${i}`).acquire({ signal: impatience.signal }));
  await setTimeout(0);
  impatience.abort();
  await Promise.allSettled(takes);
  await shared.lock('patient').run(() => {});
  expect(most).toBe(leases.maxConcurrentAcquires);
  await expect.poll(() => shared.locks('left '), { timeout: 20_000 }).toEqual([]);
}

/** For engines that keep their waiters in order. */
export function testNoHerd(open: () => Coordinator | Promise<Coordinator>): void {
  test('of many who give up at different locks, few have asked', async () => {
    await using shared = await open();
    await expectFewLeavers(shared);
  });

  test('a lock that is given back wakes the next in line alone, also behind one who has left', async () => {
    await using shared = await open();
    const { leases } = shared.backend;
    const attempts = [0, 1, 2, 3, 4].map((at) => String(at).repeat(24));
    for (const attempt of attempts) await leases.acquire({ name: 'herd', attempt, ttlMs: 10_000, waits: true });
    const stop = new AbortController();
    const woken = new Set<number>();
    const listening = Promise.allSettled(
      [2, 3, 4].map(async (at) => {
        for await (const _ of leases.released!('herd', stop.signal, attempts[at])) woken.add(at);
      }),
    );
    const wokenBy = async (at: number): Promise<number[]> => {
      await setTimeout(300);
      woken.delete(2);
      await leases.release('herd', attempts[at]!);
      await expect.poll(() => woken.size, { timeout: 8000 }).toBeGreaterThan(0);
      await setTimeout(300);
      return [...woken];
    };
    await setTimeout(300);
    await leases.release('herd', attempts[1]!);
    expect(await wokenBy(0)).toEqual([2]);
    expect((await wokenBy(2)).filter((at) => at !== 2)).toEqual([3]);
    stop.abort();
    await listening;
    for (const attempt of attempts) await leases.release('herd', attempt);
  });
}
