import { Instant } from '@quorate/patterns/base';
import { expect, test, vi } from 'vitest';
import { GLOBALS } from './globals.ts';

test('timers support delays of months, and an infinite delay', async () => {
  vi.useFakeTimers();
  try {
    const fired: string[] = [];
    const inDays = (days: number, name: string): Disposable =>
      GLOBALS.timers.at(Instant.add(GLOBALS.clock.monotonic(), days * 86_400_000), () => fired.push(name));
    inDays(60, 'later');
    inDays(1, 'tomorrow');
    inDays(Number.POSITIVE_INFINITY, 'never');
    inDays(60, 'cancelled')[Symbol.dispose]();
    await vi.advanceTimersByTimeAsync(59 * 86_400_000);
    expect(fired).toEqual(['tomorrow']);
    await vi.advanceTimersByTimeAsync(86_400_000);
    expect(fired).toEqual(['tomorrow', 'later']);
    expect(vi.getTimerCount()).toBe(0);
  } finally {
    vi.useRealTimers();
  }
});
