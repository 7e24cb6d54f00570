import type { JSX } from 'preact';
import { nameOf, otherPages } from '../../../cluster/status.ts';
import type { ClusterPoll } from './cluster-poll.ts';

/** Reports that the cluster's status is stale, and links to the same view (`hash`) on the other members. */
export function UnreachableBanner({ cluster, hash }: { cluster: ClusterPoll; hash: string }): JSX.Element | null {
  const [problem, status] = [cluster.problem.value, cluster.status.value];
  if (problem === undefined) return null;
  const own = status?.members.find(({ id }) => id === status.answeredBy);
  const others = status === undefined ? [] : otherPages(status);
  return (
    <div class="notice bad" role="alert">
      <p>
        <strong>
          {own === undefined
            ? 'The cluster’s status has been unavailable'
            : `${nameOf(own)}, which serves this dashboard, has been unreachable`}
        </strong>{' '}
        since {problem.since.toLocaleTimeString()}. The dashboard reconnects automatically.
        {others.length > 0 && ' Open it on a member:'}
        {others.map(({ member, url }) => (
          <a key={url} href={`${url}${hash}`}>
            {nameOf(member)}
          </a>
        ))}
      </p>
    </div>
  );
}
