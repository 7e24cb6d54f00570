import { type Core, CoreError, exactLeaseId, type LeaseStatus } from '@quorate/cluster/core';

/** Inspecting a lease costs one request to the leader. */
const QUERIED_MAX = 500;
/** The number of keys listed per lease. */
const KEYS_MAX = 20;

/** Returns the response of `/leases`, in order of expiry. At most 500 leases are inspected; `count` is the total. */
export async function leasesPage(core: Pick<Core, 'leases' | 'leaseStatus'>): Promise<unknown> {
  const ids = await core.leases();
  const ask = (id: number) => core.leaseStatus(id, { keys: true }).catch(unlessForbidden);
  const asked = (await Promise.all(ids.slice(0, QUERIED_MAX).map(ask))).flat();
  return {
    count: ids.length,
    leases: asked
      // Drop leases that expired after they were listed.
      .filter(({ remainingSeconds }) => remainingSeconds >= 0)
      .sort((one, other) => one.remainingSeconds - other.remainingSeconds)
      .map(shown),
  };
}

/** Skips a lease whose keys the user may not read, so that it does not hide the user's own leases. */
function unlessForbidden(error: unknown): LeaseStatus[] {
  if (error instanceof CoreError && error.code === 'permission-denied') return [];
  throw error;
}

/** Returns a lease id for JSON: a number, or a decimal string if it exceeds the safe integer range. */
export function shownLeaseId(id: number): number | string {
  const exact = exactLeaseId(id);
  return exact > Number.MAX_SAFE_INTEGER ? String(exact) : id;
}

function shown({ id, remainingSeconds, grantedSeconds, keys }: LeaseStatus): object {
  const some = keys.slice(0, KEYS_MAX).map((key) => Buffer.from(key).toString('base64url'));
  return {
    id: shownLeaseId(id),
    remainingSeconds: Math.floor(remainingSeconds),
    grantedSeconds,
    keyCount: keys.length,
    keys: some,
  };
}
