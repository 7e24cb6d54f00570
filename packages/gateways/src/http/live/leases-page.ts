import { type Core, CoreError, exactLeaseId, type LeaseStatus } from '@quorate/cluster/core';

/** Each costs a question to the leader. */
const ASKED_MAX = 500;
/** A lease may have more keys than anybody reads. */
const KEYS_MAX = 20;

/** What `/leases` answers: those that end next come first. Where there are more than 500, only so many are looked at, and `count` says how many there are. */
export async function leasesPage(core: Pick<Core, 'leases' | 'leaseStatus'>): Promise<unknown> {
  const ids = await core.leases();
  const ask = (id: number) => core.leaseStatus(id, { keys: true }).catch(unlessForbidden);
  const asked = (await Promise.all(ids.slice(0, ASKED_MAX).map(ask))).flat();
  return {
    count: ids.length,
    leases: asked
      // Others have ended since.
      .filter(({ remainingSeconds }) => remainingSeconds >= 0)
      .sort((one, other) => one.remainingSeconds - other.remainingSeconds)
      .map(shown),
  };
}

/** A lease with keys that the user may not read is left out: it does not keep him from seeing his own. */
function unlessForbidden(error: unknown): LeaseStatus[] {
  if (error instanceof CoreError && error.code === 'permission-denied') return [];
  throw error;
}

/** JSON's readers have no numbers for long ones: those are texts. */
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
