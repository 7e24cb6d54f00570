/** Parses the result of `quorate_stream_read`. Matching events with their places costs less here than in SQL. */
import type { StoredStreamEvent } from '../../../ports/stream-store.ts';
import { isNull } from '../driver/rows.ts';
import { numbersIn } from './numbering.ts';

/** Separates headers and bodies. JSON text cannot contain it, nor the `\u0002` that separates the lists. */
export const SEPARATOR = '\u0001';

/** A part of a `place` row. `first` is the number of its first event in the lane. */
type Run = readonly [lane: number, first: number, seqs: number[], others: number[], times: number[]];

/** Events are copies of this object, for the reason that `BLANK_EVENT` in `features/stream/events.ts` explains. */
const BLANK: StoredStreamEvent = {
  id: '',
  key: '',
  body: '',
  headers: '',
  position: 0,
  partition: 0,
  offset: 0,
  version: 0,
  timeMs: 0,
};

export function eventsOf(found: unknown): StoredStreamEvent[] {
  if (isNull(found)) return [];
  const lists = (found as string).split('\u0002');
  const runs: Run[] = JSON.parse(`[${lists[0]!.replaceAll('{', '[').replaceAll('}', ']')}]`);
  // This list and the `seqs` of the runs are empty, unless some of their events have been deleted.
  const keptSeqs = numbersIn(lists[1]!);
  const partitions = numbersIn(lists[2]!);
  const versions = lists[3]!.split(',');
  const ids = lists[4]!.split(' ');
  const keys: string[] = JSON.parse(lists[5]!);
  const headers = lists[6]!.split(SEPARATOR);
  const smallBodies = lists[7]!.split(SEPARATOR);
  const largeBodies = lists[8]?.split(SEPARATOR);
  const count = (largeBodies ?? smallBodies).length;
  const events: StoredStreamEvent[] = [];
  for (const [lane, first, seqs, others, times] of runs) {
    const isPartition = lane !== -1;
    for (let n = 0; n < times.length && events.length < count; n++) {
      const at = events.length;
      if (keptSeqs[at] !== seqs[n]) continue;
      events.push({
        ...BLANK,
        id: ids[at]!,
        key: keys[at]!,
        body: largeBodies?.[at] || smallBodies[at]!,
        headers: headers[at]!,
        position: isPartition ? others[n]! : first + n,
        partition: isPartition ? lane : partitions[at]!,
        offset: isPartition ? first + n : others[n]!,
        version: Number(versions[at]),
        timeMs: times[n]!,
      });
    }
  }
  return events;
}
