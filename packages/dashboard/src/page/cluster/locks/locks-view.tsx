import type { JSX } from 'preact';
import type { LocksPage, LockView } from '../../../cluster/api/locks-page.ts';
import { fromBase64, readable } from '../calls/key.ts';
import { formatLeaseId, TimeToLive } from '../leases/lease-cells.tsx';
import { List, Polled } from '../list.tsx';
import { formatRoute, hrefOfLease, routeToKey } from '../route.ts';

/** Longer than for leases, because the node reads every lock's queue for each poll. */
const EVERY_MS = 2000;

/** Lists the locks and elections that are currently held. */
export function LocksView(): JSX.Element {
  return (
    <section class="card" aria-label="Locks">
      <h3>All locks and elections in the cluster</h3>
      <p class="hint">
        These include the locks of etcd clients. To force a release, open the holder’s lease and revoke it.
      </p>
      <Polled<LocksPage> path="locks" everyMs={EVERY_MS}>
        {({ locks, isComplete }) => (
          <>
            {locks.length > 0 && (
              <List columns={['Name', 'Type', 'Holder', 'Fencing token', 'Waiters', 'Lease ID', 'TTL remaining']}>
                {locks.map((lock) => (
                  <LockRow key={lock.name} lock={lock} />
                ))}
              </List>
            )}
            {isComplete && locks.length === 0 && <p class="hint">No locks are held.</p>}
            {!isComplete && <p class="hint">The cluster has too many leases or locks to list them all.</p>}
          </>
        )}
      </Polled>
    </section>
  );
}

function LockRow({ lock }: { readonly lock: LockView }): JSX.Element {
  const [name, key] = [fromBase64(lock.name), fromBase64(lock.key)];
  // A lock's holder has no name, so it is identified by the last part of its key.
  const holder = lock.kind === 'election' ? fromBase64(lock.value) : key.slice(name.length + 1);
  return (
    <tr>
      <th scope="row" class="name">
        {readable(name)}
      </th>
      <td>{lock.kind}</td>
      <td class="name">
        <a href={formatRoute(routeToKey(key))}>{readable(holder)}</a>
      </td>
      <td>{lock.token}</td>
      <td>{lock.waiters}</td>
      <td class="id">
        <a href={hrefOfLease(formatLeaseId(lock.lease))}>{formatLeaseId(lock.lease)}</a>
      </td>
      <td>
        <TimeToLive remainingSeconds={lock.remainingSeconds} grantedSeconds={lock.grantedSeconds} />
      </td>
    </tr>
  );
}
