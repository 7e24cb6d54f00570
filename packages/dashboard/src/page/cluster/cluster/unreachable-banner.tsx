import type { JSX } from 'preact';
import type { ClusterPoll } from './cluster-poll.ts';
import { type ClusterStatus, nameOf } from './status.ts';

interface Props {
  readonly cluster: ClusterPoll;
  /** The current route, which is appended to the links to other members. */
  readonly hash: string;
}

/** Reports that the node serving the dashboard is unreachable, and links to the dashboards of the other members. */
export function UnreachableBanner({ cluster, hash }: Props): JSX.Element | null {
  const problem = cluster.problem.value;
  if (problem === undefined) return null;
  const status = cluster.status.value;
  if (status === undefined) return <NoCluster />;
  const own = status.members.find(({ id }) => id === status.answeredBy);
  const others = otherPages(status);
  return (
    <div class="problem" role="alert">
      <p>
        <strong>
          {own === undefined ? 'The node' : nameOf(own)}, which serves this dashboard, has been unreachable
        </strong>{' '}
        since {problem.since.toLocaleTimeString()}. The data below is from that time. The dashboard reconnects
        automatically.
      </p>
      {others.length > 0 && (
        <p class="others">
          Open the dashboard on another member:
          {others.map(({ name, url }) => (
            <a key={url} href={`${url}${hash}`}>
              {name}
            </a>
          ))}
        </p>
      )}
    </div>
  );
}

/** Lists the dashboards of the other members. Only HTTP and HTTPS URLs become links, because members report them. */
export function otherPages({ members, answeredBy }: ClusterStatus): { readonly name: string; readonly url: string }[] {
  return members.flatMap((member) => {
    const url = member.said?.pagesUrl;
    if (member.id === answeredBy || url === undefined || url === null || !/^https?:\/\//.test(url)) return [];
    return [{ name: nameOf(member), url }];
  });
}

function NoCluster(): JSX.Element {
  return (
    <div class="problem" role="alert">
      <p>
        <strong>No cluster found at this address.</strong> The dashboard shows the cluster of the node that serves it.{' '}
        <code>npx quorate dev</code> starts a local cluster and prints its dashboard's address. The{' '}
        <a href="./">Raft simulation</a> works without a cluster.
      </p>
    </div>
  );
}
