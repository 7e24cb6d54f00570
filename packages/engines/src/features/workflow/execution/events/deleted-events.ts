/**
 * Decides whether retention may have deleted an event that a `waitFor` needs. A stream does not record the keys of
 * deleted events. But a registered wait gets a notice for each event of its key before retention can delete it. So if
 * none of the wait's notices names a deleted event, the wait has lost nothing.
 */
import { kafkaHash } from '@quorate/patterns/partitioning';
import type { Snapshot } from '../../../stream/storage/records.ts';
import type { Wait } from '../../storage/events/marks.ts';
import type { Topic } from '../../storage/events/topic.ts';
import type { Origin } from '../../storage/format/run.ts';

/**
 * Returns the stream position up to which a topic's `waitFor` calls no longer need the events. It is the highest of
 * three positions: the last that the calls have examined, the last whose loss an operator has accepted, and that of the
 * event that triggered the run.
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
 * Whether it is certain that a wait needed none of the unexamined events that retention has deleted (see `hasGap`). Two
 * conditions must hold. The consumer group has checked all those events for the wait's key, and none of the wait's
 * notices names one of them.
 *
 * @param snapshot A snapshot that includes the cursors of the consumer group `groupName`, which sends the notices.
 * @param announced The event positions in the wait's notices. The notices must have been read after the snapshot.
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
