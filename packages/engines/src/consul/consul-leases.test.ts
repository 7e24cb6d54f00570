import { expect, test, vi } from 'vitest';
import type { ConsulClient } from './client.ts';
import { ConsulLeases } from './consul-leases.ts';

test.each([
  ['mine', 'taken'],
  ['another', 'busy'],
])('a lock that attempt "%s" gets between the look and the write is %s', async (first, kind) => {
  const client = {
    read: vi
      .fn()
      .mockResolvedValueOnce(undefined)
      .mockResolvedValue({ Session: 'a', Value: btoa(first), ModifyIndex: 7 }),
    createSession: async () => 'b',
    destroySession: async () => {},
    renewSession: async () => 10_000,
    transact: async () => ({}),
  };
  const leases = new ConsulLeases(client as unknown as ConsulClient, 'quorate');
  expect(await leases.take({ name: 'x', attempt: 'mine', ttlMs: 10_000, waits: false })).toMatchObject({ kind });
});
