/** Moves a group's Raft configuration towards the replicas that the directory wants, one safe step at a time. */
import type { NodeId } from '@quorate/patterns/consensus/raft';
import type { GroupStatus } from '../../raft/index.ts';

/** A follower within this many entries of the commit index counts as caught up. */
const LAG_ENTRIES_MAX = 256;

export type Reconfiguration =
  | { readonly kind: 'configure'; readonly voters: readonly NodeId[]; readonly learners: readonly NodeId[] }
  | { readonly kind: 'transfer-leadership'; readonly to: NodeId };

/** The members of a group, as its leader sees them, that could take part in a quorum now. */
export function healthyMembers({ leader, progress, commitIndex }: GroupStatus, live: readonly number[]): Set<number> {
  const followers = progress.filter(
    ({ id, state, damaged, matchIndex }) =>
      live.includes(id) && state !== 'snapshot' && !damaged && matchIndex >= Math.max(1, commitIndex - LAG_ENTRIES_MAX),
  );
  return new Set([leader!, ...followers.map(({ id }) => id)]);
}

/** A new replica joins as a learner, and replaces an old one by joint consensus once it has caught up. */
export function nextReconfiguration(
  status: GroupStatus,
  replicas: readonly NodeId[],
  live: readonly number[],
): Reconfiguration | undefined {
  const { voters, learners, outgoing } = status.configuration;
  if (outgoing.length > 0) return undefined;
  const self = status.leader!;
  const healthy = healthyMembers(status, live);
  const joining = replicas.filter((node) => !voters.includes(node));
  if (!haveSameNodes(learners, joining)) return { kind: 'configure', voters, learners: joining };
  if (!joining.every((node) => healthy.has(node))) return undefined;

  const successor = replicas.find((node) => voters.includes(node) && healthy.has(node));
  if (!replicas.includes(self)) {
    if (successor !== undefined) return { kind: 'transfer-leadership', to: successor };
    return joining.length > 0 ? { kind: 'configure', voters: [...voters, ...joining], learners: [] } : undefined;
  }
  if (!haveSameNodes(voters, replicas)) {
    const hasQuorum = replicas.filter((node) => healthy.has(node)).length > replicas.length / 2;
    return hasQuorum ? { kind: 'configure', voters: replicas, learners: [] } : undefined;
  }
  return successor === replicas[0] && successor !== self ? { kind: 'transfer-leadership', to: successor! } : undefined;
}

export function haveSameNodes(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node));
}
