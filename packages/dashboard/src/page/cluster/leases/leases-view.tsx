import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { call } from '../calls/calls.ts';
import { fromBase64, readable } from '../calls/key.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { List, Polled } from '../list.tsx';
import { formatRoute, routeToKey } from '../route.ts';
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
  readonly leases: readonly Lease[];
}

const SHOWN_MAX = 100;
/** The node inspects at most this many leases per request. */
const INSPECTED_MAX = 500;

/** Lists the leases with their keys, in order of expiry. */
export function LeasesView({ mayWrite }: { readonly mayWrite: boolean }): JSX.Element {
  return (
    <section class="card" aria-label="Leases">
      <p class="hint">
        Locks, elections and service registrations use leases. The next lease to expire is listed first.
      </p>
      <Polled<Leases> path="leases">
        {({ count, leases }, refresh) => (
          <>
            {count === 0 && <p class="hint">There are no leases.</p>}
            {leases.length > 0 && (
              <List columns={['Lease ID', 'TTL remaining', 'Keys', ...(mayWrite ? ['Actions'] : [])]}>
                {leases.slice(0, SHOWN_MAX).map((lease) => (
                  <LeaseRow key={lease.id} lease={lease} mayWrite={mayWrite} done={refresh} />
                ))}
              </List>
            )}
            {count > Math.min(leases.length, SHOWN_MAX) && (
              <p class="hint">
                Showing {Math.min(leases.length, SHOWN_MAX)} of {count.toLocaleString('en')} leases.
                {count > INSPECTED_MAX && ` Only ${INSPECTED_MAX} were inspected, so others may expire sooner.`}
              </p>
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
            what={`Revokes the lease${keyCount === 0 ? '' : ` and deletes ${howMany}`}. Its holder is notified, and may create a new lease.`}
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
