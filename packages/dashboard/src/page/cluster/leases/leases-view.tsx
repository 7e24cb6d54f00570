import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { call } from '../calls/calls.ts';
import { fromBase64, readable } from '../calls/key.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { List, Polled } from '../list.tsx';
import { formatRoute, type Route, routeToKey } from '../route.ts';
import { formatLeaseId, TimeToLive } from './lease-cells.tsx';

interface Lease {
  /** Ids beyond the safe integer range are strings. */
  readonly id: number | string;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  readonly keyCount: number;
  /** The first 20 keys, in base64url. */
  readonly keys: readonly string[];
}

interface Leases {
  readonly count: number;
  readonly forbidden: number;
  readonly leases: readonly Lease[];
  readonly next: string | null;
}

interface Props {
  /** Its `open` and `from` are lease ids. */
  readonly route: Route;
  readonly mayWrite: boolean;
}

/** Shows one lease, or lists a page of leases in order of expiry. */
export function LeasesView({ route: { open, from }, mayWrite }: Props): JSX.Element {
  const query = new URLSearchParams({ ...(open !== undefined && { id: open }), ...(from !== undefined && { from }) });
  const hrefFrom = (id?: string): string => formatRoute({ view: 'leases', under: '', ...(id && { from: id }) });
  return (
    <section class="card" aria-label="Leases">
      <p class="hint">
        Locks, elections and service registrations use leases.
        {open === undefined && ' On each page, the next lease to expire is listed first.'}
      </p>
      <Polled<Leases> path={query.size === 0 ? 'leases' : `leases?${query}`}>
        {({ count, forbidden, leases, next }, refresh) => (
          <>
            {count === 0 && open === undefined && <p class="hint">There are no leases.</p>}
            {leases.length + forbidden === 0 && open !== undefined && <p class="hint">Lease {open} has ended.</p>}
            {forbidden > 0 && (
              <p class="hint">
                {forbidden === 1 ? '1 lease is' : `${forbidden} leases are`} hidden. Your user needs the permission to
                read all keys of a lease.
              </p>
            )}
            {leases.length > 0 && (
              <List columns={['Lease ID', 'TTL remaining', 'Keys', ...(mayWrite ? ['Actions'] : [])]}>
                {leases.map((lease) => (
                  <LeaseRow key={lease.id} lease={lease} mayWrite={mayWrite} done={refresh} />
                ))}
              </List>
            )}
            {(count > leases.length || query.size > 0) && (
              <nav class="footer" aria-label="Pagination">
                <span>
                  Showing {leases.length} of {count.toLocaleString('en')} leases.
                </span>
                {query.size > 0 && <a href={hrefFrom()}>{open === undefined ? 'First page' : 'All leases'}</a>}
                {next !== null && <a href={hrefFrom(next)}>Next page</a>}
              </nav>
            )}
          </>
        )}
      </Polled>
    </section>
  );
}

interface RowProps {
  readonly lease: Lease;
  readonly mayWrite: boolean;
  readonly done: () => void;
}

function LeaseRow({ lease, mayWrite, done }: RowProps): JSX.Element {
  const { id, remainingSeconds, grantedSeconds, keyCount } = lease;
  const isConfirming = useSignal(false);
  const keys = lease.keys.map(fromBase64);
  const howMany = keyCount === 1 ? 'its key' : `its ${keyCount} keys`;
  return (
    <tr>
      <th scope="row" class="id" title={`${id} in decimal`}>
        {formatLeaseId(id)}
      </th>
      <td>
        <TimeToLive remainingSeconds={remainingSeconds} grantedSeconds={grantedSeconds} />
      </td>
      <td class="lease-keys">
        {keyCount === 0 && 'none'}
        {keys.map((key) => (
          <a key={key} class="name" href={formatRoute(routeToKey(key))}>
            {readable(key)}
          </a>
        ))}
        {keyCount > keys.length && <span>and {keyCount - keys.length} more</span>}
      </td>
      {mayWrite && (
        <td>
          <ConfirmButton
            isConfirming={isConfirming}
            title="Revoke…"
            what={`Revokes the lease ${formatLeaseId(id)}${keyCount === 0 ? '' : ` and deletes ${howMany}`}. Its holder is notified, and may create a new lease.`}
            yes="Revoke lease"
            act={async () => {
              await call('lease/revoke', { ID: String(id) });
              done();
            }}
          />
        </td>
      )}
    </tr>
  );
}
