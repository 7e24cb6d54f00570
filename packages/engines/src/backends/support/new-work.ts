/**
 * Which writes are new work. A full backend refuses those, and accepts all others beyond its limit, because a backlog
 * shrinks only through writes. Adding jobs and appending events is new work too, and a lease says whether it is.
 */
import type { Fence } from '../../ports/backend.ts';

/** A full backend lets an existing value be rewritten up to this size, so that heartbeats and removals continue. */
export const SMALL_BYTES = 1024;

/** The directory and the leases of actors. A process cannot stay or hand its shards over without rewriting them. */
const MEMBERSHIP = /^actors\/[^/]+\/(?:directory$|process\/)/;

/** A fenced record is the result of work that has been done, and those under `cache//` invalidate cached values. */
export function isNewWorkRecord(
  key: string,
  value: Uint8Array | undefined,
  ifRevision: bigint,
  under?: Fence,
): boolean {
  if (value === undefined || under !== undefined || key.startsWith('cache//')) return false;
  return ifRevision === 0n || (value.length > SMALL_BYTES && !MEMBERSHIP.test(key));
}

/** The first entry of a log starts a saga. */
export const isNewWorkEntry = (position: bigint): boolean => position === 0n;
