/** The status of a cluster, for the server and the page alike. */

import type { BackupStatus } from './api/backups.ts';
import type { MemberView as Member, ClusterStatus as Members } from './api/cluster-view.ts';

export type { Member };

/** The response of `/cluster`. Only a node adds the optional fields, and elsewhere `answeredBy` is 0. */
export interface ClusterStatus extends Members {
  /** Why this client may not make changes, or null if it may. */
  readonly readOnly?: string | null;
  /** Whether connections between nodes use TLS. */
  readonly hasSecurePeers?: boolean;
  /** The address of the member's CRDT stores, if it hosts them. */
  readonly dataAddress?: string | undefined;
  /** The member's current or most recent backup. */
  readonly copy?: BackupStatus | null;
}

/** The lag, in log entries, that is still normal for a follower under heavy load. */
const LAG_MAX = 5000;

/** Returns a member's display name. A member that has never started has no name, so its id is used. */
export const nameOf = ({ name, id }: Pick<Member, 'name' | 'id'>): string => (name === '' ? `member ${id}` : name);

/** Sorts numerically, so that `n10` follows `n9`. */
export const byName = (one: Member, other: Member): number =>
  nameOf(one).localeCompare(nameOf(other), undefined, { numeric: true });

export const isUnreachable = ({ said, problem }: Member): boolean => said === null || problem !== null;

/** Returns why a member cannot be counted on for the quorum, or undefined if it is healthy. */
export function healthProblem(member: Member, cluster: ClusterStatus): string | undefined {
  if (member.said === null || isUnreachable(member)) return `${nameOf(member)} is unreachable`;
  if (member.said.damaged) return `${nameOf(member)} is repairing its log`;
  if (member.said.term !== cluster.term) return `${nameOf(member)} has not joined the current leader yet`;
  if (member.lag !== null && member.lag > LAG_MAX) return `${nameOf(member)} is ${member.lag} log entries behind`;
  return undefined;
}

/** Returns why requests fail whichever member receives them, such as a range without a quorum. */
export const storeAlarms = ({ members }: ClusterStatus): string[] => [
  ...new Set(
    members
      .flatMap((member) => (isUnreachable(member) ? [] : (member.health?.stores ?? [])))
      .flatMap(({ store, problems }) => (store === 'core' ? [] : problems))
      .flatMap(({ severity, message }) => (severity === 'alarm' ? message : [])),
  ),
];

/** Whether every store is known to accept writes. */
export function acceptsWrites(cluster: ClusterStatus): boolean {
  const voters = cluster.members.filter(({ isLearner }) => !isLearner);
  const reachable = voters.filter((member) => !isUnreachable(member));
  // The health of a member is unknown from the moment at which it is slow to respond.
  const isLed = reachable.some(({ id, health }) => id === cluster.leaderId && health !== null);
  return isLed && reachable.length > voters.length / 2 && cluster.alarms.length + storeAlarms(cluster).length === 0;
}

/** Lists the dashboards of the other members. Only HTTP and HTTPS URLs become links, because members report them. */
export const otherPages = ({ members, answeredBy }: ClusterStatus): { member: Member; url: string }[] =>
  members.toSorted(byName).flatMap((member) => {
    const url = member.said?.pagesUrl ?? '';
    return member.id !== answeredBy && /^https?:\/\//.test(url) ? [{ member, url }] : [];
  });
