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
 * Returns the stream position up to which retention may delete events without harming a topic's `waitFor` calls. The
 * calls have examined those events, or an operator has accepted their loss, or they came no later than the event that
 * triggered the run.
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
 * Whether a wait has lost nothing, although retention has deleted events that it had not examined (see `hasGap`). That
 * is certain if the wait would have had a notice for each deleted event with its key, and has had none.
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
