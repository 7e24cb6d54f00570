/**
 * Deletes events from the start of a stream. The header's trimmed position is written first, so that a concurrent seek
 * to those events conflicts with the trim.
 */
import { STREAM_PAGE_MAX, type StoredStreamEvent } from '../../../ports/stream-store.ts';
import type { Log } from './log.ts';
import { cursorsOf, type Snapshot, writeOf } from './records.ts';

/**
 * If a group has not yet read an expired event, trimming is tried again after this time. The group may advance in
 * another process, which this one would not notice.
 */
const BLOCKED_MS = 3_600_000;

/**
 * Trims up to one page of expired events. Returns the milliseconds until more may expire, or `Infinity` if the stream
 * is empty or keeps its events forever.
 */
export async function trimPage<Tx>(log: Log<Tx>, snapshot: Snapshot, keepMs: number): Promise<number> {
  const { groups, keepMaxMs = Infinity } = snapshot.header.value;
  if (keepMs === Infinity) return Infinity;
  const oldest = await oldestOf(log, snapshot);
  if (oldest === undefined) return Infinity;
  const ageOf = ({ timeMs }: StoredStreamEvent): number => snapshot.state.nowMs - timeMs;
  if (ageOf(oldest) < keepMs) return keepMs - ageOf(oldest);

  const passed = passedOffsets(
    groups.length === 0 ? snapshot : await log.load(groups.map(({ name }) => cursorsOf(name))),
  );
  const isExpired = (event: StoredStreamEvent): boolean =>
    ageOf(event) >= (event.offset <= passed[event.partition]! ? keepMs : keepMaxMs);
  if (!isExpired(oldest)) return Math.min(BLOCKED_MS, keepMaxMs - ageOf(oldest));
  await trimWhile(log, snapshot, isExpired);
  return 0;
}

/**
 * Returns the oldest event that has not been trimmed, without its body. It also completes an interrupted trim: if a
 * process crashed after advancing the header's `trimmed` position, the events up to there are deleted now.
 */
export async function oldestOf<Tx>(log: Log<Tx>, { header, state }: Snapshot): Promise<StoredStreamEvent | undefined> {
  const { trimmed } = header.value;
  if (state.head === 0) return undefined;
  const ends = await log.read([{ after: Math.max(0, trimmed - 1), limit: 2 }], 0);
  if (ends[0]?.position === trimmed) await log.request((store) => store.trim(log.name, trimmed, header.version));
  return ends.find(({ position }) => position > trimmed);
}

/**
 * Deletes up to a page of the oldest events while `isExpired` holds, unless the header has changed since the snapshot.
 * Call `oldestOf` with the same snapshot first, to complete any interrupted trim.
 */
export async function trimWhile<Tx>(
  log: Log<Tx>,
  { header }: Snapshot,
  isExpired: (event: StoredStreamEvent) => boolean,
): Promise<void> {
  const floors = [...header.value.floors];
  let last: StoredStreamEvent | undefined;
  for (const event of await log.read([{ after: header.value.trimmed, limit: STREAM_PAGE_MAX }], 0)) {
    if (!isExpired(event)) break;
    last = event;
    floors[event.partition] = event.offset;
  }
  if (last === undefined) return;
  const { position, timeMs } = last;
  const write = writeOf(log.context.env, header, { ...header.value, trimmed: position, trimmedMs: timeMs, floors });
  const [isApplied] = await log.swap([write]);
  if (isApplied) await log.request((store) => store.trim(log.name, position, write.version));
}

/** For each partition, the offset that every group has passed. */
function passedOffsets(snapshot: Snapshot): number[] {
  const cursors = snapshot.header.value.groups.map((group) => snapshot.cursors(group));
  return snapshot.state.offsets.map((_, partition) => Math.min(...cursors.map((all) => all[partition]!.value.offset)));
}
