import { useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { call, read } from '../calls/calls.ts';
import { fromBase64, readable } from '../calls/key.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { formatRoute } from '../route.ts';
import { usePolling } from '../use-polling.ts';

interface Lease {
  /** A text where a number cannot hold it. */
  readonly id: number | string;
  readonly remainingSeconds: number;
  readonly grantedSeconds: number;
  readonly keyCount: number;
  /** Some of them, in base64url. */
  readonly keys: readonly string[];
}

interface Leases {
  readonly count: number;
  readonly leases: readonly Lease[];
}

const EVERY_MS = 1000;
const SHOWN_MAX = 100;
/** So many the node looks at. */
const ASKED_MAX = 500;

/** What goes away next, and with which keys. */
export function LeasesView({ mayWrite }: { readonly mayWrite: boolean }): JSX.Element {
  const { shown, refresh } = usePolling('leases', EVERY_MS, () => read<Leases>('leases'));
  const { value, problem } = shown.value;
  const shownCount = Math.min(SHOWN_MAX, value?.leases.length ?? 0);
  return (
    <section class="card" aria-label="Leases">
      <p class="hint">
        A lease ends when nobody keeps it alive, and its keys go with it: locks, offices, and whoever is registered. The
        next to end come first.
      </p>
      {problem !== undefined && (
        <p class="trouble" role="alert">
          {problem}
        </p>
      )}
      {value?.count === 0 && <p class="hint">There are no leases.</p>}
      <ul class="leases">
        {value?.leases.slice(0, SHOWN_MAX).map((lease) => (
          <li key={lease.id}>
            <LeaseRow lease={lease} mayWrite={mayWrite} done={refresh} />
          </li>
        ))}
      </ul>
      {value !== undefined && value.count > shownCount && (
        <p class="hint">
          {shownCount} of {value.count.toLocaleString('en')} are shown.
          {value.count > ASKED_MAX && ` Only ${ASKED_MAX} were looked at: others may end sooner.`}
        </p>
      )}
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
    <>
      <p class="left">
        <strong>{remainingSeconds} s</strong> of {grantedSeconds} left{' '}
        <progress max={grantedSeconds} value={remainingSeconds} aria-hidden="true" />
      </p>
      <p class="lease-keys">
        {keyCount === 0 && <span class="hint">no keys</span>}
        {keys.map((key) => (
          <a key={key} href={formatRoute({ view: 'keys', under: key.slice(0, key.lastIndexOf('/') + 1), open: key })}>
            {readable(key)}
          </a>
        ))}
        {keyCount > keys.length && <span>and {keyCount - keys.length} more</span>}
      </p>
      <p class="hint lease-id" title={`${BigInt(id).toString(16)} for etcdctl`}>
        {id}
      </p>
      {mayWrite && (
        <ConfirmButton
          isConfirming={isConfirming}
          title="End it…"
          what={`Ends the lease now${keyCount === 0 ? '' : `, and deletes ${howMany}`}. Whoever holds it hears of it, and may take a new one.`}
          yes="End it"
          act={async () => {
            await call('lease/revoke', { ID: String(id) });
            done();
          }}
        />
      )}
    </>
  );
}
