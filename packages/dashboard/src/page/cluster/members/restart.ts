/** Whether a restart is safe now, and why. */
import { type ClusterStatus, isUnreachable, type Member, nameOf } from '../../../cluster/status.ts';

export interface Advice {
  readonly isSafe: boolean;
  readonly reason: string;
}

/** Returns the member's own answer, which covers all its stores. Undefined if it has given none. */
export function restartAdvice(member: Member): Advice | undefined {
  const stop = isUnreachable(member) ? undefined : member.health?.stop;
  return stop === undefined || stop.cost === 'unknown' ? undefined : stop;
}

/** Summarises the restart advice for the whole cluster. */
export function clusterAdvice(cluster: ClusterStatus): Advice {
  const away = cluster.members.filter(isUnreachable);
  const voters = cluster.members.filter(({ isLearner }) => !isLearner);
  if (cluster.leaderId === null) {
    const missing =
      away.length === 0 ? 'an election is in progress' : `${away.map(nameOf).join(' and ')} cannot be reached`;
    const mayGoOn = voters.filter(isUnreachable).length > voters.length / 2;
    const elsewhere = mayGoOn
      ? ' If only this node is partitioned from them, they still accept writes. Check their dashboards.'
      : '';
    return { isSafe: false, reason: `Writes are unavailable without a leader: ${missing}.${elsewhere}` };
  }
  if (voters.length === 1)
    return { isSafe: false, reason: 'The cluster has one voting member, so writes pause while it restarts.' };
  if (voters.length === 2)
    return { isSafe: false, reason: 'The quorum needs both voting members, so writes pause while either restarts.' };
  const reachable = cluster.members.filter((member) => !isUnreachable(member));
  const advice = reachable.map(
    (member) =>
      restartAdvice(member) ?? {
        isSafe: false,
        reason: member.health?.stop.reason ?? `${nameOf(member)} has not reported its health yet`,
      },
  );
  const refused = advice.find(({ isSafe }) => !isSafe);
  if (refused === undefined) {
    return {
      isSafe: true,
      reason: `Any one ${away.length === 0 ? '' : 'reachable '}member can be restarted now. Wait until it is ready before you restart the next.`,
    };
  }
  const some = advice.some(({ isSafe }) => isSafe)
    ? 'Not every member is safe to restart'
    : 'No member is safe to restart';
  return { isSafe: false, reason: `${some}: ${refused.reason}.` };
}
