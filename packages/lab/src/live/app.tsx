import { type Signal, useSignal } from '@preact/signals';
import type { JSX } from 'preact';
import { CopyLink } from '../parts/copy-link.tsx';
import { PagesMenu } from '../parts/pages-menu.tsx';
import { Absence } from './cluster/absence.tsx';
import { type ClusterStatus, nameOf } from './cluster/answers.ts';
import type { ClusterPoll } from './cluster/cluster-poll.ts';
import { CopyView } from './copies/copy-view.tsx';
import { DataView } from './data/data-view.tsx';
import { KeysView } from './keys/keys-view.tsx';
import { LeasesView } from './leases/leases-view.tsx';
import { MembersView } from './members/members-view.tsx';
import { formatPlace, type Place, type View } from './place.ts';
import { WatchView } from './watches/watch-view.tsx';

const TITLES: Readonly<Record<View, string>> = {
  members: 'Members',
  keys: 'Keys',
  leases: 'Leases',
  watch: 'Events',
  data: 'Shared data',
  copy: 'Copy',
};

/** Views of what needs a leader to be up to date. */
const OF_THE_CORE: readonly View[] = ['keys', 'leases', 'watch'];

interface Props {
  readonly cluster: ClusterPoll;
  readonly place: Signal<Place>;
}

export function App({ cluster, place }: Props): JSX.Element {
  const isUnlocked = useSignal(false);
  const status = cluster.status.value;
  const { view } = place.value;
  const mayWrite = isUnlocked.value && status?.readOnly === null;
  return (
    <>
      <header>
        <h1>Quorate</h1>
        <PagesMenu open="live" />
        {status !== undefined && <Source status={status} />}
        {status !== undefined && <CopyLink hash={() => formatPlace(place.value)} />}
        {status !== undefined && <Lock isUnlocked={isUnlocked} readOnly={status.readOnly} />}
      </header>
      <Absence cluster={cluster} hash={location.hash} />
      {status !== undefined && (
        <>
          <nav class="tabs" aria-label="Views">
            {Object.entries(TITLES).map(([name, title]) => (
              <a
                key={name}
                href={formatPlace({ view: name as View, under: '' })}
                aria-current={name === view ? 'page' : undefined}
              >
                {title}
              </a>
            ))}
          </nav>
          <main class="live">
            {status.leaderId === null && OF_THE_CORE.includes(view) && (
              <p class="trouble" role="status">
                This node knows of no leader: what it shows may be out of date, and it hears of no events.
              </p>
            )}
            <Open cluster={cluster} status={status} place={place.value} mayWrite={mayWrite} />
          </main>
        </>
      )}
    </>
  );
}

interface OpenProps {
  readonly cluster: ClusterPoll;
  readonly status: ClusterStatus;
  readonly place: Place;
  readonly mayWrite: boolean;
}

/** The view that is open. */
function Open({ cluster, status, place, mayWrite }: OpenProps): JSX.Element {
  switch (place.view) {
    case 'members':
      return (
        <MembersView
          status={status}
          isOld={cluster.problem.value !== undefined}
          happened={cluster.happened.value}
          mayWrite={mayWrite}
        />
      );
    case 'keys':
      return <KeysView place={place} mayWrite={mayWrite} />;
    case 'leases':
      return <LeasesView mayWrite={mayWrite} />;
    case 'watch':
      return <WatchView key={place.under} place={place} />;
    case 'data':
      return <DataView />;
    case 'copy':
      return <CopyView status={status} />;
  }
}

/** Whose word all of it is: behind a tunnel or a proxy the address does not tell. */
function Source({ status: { members, answeredBy } }: { readonly status: ClusterStatus }): JSX.Element {
  return (
    <dl class="run">
      <div>
        <dt>as seen by</dt>
        <dd>{nameOf(members.find(({ id }) => id === answeredBy) ?? { id: answeredBy, name: '' })}</dd>
      </div>
    </dl>
  );
}

/** A look does no harm: whoever wants to change something says so first. */
function Lock({ isUnlocked, readOnly }: { readonly isUnlocked: Signal<boolean>; readonly readOnly: string | null }) {
  const isOpen = isUnlocked.value && readOnly === null;
  return (
    <div class="lock">
      <span title={readOnly ?? undefined}>{isOpen ? 'Changes are possible' : 'Read-only'}</span>
      {readOnly === null ? (
        <button
          type="button"
          class={isOpen ? 'open' : undefined}
          onClick={() => {
            isUnlocked.value = !isUnlocked.value;
          }}
        >
          {isOpen ? 'Lock' : 'Unlock'}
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
