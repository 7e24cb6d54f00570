import { type Signal, useSignal } from '@preact/signals';
import { CopyLink, PagesMenu, type Term, Terms } from '@quorate/lab/parts';
import type { JSX } from 'preact';
import { BackupView } from './backup/backup-view.tsx';
import type { ClusterPoll } from './cluster/cluster-poll.ts';
import { type ClusterStatus, nameOf } from './cluster/status.ts';
import { UnreachableBanner } from './cluster/unreachable-banner.tsx';
import { DataView } from './data/data-view.tsx';
import { KeysView } from './keys/keys-view.tsx';
import { LeasesView } from './leases/leases-view.tsx';
import { LocksView } from './locks/locks-view.tsx';
import { MembersView } from './members/members-view.tsx';
import { RangesView } from './ranges/ranges-view.tsx';
import { formatRoute, type Route, type View } from './route.ts';
import { ServicesView } from './services/services-view.tsx';
import { WatchView } from './watches/watch-view.tsx';

const TITLES: Readonly<Record<View, string>> = {
  members: 'Members',
  keys: 'Keys',
  locks: 'Locks',
  leases: 'Leases',
  services: 'Services',
  watch: 'Events',
  ranges: 'Ranges',
  data: 'Replicated stores',
  copy: 'Backup',
};

/** Views that can be stale while the cluster has no leader. */
const NEED_A_LEADER: readonly View[] = ['keys', 'locks', 'leases', 'services', 'watch'];

const TERMS: Readonly<Record<View, readonly Term[]>> = {
  members: ['leader', 'follower', 'learner', 'quorum', 'term', 'log entry', 'lag', 'request rate', 'write latency'],
  keys: ['revision', 'compaction', 'lease'],
  locks: ['fencing token', 'lease'],
  leases: ['lease'],
  services: ['lease'],
  watch: ['revision', 'compaction'],
  ranges: ['range', 'directory', 'timestamp oracle', 'lagging replica', 'rate', 'locks'],
  data: ['replica', 'partition', 'hinted handoff', 'anti-entropy', 'siblings'],
  copy: [],
};

interface Props {
  readonly cluster: ClusterPoll;
  readonly route: Signal<Route>;
}

export function App({ cluster, route }: Props): JSX.Element {
  const isUnlocked = useSignal(false);
  const status = cluster.status.value;
  const { view } = route.value;
  const mayWrite = isUnlocked.value && status?.readOnly === null;
  return (
    <>
      <header>
        <h1>Quorate dashboard</h1>
        {status !== undefined && <Source status={status} />}
        {status !== undefined && <CopyLink hash={() => formatRoute(route.value)} />}
        {status !== undefined && <EditSwitch isUnlocked={isUnlocked} readOnly={status.readOnly} />}
        <PagesMenu open="live" />
      </header>
      <UnreachableBanner cluster={cluster} hash={location.hash} />
      {status !== undefined && (
        <>
          <nav class="tabs" aria-label="Dashboard">
            {Object.entries(TITLES).map(([name, title]) => (
              <a
                key={name}
                href={formatRoute({ view: name as View, under: '' })}
                aria-current={name === view ? 'page' : undefined}
              >
                {title}
              </a>
            ))}
          </nav>
          <main class="live">
            {status.leaderId === null && NEED_A_LEADER.includes(view) && (
              <p class="trouble" role="status">
                This node has no leader. The data below may be stale, and no events arrive.
              </p>
            )}
            <Open cluster={cluster} status={status} route={route.value} mayWrite={mayWrite} />
            <Terms of={TERMS[view]} />
          </main>
        </>
      )}
    </>
  );
}

interface OpenProps {
  readonly cluster: ClusterPoll;
  readonly status: ClusterStatus;
  readonly route: Route;
  readonly mayWrite: boolean;
}

/** Renders the view that the route selects. */
function Open({ cluster, status, route, mayWrite }: OpenProps): JSX.Element {
  switch (route.view) {
    case 'members':
      return (
        <MembersView
          status={status}
          isStale={cluster.problem.value !== undefined}
          rates={cluster.rates.value}
          activity={cluster.activity.value}
          mayWrite={mayWrite}
        />
      );
    case 'keys':
      return <KeysView route={route} mayWrite={mayWrite} />;
    case 'locks':
      return <LocksView />;
    case 'leases':
      return <LeasesView mayWrite={mayWrite} />;
    case 'services':
      return <ServicesView />;
    case 'watch':
      return <WatchView key={route.under} route={route} />;
    case 'ranges':
      return <RangesView />;
    case 'data':
      return <DataView />;
    case 'copy':
      return <BackupView status={status} />;
  }
}

/** Names the node that serves the dashboard, because the URL does not reveal it behind a tunnel or proxy. */
function Source({ status: { members, answeredBy } }: { readonly status: ClusterStatus }): JSX.Element {
  return (
    <dl class="run">
      <div>
        <dt>served by</dt>
        <dd>{nameOf(members.find(({ id }) => id === answeredBy) ?? { id: answeredBy, name: '' })}</dd>
      </div>
    </dl>
  );
}

/** The dashboard is read-only until the operator enables editing, which prevents accidental changes. */
function EditSwitch({
  isUnlocked,
  readOnly,
}: {
  readonly isUnlocked: Signal<boolean>;
  readonly readOnly: string | null;
}) {
  const isOpen = isUnlocked.value && readOnly === null;
  return (
    <div class="lock">
      <span title={readOnly ?? undefined}>{isOpen ? 'Editing' : 'Read-only'}</span>
      {readOnly === null ? (
        <button
          type="button"
          class={isOpen ? 'open' : undefined}
          onClick={() => {
            isUnlocked.value = !isUnlocked.value;
          }}
        >
          {isOpen ? 'Disable editing' : 'Enable editing'}
        </button>
      ) : (
        <details>
          <summary>Why?</summary>
          <p>{readOnly}</p>
        </details>
      )}
    </div>
  );
}
