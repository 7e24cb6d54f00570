/** Deletes old events from the start of a stream. The header is changed first, so that a concurrent seek conflicts. */
import { STREAM_PAGE_MAX, type StoredStreamEvent } from '../../../ports/stream-store.ts';
import type { Log } from './log.ts';
import { cursorsOf, type Snapshot, writeOf } from './records.ts';

/** Trims one page. Returns the milliseconds until the next call can trim more, unless a group moves before that. */
export async function trimPage<Tx>(log: Log<Tx>): Promise<number> {
  const { header, state } = await log.load();
  const { trimmed, groups, keepMs = Infinity, keepMaxMs = Infinity } = header.value;
  const trim = (through: number): Promise<void> => log.request((store) => store.trim(log.name, through));
  const ends = await log.read({ after: Math.max(0, trimmed - 1), limit: 2, sizeMax: 0 });
  // The process that changed the header may have crashed before it deleted the events.
  if (ends[0]?.position === trimmed) await trim(trimmed);
  const oldest = ends.find(({ position }) => position > trimmed);
  const ageOf = ({ timeMs }: StoredStreamEvent): number => state.nowMs - timeMs;
  const youngMs = Math.min(keepMs, keepMaxMs) - (oldest === undefined ? 0 : ageOf(oldest));
  if (youngMs > 0) return youngMs;

  const passed = passedOffsets(await log.load(groups.map(({ name }) => cursorsOf(name))));
  const floors = [...header.value.floors];
  let last: StoredStreamEvent | undefined;
  for (const event of await log.read({ after: trimmed, limit: STREAM_PAGE_MAX, sizeMax: 0 })) {
    const limitMs = event.offset <= passed[event.partition]! ? Math.min(keepMs, keepMaxMs) : keepMaxMs;
    if (ageOf(event) < limitMs) break;
    last = event;
    floors[event.partition] = event.offset;
  }
  if (last === undefined) return keepMaxMs - ageOf(oldest!);
  const next = { ...header.value, trimmed: last.position, trimmedMs: last.timeMs, floors };
  const [isApplied] = await log.swap([writeOf(log.context.env, header, next)]);
  if (isApplied) await trim(last.position);
  return 0;
}

/** For each partition, the offset that every group has passed. */
function passedOffsets(snapshot: Snapshot): number[] {
  const cursors = snapshot.header.value.groups.map((group) => snapshot.cursors(group));
  return snapshot.state.offsets.map((_, partition) => Math.min(...cursors.map((all) => all[partition]!.value.offset)));
}
