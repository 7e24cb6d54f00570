/**
 * Which writes are new work. A full backend refuses those, and accepts all others beyond its limit, because a backlog
 * shrinks only through writes. Adding jobs and appending events is new work too, and a lease says whether it is.
 */
import type { Fence } from '../../ports/backend.ts';

/** A full backend lets an existing value be rewritten up to this size, so that heartbeats and removals continue. */
export const SMALL_BYTES = 1024;

/**
 * Larger records of a bounded size that must be rewritten too. A process cannot stay or hand its actors over without
 * their directory and leases. A schedule cannot be paused, or note what it has started, without its record.
 */
const REWRITABLE = /^(?:actors\/[^/]+\/(?:directory$|process\/)|schedule\/)/;

/**
 * Records that existing work creates: the invalidations of cached values, the replies, event waits and triggers of
 * runs, and the marks with which failed runs are kept or deleted.
 */
export const CONTINUING_PREFIXES: readonly string[] = [
  'cache//',
  'workflow-held/',
  'workflow-replies/',
  'workflow-streams/',
  'workflow-triggers/',
  'workflow-waits/',
];

/** A fenced record is the result of work that has been done. */
export function isNewWorkRecord(
  key: string,
  value: Uint8Array | undefined,
  ifRevision: bigint,
  under?: Fence,
): boolean {
  if (value === undefined || under !== undefined) return false;
  if (CONTINUING_PREFIXES.some((prefix) => key.startsWith(prefix))) return false;
  return ifRevision === 0n || (value.length > SMALL_BYTES && !REWRITABLE.test(key));
}

/** The first entry of a log starts a saga. */
export const isNewWorkEntry = (position: bigint): boolean => position === 0n;
