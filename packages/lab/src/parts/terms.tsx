import type { JSX } from 'preact';

/** The one place where the site defines its technical terms. */
const DEFINITIONS = {
  leader: 'The node that accepts writes, appends them to the log and replicates them to the other nodes.',
  follower: 'A node that copies the leader’s log and votes in elections.',
  candidate: 'A node that asks the others to elect it as leader.',
  'pre-vote': 'A trial round before an election. It keeps a node that cannot win from disrupting a healthy leader.',
  learner: 'A member that copies the log but does not vote, usually while it catches up after joining.',
  quorum: 'A majority of the voting nodes. Electing a leader and committing a write each need a quorum.',
  term: 'A number that increases with each election. A term has at most one leader.',
  heartbeat: 'A message that a node sends at regular intervals to show that it is alive.',
  'election timeout': 'How long a follower waits without hearing from the leader before it starts an election.',
  'log entry': 'One record in the replicated log. All nodes apply the same entries in the same order.',
  committed: 'A log entry is committed once a quorum has stored it. A committed entry survives any change of leader.',
  'network partition': 'A failure in which nodes keep running but cannot reach each other.',
  invariant: 'A property that must hold in every run, such as “no committed entry is ever lost”.',
  seed: 'The number that decides everything random in a simulation. The same seed and actions give the same run.',
  lag: 'The number of the leader’s log entries that a member has not acknowledged yet.',
  'request rate':
    'Reads and completed writes per second that clients sent to this member, averaged over the last five seconds.',
  'write latency':
    'The mean time from receiving a write to applying it, over the same period. It excludes the client’s network.',
  revision: 'A cluster-wide counter that increases with every change to the keys.',
  compaction: 'Discarding old versions of keys to free memory.',
  lease: 'A time to live (TTL) that a client keeps renewing. When it expires, the keys attached to it are deleted.',
  'fencing token':
    'A number that increases with each new holder of a lock. A resource rejects lower tokens, and so stops a former holder from writing.',
  range: 'A span of the transactional store’s keys, replicated by its own Raft group. It excludes its “up to” key.',
  directory: 'The Raft group that records which ranges exist and where their replicas are.',
  'timestamp oracle': 'The service that issues the increasing timestamps by which transactions are ordered.',
  'lagging replica': 'A replica that is unreachable, or is catching up with its leader.',
  rate: 'The reads and commits per second that a range has recently served.',
  locks:
    'The number of transactions that have prepared in a range, and wait for the outcome of their two-phase commit.',
  replica: 'One of the processes that store a copy of a key.',
  partition: 'A slice of the key space that is assigned to replicas as a unit.',
  CRDT: 'A conflict-free replicated data type. Replicas accept writes independently, and merge to the same result.',

  'hinted handoff': 'A process stores writes for an unreachable replica, and hands them over when the replica returns.',
  'anti-entropy': 'A background comparison of two replicas that copies whatever either one lacks.',
  siblings: 'Values written to one key concurrently. All are kept until a later write replaces them.',
} as const;

export type Term = keyof typeof DEFINITIONS;

/** A collapsed glossary of the terms that a view uses. */
export function Terms({ of }: { readonly of: readonly Term[] }): JSX.Element | null {
  if (of.length === 0) return null;
  return (
    <details class="terms">
      <summary>Terms on this page</summary>
      <dl>
        {of.map((term) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{DEFINITIONS[term]}</dd>
          </div>
        ))}
      </dl>
    </details>
  );
}
