import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { memory } from '../backends/memory/index.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('hundreds of refusals need no time to pass, and leave no timer', async () => {
  const lock = memory().lock('a');
  await using _held = await lock.acquire();
  await vi.advanceTimersByTimeAsync(0);
  const timers = vi.getTimerCount();
  for (let i = 0; i < 300; i++) expect(await lock.tryAcquire()).toBeUndefined();
  expect(vi.getTimerCount()).toBe(timers);
});

test('a value that is exactly freshMs old does not replace an error', async () => {
  const load = vi.fn().mockResolvedValueOnce('old').mockRejectedValue(new Error('down'));
  const cache = memory().cache('c', load, { freshMs: 60_000 });
  await cache.get('k');
  await vi.advanceTimersByTimeAsync(60_000);
  await expect(cache.get('k')).rejects.toThrow('down');
});

test('invalidate needs no timer, whenever it meets a refresh', async () => {
  for (let turns = 0; turns < 80; turns++) {
    let value = 'old';
    const cache = memory().cache('c', () => value, { freshMs: 1000, staleMs: 60_000 });
    await cache.get('k');
    await vi.advanceTimersByTimeAsync(2000);
    await cache.get('k');
    for (let i = 0; i < turns; i++) await undefined;
    value = 'new';
    await cache.invalidate('k');
    await vi.advanceTimersByTimeAsync(0);
    expect(await cache.get('k')).toBe('new');
  }
});
