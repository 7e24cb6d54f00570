import type { JSX } from 'preact';
import { usePolling } from '../../use-polling.ts';
import { read } from '../calls/calls.ts';
import { fromBase64, readable } from '../calls/key.ts';
import { formatLeaseId, TimeToLive } from '../leases/lease-cells.tsx';
import { formatRoute, routeToKey } from '../route.ts';
import { TableHead } from '../table-head.tsx';

/** One lock or election in the `/locks` response. `name`, `key` and `value` are in base64url. */
interface HeldLock {
  readonly name: string;
  readonly kind: 'lock' | 'election';
  /** The holder's key. */
  readonly key: string;
  /** What the leader of an election has published. Empty for a lock. */
  readonly value: string;
  readonly token: number;
  readonly lease: number | string;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  readonly waiters: number;
}

interface Locks {
  readonly locks: readonly HeldLock[];
  /** False if the node stopped at its limit on leases or locks. */
  readonly isComplete: boolean;
}

/** Longer than for leases, because the node reads every lock's queue for each poll. */
const EVERY_MS = 2000;

/** Lists the locks and elections that are currently held. */
export function LocksView(): JSX.Element {
  const { shown } = usePolling('locks', EVERY_MS, () => read<Locks>('locks'));
  const { value, problem } = shown.value;
  return (
    <section class="card" aria-label="Locks">
      <p class="hint">
        Locks and leader elections that clients hold on this cluster. To force a release, revoke the holder’s lease
        under <a href="#leases">Leases</a>.
      </p>
      {problem !== undefined && (
        <p class="trouble" role="alert">
          {problem}
        </p>
      )}
      {value?.isComplete === true && value.locks.length === 0 && <p class="hint">No locks are held.</p>}
      {value !== undefined && value.locks.length > 0 && (
        <div class="scrolls">
          <table class="list">
            <TableHead columns={['Name', 'Type', 'Holder', 'Fencing token', 'Waiters', 'Lease ID', 'TTL remaining']} />
            <tbody>
              {value.locks.map((lock) => (
                <LockRow key={lock.name} lock={lock} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {value?.isComplete === false && (
        <p class="hint">This list may be incomplete: the cluster has too many leases or locks to inspect them all.</p>
      )}
    </section>
  );
}

function LockRow({ lock }: { readonly lock: HeldLock }): JSX.Element {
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
      <td class="id">{formatLeaseId(lock.lease)}</td>
      <td>
        <TimeToLive remainingSeconds={lock.remainingSeconds} grantedSeconds={lock.grantedSeconds} />
      </td>
    </tr>
  );
}
