import type { JSX } from 'preact';
import { type ClusterStatus, nameOf } from './answers.ts';
import type { ClusterPoll } from './cluster-poll.ts';

interface Props {
  readonly cluster: ClusterPoll;
  /** What is open. */
  readonly hash: string;
}

/** Says that the node behind the page has gone, and where else the page can be opened. */
export function Absence({ cluster, hash }: Props): JSX.Element | null {
  const problem = cluster.problem.value;
  if (problem === undefined) return null;
  const status = cluster.status.value;
  if (status === undefined) return <NoCluster />;
  const own = status.members.find(({ id }) => id === status.answeredBy);
  const others = otherPages(status);
  return (
    <div class="problem" role="alert">
      <p>
        <strong>{own === undefined ? 'The node' : nameOf(own)}, from which this page came, does not answer</strong>{' '}
        since {problem.since.toLocaleTimeString()}. What you see is what was known then. The page goes on by itself when
        the node is back.
      </p>
      {others.length > 0 && (
        <p class="others">
          The others have the same page:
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

/** Only addresses of the web: whatever else a member may call its own is no link. */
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
        <strong>No cluster answers here.</strong> This page shows the one that it was opened from:{' '}
        <code>npx quorate dev</code> starts a cluster on this machine, and prints the link. The{' '}
        <a href="./">simulation</a> needs none.
      </p>
    </div>
  );
}
