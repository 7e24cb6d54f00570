/** One line of the activity log: a change between two polls of the cluster. */
import { type ClusterStatus, type Member, nameOf } from '../../../cluster/status.ts';

export interface Activity {
  readonly text: string;
  /** The CSS class of the line, shared with the simulation's event log. */
  readonly about: 'leader' | 'election' | 'trouble' | 'other';
}

const answers = ({ said, problem }: Member): boolean => said !== null && problem === null;

export function activityBetween(before: ClusterStatus, now: ClusterStatus): Activity[] {
  const found: Activity[] = [];
  const known = new Map(before.members.map((member) => [member.id, member]));
  for (const member of now.members) {
    const earlier = known.get(member.id);
    const name = nameOf(member);
    if (earlier === undefined) {
      found.push({ text: `${name} joined the cluster.`, about: 'other' });
      continue;
    }
    if (answers(earlier) && !answers(member)) found.push({ text: `${name} became unreachable.`, about: 'trouble' });
    if (!answers(earlier) && answers(member)) found.push({ text: `${name} is reachable.`, about: 'other' });
    if (earlier.isLearner && !member.isLearner)
      found.push({ text: `${name} was promoted to a voting member.`, about: 'other' });
    const versions = [earlier.said?.version, member.said?.version];
    if (versions[0] !== undefined && versions[1] !== undefined && versions[0] !== versions[1])
      found.push({ text: `${name} changed from version ${versions[0]} to ${versions[1]}.`, about: 'other' });
  }
  const present = new Set(now.members.map(({ id }) => id));
  for (const member of before.members)
    if (!present.has(member.id))
      found.push({ text: `${nameOf(member)} was removed from the cluster.`, about: 'other' });
  found.push(...leadership(before, now), ...alarms(before, now));
  return found;
}

function leadership(before: ClusterStatus, now: ClusterStatus): Activity[] {
  if (now.leaderId === before.leaderId && now.term === before.term) return [];
  if (now.leaderId === null) return [{ text: 'The cluster has no leader.', about: 'election' }];
  const leader = now.members.find(({ id }) => id === now.leaderId);
  const name = leader === undefined ? `member ${now.leaderId}` : nameOf(leader);
  return [
    {
      text: `${name} was ${now.leaderId === before.leaderId ? 're-elected' : 'elected'} leader in term ${now.term}.`,
      about: 'leader',
    },
  ];
}

function alarms(before: ClusterStatus, now: ClusterStatus): Activity[] {
  const texts = ({ alarms: raised }: ClusterStatus): string[] => raised.map(({ alarm }) => alarm);
  const [old, current] = [texts(before), texts(now)];
  return [
    ...current
      .filter((alarm) => !old.includes(alarm))
      .map((alarm): Activity => ({ text: `Alarm raised: ${alarm}.`, about: 'trouble' })),
    ...old
      .filter((alarm) => !current.includes(alarm))
      .map((alarm): Activity => ({ text: `Alarm disarmed: ${alarm}.`, about: 'other' })),
  ];
}
