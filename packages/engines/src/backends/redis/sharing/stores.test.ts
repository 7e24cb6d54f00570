import { expect, test, vi } from 'vitest';
import { redis } from '../index.ts';

test.each([
  [{ ttl: 5000 }, 1],
  [5000, 1],
  [{ ttlMs: 5000, copies: 2 }, 0],
])('calls with the options %j raise %i warnings', async (options, times) => {
  using warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const store = redis({ call: async () => 1 }, { eviction: 'accept' }).store('codes', { type: 'expiring' });
  for (const key of 'ab') await store.set(key, 1, options as never);
  expect(warn).toHaveBeenCalledTimes(times);
});

test('a TTL is clamped to what the server can represent', async () => {
  const call = vi.fn(async (..._words: unknown[]) => 1);
  await redis({ call }).store('codes', { type: 'expiring' }).set('a', 1, { ttlMs: Number.MAX_VALUE });
  expect(call.mock.lastCall).toContain(String(Number.MAX_SAFE_INTEGER));
});
