import { World } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import { CoreError } from '../protocol/errors.ts';
import type { Requester } from './calls/requester.ts';
import { ClientLeases } from './client-leases.ts';

test('stops renewing a released recipe lease even if revoking it fails', async () => {
  const world = new World({ seed: '1' });
  let renewals = 0;
  const requester = {
    // The leader answers renewals alone. Writes need a majority, which is unreachable.
    ask: async () => {
      renewals++;
      return 10;
    },
    write: async ({ kind }: { readonly kind: string }) => {
      if (kind !== 'lease-grant') throw new CoreError('timed-out', 'nobody could be reached');
      return { id: 7, ttlSeconds: 10 };
    },
  };
  const seen: number[] = [];
  world.node('app').start(async (env) => {
    const leases = new ClientLeases({}, env, requester as unknown as Requester);
    const lease = await leases.grantForRecipe(10, undefined);
    await leases.pause(12_000, undefined);
    seen.push(renewals);
    await leases.release(lease);
    expect(lease.signal.aborted).toBe(true);
    await leases.pause(30_000, undefined);
    seen.push(renewals);
  });
  await world.run({ forMs: 60_000 });
  expect(seen[0]).toBeGreaterThan(1);
  expect(seen[1]).toBe(seen[0]);
});
