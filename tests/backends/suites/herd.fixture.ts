import { setTimeout } from 'node:timers/promises';
import type { Coordinator } from '@quorate/engines';
import { expect, test, vi } from 'vitest';

/**
 * Checks that few of 1,000 cancelled acquisitions are in flight at once. This matters for engines whose client would
 * send all queued requests before any lease renewal.
 */
export async function expectBoundedAcquires(shared: Coordinator): Promise<void> {
  const { leases } = shared.backend;
  const acquire = leases.acquire.bind(leases);
  let [inFlight, peak] = [0, 0];
  leases.acquire = async (request) => {
    peak = Math.max(peak, ++inFlight);
    await setTimeout(500);
    return acquire(request).finally(() => inFlight--);
  };
  const cancellation = new AbortController();
  const acquisitions = Array.from({ length: 1000 }, (_, i) =>
    shared.lock(`left ${i}`).acquire({ signal: cancellation.signal }),
  );
  await setTimeout(0);
  cancellation.abort();
  await Promise.allSettled(acquisitions);
  await shared.lock('patient').run(() => {});
  expect(peak).toBe(leases.maxConcurrentAcquires);
  await vi.waitFor(async () => expect(await shared.locks('left ')).toEqual([]), { timeout: 20_000 });
}

/** Defines tests against thundering herds, for engines that queue their waiters. */
export function testNoHerd(open: () => Coordinator | Promise<Coordinator>): void {
  test('when many callers cancel on different locks, few requests are in flight at once', async () => {
    await using shared = await open();
    await expectBoundedAcquires(shared);
  });

  test('releasing a lock wakes only the next waiter, even if an earlier waiter has left the queue', async () => {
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
      await vi.waitFor(() => expect(woken.size).toBeGreaterThan(0), { timeout: 8000 });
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
