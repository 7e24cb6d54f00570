import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { type ClusterStatus, isUnreachable, nameOf, otherPages } from '../cluster/status.ts';
import type { Session } from '../views.ts';

export const CLUSTER_PAGES: Session['sections'] = [
  { id: 'members', title: 'Members' },
  { id: 'keys', title: 'Keys' },
  { id: 'leases', title: 'Leases' },
  { id: 'watch', title: 'Events' },
  { id: 'ranges', title: 'Ranges' },
  { id: 'data', title: 'Replicated stores' },
  { id: 'copy', title: 'Backup' },
];

interface Props {
  readonly session: Session;
  readonly status: ClusterStatus | undefined;
  readonly open: string;
}

/** Only a node can check a user's permissions on keys, so elsewhere the cluster's pages are links to a member. */
export function Navigation({ session: { sections, cluster }, status, open }: Props): JSX.Element {
  const current = useRef<HTMLAnchorElement>(null);
  // On a phone, each group scrolls sideways.
  useEffect(() => void current.current?.scrollIntoView({ block: 'nearest', inline: 'center' }), [open]);
  const reachable = status === undefined ? [] : otherPages(status).filter(({ member }) => !isUnreachable(member));
  const other = reachable.find(({ member }) => member.id !== status?.leaderId) ?? reachable[0];
  const own = ({ id, title }: Session['sections'][number]): JSX.Element => (
    <a key={id} href={`#${id}`} {...(id === open && { ref: current, 'aria-current': 'page' })}>
      {title}
    </a>
  );
  return (
    <div class="sidebar">
      <nav aria-label="Features">{sections.filter(({ id }) => id !== 'search').map(own)}</nav>
      {cluster !== undefined && (
        <nav aria-label="Cluster">
          <span>Cluster</span>
          {CLUSTER_PAGES.map(({ id, title }) =>
            cluster === 'node' || id === 'members'
              ? own({ id, title })
              : other && (
                  <a key={id} class="away" href={`${other.url}#${id}`} title={`Opens on ${nameOf(other.member)}`}>
                    {title}
                  </a>
                ),
          )}
          {cluster === 'node' && (
            <a class="away" href="learn.html">
              Lab
            </a>
          )}
        </nav>
      )}
    </div>
  );
}
