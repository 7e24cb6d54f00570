import { type Core, CoreError, exactLeaseId, type LeaseStatus } from '@quorate/cluster/core';

/** Inspecting a lease costs one request to the leader. */
const QUERIED_MAX = 500;
/** The number of keys listed per lease. */
const KEYS_MAX = 20;

/** Both are lease ids in hexadecimal. */
type LeasesQuery = { readonly [name in 'id' | 'from']?: string };

/**
 * Returns the response of `/leases`: the lease `id`, or a page of those from the id `from`, in order of expiry. `count`
 * is the total, `forbidden` the number on this page that the user may not read, and `next` the `from` of the following
 * page.
 */
export async function leasesPage(
  core: Pick<Core, 'leases' | 'leaseStatus'>,
  query: LeasesQuery = {},
): Promise<unknown> {
  const [only, from = 0n] = [idIn(query, 'id'), idIn(query, 'from')];
  const all = await core.leases();
  const ids = all
    .filter((id) => (only === undefined ? exactLeaseId(id) >= from : exactLeaseId(id) === only))
    .sort((one, other) => (exactLeaseId(one) < exactLeaseId(other) ? -1 : 1));
  const next = ids[QUERIED_MAX];
  const ask = (id: number) => core.leaseStatus(id, { keys: true }).catch(unlessForbidden);
  const asked = (await Promise.all(ids.slice(0, QUERIED_MAX).map(ask))).flat();
  return {
    count: all.length,
    forbidden: Math.min(ids.length, QUERIED_MAX) - asked.length,
    next: next === undefined ? null : exactLeaseId(next).toString(16),
    leases: asked
      // Drop leases that expired after they were listed.
      .filter(({ remainingSeconds }) => remainingSeconds >= 0)
      .sort((one, other) => one.remainingSeconds - other.remainingSeconds)
      .map(shown),
  };
}

function idIn(query: LeasesQuery, name: keyof LeasesQuery): bigint | undefined {
  const text = query[name];
  if (text === undefined) return undefined;
  if (/^[\da-f]{1,16}$/i.test(text)) return BigInt(`0x${text}`);
  throw new TypeError(`${name}: expected a lease id in hexadecimal, got ${JSON.stringify(text)}`);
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
