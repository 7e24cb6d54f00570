/**
 * Decides whether retention may have deleted an event that a `waitFor` needs. A stream does not record the keys of
 * deleted events. But a registered wait gets a notice for each event of its key before retention can delete it. So if
 * the wait has no notice of a deleted position, it has lost nothing.
 */
import { kafkaHash } from '@quorate/patterns/partitioning';
import type { Snapshot } from '../../stream/storage/records.ts';
import type { Origin } from '../storage/format.ts';
import type { Wait } from './marks.ts';
import type { Topic } from './topic.ts';

/**
 * Returns the position up to which the topic needs no events: they were examined, their loss was accepted, or they came
 * before the run.
 */
function dispensable({ examined, accepted }: Topic, { event }: Origin, stream: string): number {
  return Math.max(examined, accepted, event?.stream === stream ? event.position : 0);
}

/** Whether retention has deleted events that a topic's calls have not examined. Those events may have had any key. */
export function hasGap({ header }: Snapshot, stream: string, origin: Origin, topic: Topic): boolean {
  const { trimmed, trimmedMs = Number.POSITIVE_INFINITY } = header.value;
  return trimmed > dispensable(topic, origin, stream) && trimmedMs >= origin.atMs;
}

/** Whether retention has deleted an event that a call took before a redrive, and that must be delivered again. */
export function lacksRewound({ header }: Snapshot, { everTaken, taken, accepted }: Topic): boolean {
  if (everTaken.size === taken.size) return false;
  return everTaken.values().some((each) => !taken.has(each) && each > accepted && each <= header.value.trimmed);
}

/**
 * Whether the deleted, unexamined events (see `hasGap`) certainly had other keys than the wait's.
 *
 * @param snapshot A snapshot that includes the cursors of the group `groupName`, which sends the notices.
 * @param announced The positions in the wait's notices. They must have been read after the snapshot.
 */
export function isGapHarmless(
  snapshot: Snapshot,
  groupName: string,
  { key, coverage, topic }: Wait,
  announced: readonly number[],
): boolean {
  const group = snapshot.group(groupName);
  const known = Math.max(topic.examined, topic.accepted);
  if (group === undefined || coverage?.epoch !== group.epoch) return false;
  if (coverage.after > known || (group.skipped ?? 0) > known) return false;
  if (snapshot.isBehind(snapshot.cursors(group)[kafkaHash(key) % snapshot.partitions]!)) return false;
  return !announced.some((position) => position > known && position <= snapshot.header.value.trimmed);
}
