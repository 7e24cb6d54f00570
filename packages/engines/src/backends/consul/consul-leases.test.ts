import { expect, test, vi } from 'vitest';
import { processEnv } from '../../runtime/process/process-env.ts';
import type { ConsulClient } from './client.ts';
import { ConsulLeases } from './consul-leases.ts';

test.each([
  ['mine', 'taken'],
  ['another', 'busy'],
])('a lock that attempt "%s" acquires between the read and the write is %s', async (first, kind) => {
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
  const leases = new ConsulLeases(client as unknown as ConsulClient, 'quorate', processEnv());
  expect(await leases.acquire({ name: 'x', attempt: 'mine', ttlMs: 10_000, waits: false })).toMatchObject({ kind });
});

test.each([
  ['mine', true],
  ['another', false],
])('after a loss of data, the same token of attempt "%s" is renewed: %s', async (holder, isAlive) => {
  const client = {
    read: async () => ({ Session: 'a', Value: btoa(holder), ModifyIndex: 7 }),
    renewSession: async () => 10_000,
  };
  const leases = new ConsulLeases(client as unknown as ConsulClient, 'quorate', processEnv());
  expect(await leases.renew('x', 7n, 10_000, false, 'mine')).toBe(isAlive);
});

test('writes to other keys do not keep waking the waiters for a free lock', async () => {
  const change = () => new Promise((resolve) => setImmediate(resolve, { isThere: false, index: '1' }));
  const leases = new ConsulLeases({ change } as unknown as ConsulClient, 'quorate', processEnv());
  let woken = 0;
  for await (const _ of leases.released('x', AbortSignal.timeout(200))) woken += 1;
  expect(woken).toBeGreaterThan(0);
  expect(woken).toBeLessThan(7);
});

test.each(['its time is over', 'its key is released'])(
  'a cancelled blocking query counts as a connection until %s',
  async (end) => {
    let [nowMs, blocked, leaving] = [0, 0, new AbortController()];
    const client = {
      async change(_key: string, index: string) {
        if (index === '0') return { isThere: true, index: '1' };
        blocked += 1;
        leaving.abort();
        throw leaving.signal.reason;
      },
      read: async () => ({ Session: 'a', Value: btoa('mine') }),
      transact: async () => ({}),
      destroySession: async () => {},
    };
    const leases = new ConsulLeases(client as never, 'quorate', { clock: { monotonic: () => nowMs } } as never);
    for (const expected of [4, 8]) {
      for (let i = 0; i < 20; i++) {
        leaving = new AbortController();
        await Promise.allSettled([leases.released('x', leaving.signal).next()]);
      }
      expect(blocked).toBe(expected);
      if (end === 'its time is over') nowMs += 3200;
      else await leases.release('x', 'mine');
    }
  },
);

test('a waiter stops listening once it holds the lock', async () => {
  const client = {
    change: async () => ({ isThere: false, index: '1' }),
    read: async () => ({ Session: 'a', Value: btoa('mine'), ModifyIndex: 7 }),
    renewSession: async () => 10_000,
  };
  const leases = new ConsulLeases(client as never, 'quorate', processEnv());
  const hints = leases.released('x', new AbortController().signal, 'mine');
  expect((await hints.next()).done).toBe(false);
  await leases.acquire({ name: 'x', attempt: 'mine', ttlMs: 10_000, waits: true });
  expect((await hints.next()).done).toBe(true);
});
