/** Decides whether the ranges can do without a member, from what their replicas have just answered. */
import type { Roll } from '../../raft/roll-call.ts';
import { type Directory, type Group, groupName } from '../protocol/directory.ts';

export interface Departure {
  /** The member that is to be drained or removed. */
  readonly node: number;
  readonly members: readonly number[];
  /** The configured number of replicas. */
  readonly replicas: number;
}

/** Says why the departure would cost a range its majority or its data. Undefined if it would not. */
export function objectionToDeparture(directory: Directory, roll: Roll, departure: Departure): string | undefined {
  for (const group of directory.groups) {
    const objection = group.hosts.includes(departure.node) ? objectionOf(group, directory, roll, departure) : undefined;
    if (objection !== undefined) return objection;
  }
  return undefined;
}

function objectionOf(group: Group, { draining }: Directory, roll: Roll, departure: Departure): string | undefined {
  const { node, members, replicas } = departure;
  const name = groupName(group.id);
  const known = roll.votersOf(name);
  for (const voters of known.length > 0 ? known : [group.replicas]) {
    const shortfall = roll.shortfallOf(name, voters);
    if (shortfall !== undefined)
      return `${name} has no majority that could agree to the change: ${shortfall.absences.join(', and ')}`;
  }
  const staying = members.filter((member) => member !== node && !draining.includes(member));
  const kept = group.replicas.filter((member) => staying.includes(member));
  const spares = staying.filter((member) => !kept.includes(member) && roll.hasResponded(member));
  const size = Math.min(replicas, kept.length + spares.length);
  const drained = members.filter((member) => member !== node && draining.includes(member));
  if (size < Math.min(2, replicas) && drained.length > 0) {
    const who = drained.map(roll.nameOf).join(' and ');
    return `${name} would be left without a second replica, because of the drain of ${who}: cancel that, or finish the removal`;
  }
  // A spare votes only once it has caught up, so it always counts.
  const absences = kept.flatMap((member) => roll.absenceOf(name, member) ?? []);
  if (size - absences.length > size / 2) return undefined;
  return `${name} would lose its majority: ${absences.join(', and ') || 'no other member is reachable'}`;
}
