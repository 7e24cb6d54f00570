import { type Signal, signal } from '@preact/signals';
import { type Term, Terms } from '@quorate/lab/parts';
import type { JSX } from 'preact';
import type { ClusterStatus } from '../../cluster/status.ts';
import { BackupView } from './backup/backup-view.tsx';
import { DataView } from './data/data-view.tsx';
import { KeysView } from './keys/keys-view.tsx';
import { LeasesView } from './leases/leases-view.tsx';
import { MembersView } from './members/members-view.tsx';
import { RangesView } from './ranges/ranges-view.tsx';
import { parseRoute, type Route, type View } from './route.ts';
import type { ClusterPoll } from './status/cluster-poll.ts';
import { WatchView } from './watches/watch-view.tsx';

/** Views that can be stale while the cluster has no leader. */
const NEED_A_LEADER: readonly View[] = ['keys', 'leases', 'watch'];

const EDITABLE: readonly View[] = ['members', 'keys', 'leases'];

const TERMS: Readonly<Record<View, readonly Term[]>> = {
  members: ['leader', 'follower', 'learner', 'quorum', 'term', 'log entry', 'lag', 'request rate', 'write latency'],
  keys: ['revision', 'compaction', 'lease'],
  leases: ['lease'],
  watch: ['revision', 'compaction'],
  ranges: ['range', 'directory', 'timestamp oracle', 'lagging replica', 'rate', 'locks'],
  data: ['replica', 'partition', 'hinted handoff', 'anti-entropy', 'siblings'],
  copy: [],
};

/** The cluster's pages are read-only until the operator enables editing, which prevents accidental changes. */
const isUnlocked: Signal<boolean> = signal(false);

interface Props {
  readonly cluster: ClusterPoll;
  readonly title: string;
  readonly hash: string;
}

export function ClusterPage({ cluster, title, hash }: Props): JSX.Element {
  const [status, route] = [cluster.status.value, parseRoute(hash)];
  return (
    <main>
      <div class="heading">
        <h2>{title}</h2>
        {status?.readOnly === null && (
          <button type="button" class={isUnlocked.value ? 'danger' : undefined} onClick={toggleEditing}>
            {isUnlocked.value ? 'Disable editing' : 'Enable editing'}
          </button>
        )}
      </div>
      {typeof status?.readOnly === 'string' && EDITABLE.includes(route.view) && (
        <p class="notice neutral">Read-only: {status.readOnly}</p>
      )}
      {status?.leaderId === null && NEED_A_LEADER.includes(route.view) && (
        <p class="notice bad" role="status">
          This node has no leader. The data below may be stale, and no events arrive.
        </p>
      )}
      {status === undefined ? <p class="loading">Loading…</p> : viewOf(route, cluster, status)}
      <Terms of={TERMS[route.view]} />
    </main>
  );
}

function toggleEditing(): void {
  isUnlocked.value = !isUnlocked.value;
}

function viewOf(route: Route, { problem, rates, activity }: ClusterPoll, status: ClusterStatus): JSX.Element {
  const mayWrite = isUnlocked.value && status.readOnly === null;
  switch (route.view) {
    case 'members': {
      const polled = { isStale: problem.value !== undefined, rates: rates.value, activity: activity.value };
      return <MembersView status={status} mayWrite={mayWrite} {...polled} />;
    }
    case 'keys':
      return <KeysView route={route} mayWrite={mayWrite} />;
    case 'leases':
      return <LeasesView route={route} mayWrite={mayWrite} />;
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
