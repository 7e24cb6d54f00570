import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { memory } from './memory/index.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test('hundreds of refusals come without any time passing', async () => {
  const lock = memory().lock('a');
  await using _held = await lock.take();
  for (let i = 0; i < 300; i++) expect(await lock.tryTake()).toBeUndefined();
});

test('a value that is exactly freshMs old stands in for no error', async () => {
  const load = vi.fn().mockResolvedValueOnce('old').mockRejectedValue(new Error('down'));
  const cache = memory().cache('c', load, { freshMs: 60_000 });
  await cache.get('k');
  await vi.advanceTimersByTimeAsync(60_000);
  await expect(cache.get('k')).rejects.toThrow('down');
});
