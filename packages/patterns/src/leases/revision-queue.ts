/**
 * The wait queue of a lock on a store with revisions, such as etcd. Each waiter creates a key under its own lease. The
 * keys are ordered by the revision that created them, which is also the waiter's fencing token.
 *
 * A waiter needs to watch only the entries directly ahead of it, so one release wakes one waiter (Hunt et al.,
 * "ZooKeeper", ATC 2010, section 2.4). After each wait it must find its own entry again, because its lease may have
 * expired meanwhile.
 */

/** A waiter's key. */
export interface RevisionEntry {
  /** The revision that created the key. */
  readonly createRevision: number | bigint;
}

/**
 * Where a waiter stands. `gone`: its entry no longer exists. `admitted`: it holds the lock. `waiting`: it cannot be
 * admitted until one of the entries in `ahead` is deleted. They are listed nearest first.
 */
export type QueuePosition<Entry> =
  | { readonly kind: 'gone' }
  | { readonly kind: 'admitted' }
  | { readonly kind: 'waiting'; readonly ahead: readonly Entry[] };

/**
 * Finds the position of the waiter whose entry was created at revision `token`.
 *
 * @param entries A consistent read of the queue, in any order. It must include the waiter's own entry if that exists,
 * and at least `permits` of the entries ahead of it, or all of them if there are fewer.
 * @param permits The number of concurrent holders: 1 for a lock or an election, more for a semaphore.
 */
export function queuePosition<Entry extends RevisionEntry>(
  entries: Iterable<Entry>,
  token: Entry['createRevision'],
  permits: number = 1,
): QueuePosition<Entry> {
  const all = [...entries];
  if (!all.some(({ createRevision }) => createRevision === token)) return { kind: 'gone' };
  const ahead = all.filter(({ createRevision }) => createRevision < token);
  if (ahead.length < permits) return { kind: 'admitted' };
  return {
    kind: 'waiting',
    ahead: ahead.sort((a, b) => Number(b.createRevision) - Number(a.createRevision)).slice(0, permits),
  };
}
