/** The shell of every page: the header, the navigation, and the open section or cluster page. */
import type { Signal } from '@preact/signals';
import { CopyLink } from '@quorate/lab/parts';
import type { JSX } from 'preact';
import { useEffect, useMemo } from 'preact/hooks';
import { nameOf } from '../cluster/status.ts';
import type { Session } from '../views.ts';
import { ClusterPage } from './cluster/cluster-page.tsx';
import { LocksView } from './cluster/locks/locks-view.tsx';
import { ClusterPoll } from './cluster/status/cluster-poll.ts';
import { UnreachableBanner } from './cluster/status/unreachable-banner.tsx';
import { CLUSTER_PAGES, Navigation } from './navigation.tsx';
import { fetchSession } from './requests.ts';
import { GlobalSearch } from './search-box.tsx';
import { usePolling } from './use-polling.ts';
import { parseRoute } from './views/route.ts';
import { Problem, SectionView } from './views/section-view.tsx';

const FIRST_PAGE = '#';
const SESSION_POLL_MS = 30_000;

export function App({ hash }: { readonly hash: Signal<string> }): JSX.Element {
  const { shown, refresh } = usePolling('session', SESSION_POLL_MS, fetchSession);
  const { value: session, problem } = shown.value;
  const cluster = useMemo(() => session?.cluster && new ClusterPoll(session.cluster), [session?.cluster]);
  const status = cluster?.status.value;
  // The URL does not reveal the node behind a tunnel or proxy.
  const node = status?.members.find(({ id }) => id === status.answeredBy);
  return (
    <>
      <header>
        <h1>
          <a href={FIRST_PAGE}>{session?.title ?? 'Quorate dashboard'}</a>
        </h1>
        {session !== undefined && <span class="badge neutral">{session.backend}</span>}
        {node !== undefined && <span class="badge neutral">served by {nameOf(node)}</span>}
        {session?.isReadOnly === true && <span class="badge warning">Read-only</span>}
        {session !== undefined && <GlobalSearch hash={hash.value} />}
        {session?.cluster === 'node' && <CopyLink hash={() => hash.value} />}
      </header>
      {session === undefined ? (
        <main>{problem !== undefined && <Problem text={problem} retry={refresh} />}</main>
      ) : (
        <Pages session={session} cluster={cluster} hash={hash.value} />
      )}
    </>
  );
}

interface PagesProps {
  readonly session: Session;
  readonly cluster: ClusterPoll | undefined;
  readonly hash: string;
}

function Pages({ session, cluster, hash }: PagesProps): JSX.Element {
  const { section, params } = parseRoute(hash);
  const isNode = session.cluster === 'node';
  const ownPages = cluster === undefined ? [] : CLUSTER_PAGES.filter(({ id }) => isNode || id === 'members');
  const clusterPage = ownPages.find(({ id }) => id === section);
  const open = clusterPage ?? session.sections.find(({ id }) => id === section) ?? session.sections[0]!;
  useEffect(() => {
    document.title = `${open.title} · ${session.title}`;
  }, [open.title, session.title]);
  return (
    <>
      <Navigation session={session} status={cluster?.status.value} open={open.id} />
      <div class="content">
        {cluster !== undefined && <UnreachableBanner cluster={cluster} hash={hash} />}
        {cluster !== undefined && clusterPage !== undefined ? (
          <ClusterPage cluster={cluster} title={open.title} hash={hash} />
        ) : (
          <SectionView key={open.id} route={{ section: open.id, params }} isReadOnly={session.isReadOnly}>
            {isNode && open.id === 'locks' && <LocksView />}
          </SectionView>
        )}
      </div>
    </>
  );
}
