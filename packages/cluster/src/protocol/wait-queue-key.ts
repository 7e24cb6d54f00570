import { hexLeaseId } from './lease-id.ts';

/**
 * Whether `key` belongs to the wait queue with the given prefix (its name and a slash).
 *
 * A waiter's key is `name/<lease id>`, as etcd clients create it, or `name/<lease id>-<text>`, and is attached to that
 * lease. Other keys can share the prefix: `shop/last` and the waiters of `shop/nightly` do not belong to `shop`.
 */
export function isWaitQueueKey(prefix: string, key: string, lease: number): boolean {
  if (lease === 0) return false;
  const id = `/${hexLeaseId(lease)}`;
  // Use the last match, because a longer name may itself look like a waiter's key.
  for (let at = key.lastIndexOf(id); at >= 0; at = at === 0 ? -1 : key.lastIndexOf(id, at - 1)) {
    const end = at + id.length;
    if (end === key.length || key[end] === '-') return at === prefix.length - 1;
  }
  return false;
}
