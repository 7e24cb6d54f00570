import { type Core, CoreError, leaseIdOf } from '@quorate/cluster/core';
import { expect, test } from 'vitest';
import { keysPage } from './keys-page.ts';
import { leasesPage } from './leases-page.ts';

/** Has the leases 1 and 2, and fails so for the first. */
const failing = (error: Error): Core =>
  ({
    leases: async () => [1, 2],
    async leaseStatus(id: number) {
      if (id === 1) throw error;
      return { id, remainingSeconds: 5, grantedSeconds: 9, keys: [] };
    },
  }) as unknown as Core;

test('a user sees his leases, although he may not read the keys of others', async () => {
  const page = await leasesPage(failing(new CoreError('permission-denied', 'permission denied')));
  expect(page).toMatchObject({ count: 2, leases: [{ id: 2 }] });
  await expect(leasesPage(failing(new CoreError('no-leader', 'no leader')))).rejects.toThrow('no leader');
});

test('a key names its lease as the leases do, also by an id that no number holds', async () => {
  const kvs = [{ key: Uint8Array.of(97), lease: leaseIdOf(2n ** 63n - 1n) }];
  const core = { range: async () => ({ revision: 2, kvs, more: false, count: 1 }) } as unknown as Core;
  expect(await keysPage(core, {})).toMatchObject({ rows: [{ lease: '9223372036854775807' }] });
});
