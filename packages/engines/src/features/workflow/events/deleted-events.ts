/**
 * Decides whether retention may have deleted an event that a call needs. The stream does not know the keys of what it
 * has deleted. But a registered wait is told of each event of its key before that can happen, so one that has been told
 * of none has lost none.
 */
import { kafkaHash } from '@quorate/patterns/partitioning';
import type { Snapshot } from '../../stream/storage/records.ts';
import type { Origin } from '../storage/format.ts';
import type { Wait } from './marks.ts';
import type { Topic } from './topic.ts';

/** The last position whose deletion does not matter. */
function dispensable({ examined, accepted }: Topic, { event }: Origin, stream: string): number {
  return Math.max(examined, accepted, event?.stream === stream ? event.position : 0);
}

/** Whether events have been deleted that the calls of a topic have not looked at. They may be of other keys. */
export function hasGap({ header }: Snapshot, stream: string, origin: Origin, topic: Topic): boolean {
  const { trimmed, trimmedMs = Number.POSITIVE_INFINITY } = header.value;
  return trimmed > dispensable(topic, origin, stream) && trimmedMs >= origin.atMs;
}

/** Whether an event has been deleted that a call has got before a redrive, and should get again. */
export function lacksRewound({ header }: Snapshot, { everTaken, taken, accepted }: Topic): boolean {
  if (everTaken.size === taken.size) return false;
  return everTaken.values().some((each) => !taken.has(each) && each > accepted && each <= header.value.trimmed);
}

/**
 * Whether the gap is known to have no event of the key.
 *
 * @param snapshot Has the cursors of the group.
 * @param announced The positions that the wait has been told of, read after the snapshot.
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
