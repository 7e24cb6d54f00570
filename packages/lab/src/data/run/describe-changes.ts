/** Describes the differences between two frames as events. */

import type { PartitionOwners } from '../../parts/partitions.tsx';
import { type Act, isWrite } from './acts.ts';
import { type Frame, holdsHint, KEY_PARTITION, type LogLine, type SeenProcess } from './frame.ts';

/** Data that arrives this long after the last write is attributed to a repair, not to normal replication. */
const DIRECT_MS = 2000;

export function describeChanges(before: Frame, after: Frame, done: readonly Act[]): LogLine[] {
  const { atMs } = after;
  const lastWrite = done.findLast(isWrite);
  const isRepair = lastWrite === undefined || atMs - lastWrite.atMs > DIRECT_MS;
  const events: LogLine[] = [];
  const say = (text: string, look: LogLine['look'] = 'plain'): void => void events.push({ atMs, text, look });
  for (const now of after.processes) {
    const then = before.processes.find(({ name }) => name === now.name);
    if (then === undefined) {
      say(`${now.name} joins`);
      continue;
    }
    for (const [text, look] of changesOf(then, now)) say(text, look);
    if (isRepair && now.state === 'running') {
      const got = [...missed(then.cart, now.cart), ...missed(then.colour, now.colour)];
      if (got.length > 0) say(`${now.name} catches up on ${got.join(', ')}`, 'good');
    }
  }
  for (const [text, look] of [...ofMembers(before, after), ...ofHints(before, after)]) say(text, look);
  const moved = movedBetween(before, after);
  if (moved > 0) say(`${moved} of ${copiesIn(after)} partition replicas have moved`, 'good');
  return events;
}

export const copiesIn = ({ parts }: Frame): number => parts.reduce((sum, { owners }) => sum + owners.length, 0);

/** Counts the partition replicas that have a new owner. */
export function movedBetween(before: Frame, after: Frame): number {
  const added = ({ owners }: PartitionOwners, place: number): number =>
    owners.filter((owner) => before.parts[place]?.owners.includes(owner) === false).length;
  return after.parts.reduce((sum, part, place) => sum + added(part, place), 0);
}

type Change = readonly [text: string, look?: LogLine['look']];

function changesOf(then: SeenProcess, now: SeenProcess): Change[] {
  const { name } = now;
  const events: Change[] = [];
  if (then.isCutOff !== now.isCutOff)
    events.push(now.isCutOff ? [`${name} is disconnected`, 'bad'] : [`${name} is reconnected`]);
  if (then.state !== now.state) {
    const said = { down: 'is killed', paused: 'is paused', running: then.state === 'down' ? 'starts' : 'resumes' };
    events.push([`${name} ${said[now.state]}`, now.state === 'running' ? 'plain' : 'bad']);
  }
  return events;
}

const missed = (then: readonly string[] = [], now: readonly string[] = []): readonly string[] =>
  now.filter((each) => !then.includes(each));

/** Reports each suspicion or declared death once, for the first process that notices it. */
function ofMembers(before: Frame, after: Frame): Change[] {
  const seen = (frame: Frame, what: 'suspects' | 'declaredDead'): ReadonlyMap<string, string> =>
    new Map(frame.processes.flatMap((by) => by[what].map((name) => [name, by.name] as const)).reverse());
  const news = (what: 'suspects' | 'declaredDead'): (readonly [string, string])[] => {
    const known = seen(before, what);
    return [...seen(after, what)].filter(([name]) => !known.has(name));
  };
  return [
    ...news('suspects').map(([name, by]): Change => [`${by} suspects ${name}, which does not respond`, 'bad']),
    ...news('declaredDead').map(([name, by]): Change => [`${by} declares ${name} dead`, 'bad']),
  ];
}

/** Reports processes that start holding a hint, or have handed one off. */
function ofHints(before: Frame, after: Frame): Change[] {
  return after.processes.flatMap((now): Change[] => {
    const then = before.processes.find(({ name }) => name === now.name);
    if (then === undefined || now.state !== 'running') return [];
    const [stood, stands] = [holdsHint(before, then), holdsHint(after, now)];
    if (stood && !stands) return [[`${now.name} has handed off its hint`, 'good']];
    const wasOwner = before.parts[KEY_PARTITION]?.owners.includes(now.name) === true;
    return stands && !stood && !wasOwner ? [[`${now.name} holds a hint for an unreachable replica`]] : [];
  });
}
