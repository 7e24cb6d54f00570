import { type Core, CoreError, type RangeRequest } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { locksPage } from './locks-page.ts';

type Stored = readonly [key: string, lease: number, createRevision: number, value?: string];

/** A core that holds these keys, and denies reads of keys under `secret`. */
function coreWith(stored: readonly Stored[], leases = stored.map(([, lease]) => lease).filter(Boolean)): Core {
  const kvs = stored.map(([key, lease, createRevision, value = '']) => ({
    ...{ key: Buffer.from(key), value: Buffer.from(value) },
    ...{ lease, createRevision },
  }));
  return {
    leases: async () => leases,
    async leaseStatus(id: number) {
      const keys = kvs.filter(({ lease }) => lease === id).map(({ key }) => key);
      return { id, remainingSeconds: 5.5, grantedSeconds: 9, keys };
    },
    async range({ key: from, rangeEnd }: RangeRequest) {
      if (String(from).startsWith('secret')) throw new CoreError('permission-denied', 'permission denied');
      const matches = (key: Buffer): boolean =>
        rangeEnd === undefined ? key.equals(from) : key.compare(from) >= 0 && key.compare(rangeEnd) < 0;
      return { kvs: kvs.filter(({ key }) => matches(key)) };
    },
  } as unknown as Core;
}

const text = (encoded: string): string => Buffer.from(encoded, 'base64url').toString();

async function rows(core: Core): Promise<unknown[]> {
  const { locks } = await locksPage(core);
  return locks.map(({ name, kind, value, token, waiters }) => [text(name), kind, text(value), token, waiters]);
}

test('the oldest key of a queue is the holder, and the others are waiters', async () => {
  const core = coreWith([
    ['shop/a-1', 10, 8],
    ['shop/b-1', 11, 5],
    ['shop/nightly/c', 12, 3, 'worker-1'],
    [`quorate/lock/mail/${'0'.repeat(24)}`, 13, 9],
  ]);
  expect(await rows(core)).toEqual([
    ['quorate/lock/mail', 'lock', '', 9, 0],
    ['shop', 'lock', '', 5, 1],
    ['shop/nightly', 'election', 'worker-1', 3, 0],
  ]);
  expect((await locksPage(core)).locks[1]).toMatchObject({ lease: 11, remainingSeconds: 5, grantedSeconds: 9 });
});

test('ordinary keys and locks that the user may not read are left out', async () => {
  const core = coreWith([
    ['shop/stock', 0, 1],
    ['shop/apples', 10, 2],
    ['secret/b', 11, 3],
    ['shop/c', 12, 4],
  ]);
  expect(await rows(core)).toEqual([['shop', 'lock', '', 4, 0]]);
});

test('the holder is right even if there are too many leases to inspect its lease', async () => {
  const core = coreWith(
    [
      ['shop/1', 1, 8],
      ['shop/258', 600, 5],
    ],
    Array.from({ length: 600 }, (_, i) => i + 1),
  );
  expect(await locksPage(core)).toMatchObject({ isComplete: false, locks: [{ lease: 600, token: 5, waiters: 1 }] });
});
