import type { ClusterStatus, Member } from './status.ts';

/** Builds a healthy follower whose id is the number in its name. */
export function member(name: string, others: Partial<Member> = {}, said: Partial<Member['said']> = {}): Member {
  const id = Number(name.slice(1));
  return {
    id,
    name,
    peerAddress: `127.0.0.1:${7400 + 10 * id}`,
    isLearner: false,
    lag: 0,
    problem: null,
    health: {
      stores: [],
      stop: { memberId: id, isSafe: true, cost: 'nothing', reason: 'the other members form a quorum' },
    },
    said: {
      role: 'follower',
      version: '1.0.0',
      term: 3,
      appliedIndex: 12,
      revision: 10,
      compactRevision: -1,
      sizeBytes: 100,
      quotaBytes: 1000,
      damaged: false,
      leaderChanges: 1,
      pagesUrl: `http://127.0.0.1:${7401 + 10 * id}/`,
      requests: null,
      ...said,
    },
    ...others,
  };
}

/** Builds a `/cluster` response served by n1, which is also the leader. */
export const clusterOf = (members: readonly Member[], others: Partial<ClusterStatus> = {}): ClusterStatus => ({
  clusterId: 1,
  answeredBy: 1,
  readOnly: null,
  hasSecurePeers: false,
  copy: null,
  leaderId: 1,
  term: 3,
  alarms: [],
  members,
  ...others,
});
