import { expect, test, vi } from 'vitest';
import { redis } from '../index.ts';

test('an expiry that would be ignored is refused, and the options of a node are accepted', async () => {
  const shared = redis({ call: async () => 1 }, { eviction: 'accept' });
  const codes = shared.store('codes', { type: 'expiring' });
  await expect(codes.set('a', 1, { ttl: 5000 } as never)).rejects.toThrow('unknown "ttl" (did you mean "ttlMs"?)');
  await expect(codes.set('a', 1, 5000 as never)).rejects.toThrow('options must be an object');
  await expect(shared.store('plain').set('a', 1, { ttlMs: 5000 } as never)).rejects.toThrow('unknown "ttlMs"');
  await codes.set('a', 1, { ttlMs: 5000, copies: 2 } as never);
});

test('a TTL is clamped to what the server can represent', async () => {
  const call = vi.fn(async (..._words: unknown[]) => 1);
  await redis({ call }).store('codes', { type: 'expiring' }).set('a', 1, { ttlMs: Number.MAX_VALUE });
  expect(call.mock.calls.flat()).toContain(String(Number.MAX_SAFE_INTEGER));
});
