import { type Core, CoreError, leaseIdOf } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { keysPage } from './keys-page.ts';
import { leasesPage } from './leases-page.ts';

/** A core with the leases 1 and 2, where inspecting lease 1 throws `error`. */
const failing = (error: Error): Core =>
  ({
    leases: async () => [1, 2],
    async leaseStatus(id: number) {
      if (id === 1) throw error;
      return { id, remainingSeconds: 5, grantedSeconds: 9, keys: [] };
    },
  }) as unknown as Core;

test('leases with unreadable keys do not hide the other leases', async () => {
  const page = await leasesPage(failing(new CoreError('permission-denied', 'permission denied')));
  expect(page).toMatchObject({ count: 2, forbidden: 1, leases: [{ id: 2 }] });
  await expect(leasesPage(failing(new CoreError('no-leader', 'no leader')))).rejects.toThrow('no leader');
});

test("a key's lease id beyond the safe integer range is sent as a string", async () => {
  const kvs = [{ key: Uint8Array.of(97), lease: leaseIdOf(2n ** 63n - 1n) }];
  const core = { range: async () => ({ revision: 2, kvs, more: false, count: 1 }) } as unknown as Core;
  expect(await keysPage(core, {})).toMatchObject({ rows: [{ lease: '9223372036854775807' }] });
});
