/** The question that operators ask most: may this machine be restarted now? */
import { type ClusterStatus, type Member, nameOf } from '../cluster/answers.ts';

export interface Advice {
  readonly isSafe: boolean;
  readonly reason: string;
}

/** Entries that a follower may lack under a heavy load without being behind. */
const LAG_MAX = 5000;

const isAway = ({ said, problem }: Member): boolean => said === null || problem !== null;

/** Why this member cannot stand in for another one; undefined when it can. */
export function weakness(member: Member, cluster: ClusterStatus): string | undefined {
  if (member.said === null || isAway(member)) return `${nameOf(member)} does not answer`;
  if (member.said.damaged) return `${nameOf(member)} is repairing its data`;
  if (member.said.term !== cluster.term) return `${nameOf(member)} has not heard of the leader yet`;
  if (member.lag !== null && member.lag > LAG_MAX) return `${nameOf(member)} is ${member.lag} entries behind`;
  return undefined;
}

/** Whether the cluster goes on while this member is away. */
export function restartAdvice(id: number, cluster: ClusterStatus): Advice {
  const voters = cluster.members.filter(({ isLearner }) => !isLearner);
  const member = cluster.members.find((one) => one.id === id)!;
  if (member.isLearner) return { isSafe: true, reason: 'it has no vote: nobody waits for it' };
  const majority = Math.floor(voters.length / 2) + 1;
  const others = voters.filter((voter) => voter.id !== id);
  if (others.length < majority) {
    const needed = others.length === 0 ? 'the only member is' : 'both members are';
    return { isSafe: false, reason: `${needed} needed for every write` };
  }
  if (cluster.leaderId === null) {
    const wait = isAway(member) ? 'if it is down, start it' : 'wait until somebody does';
    return { isSafe: false, reason: `nobody leads: ${wait}` };
  }
  const weak = others.flatMap((other) => weakness(other, cluster) ?? []);
  if (others.length - weak.length < majority) {
    return { isSafe: false, reason: `${weak.join(', and ')}: without another one nothing can be written` };
  }
  if (id !== cluster.leaderId) return { isSafe: true, reason: 'the others go on without it' };
  return { isSafe: true, reason: 'another one takes the lead; writes may wait for a moment' };
}

/** For all: what stands above everything else. */
export function clusterAdvice(cluster: ClusterStatus): Advice {
  const away = cluster.members.filter(isAway);
  const voters = cluster.members.filter(({ isLearner }) => !isLearner);
  if (cluster.leaderId === null) {
    const missing =
      away.length === 0 ? 'an election is under way' : `${away.map(nameOf).join(' and ')} cannot be reached`;
    const mayGoOn = voters.filter(isAway).length > voters.length / 2;
    const elsewhere = mayGoOn ? ' If they run, and only this node is cut off, they go on: see their pages.' : '';
    return { isSafe: false, reason: `Nobody leads, so nothing can be written: ${missing}.${elsewhere}` };
  }
  if (voters.length === 1)
    return { isSafe: false, reason: 'It is the only member that writes need: while it restarts, they wait.' };
  if (voters.length === 2) return { isSafe: false, reason: 'Writes need both members: while one restarts, they wait.' };
  const advice = cluster.members.map(({ id }) => restartAdvice(id, cluster));
  const refused = advice.find(({ isSafe }) => !isSafe);
  if (refused === undefined) {
    return { isSafe: true, reason: 'Any one member can be restarted now. Wait until it is back before the next one.' };
  }
  const some = advice.some(({ isSafe }) => isSafe) ? 'Not every member can be restarted now' : 'Restart no member now';
  return { isSafe: false, reason: `${some}: ${refused.reason}.` };
}
