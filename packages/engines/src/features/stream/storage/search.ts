/** Finds events by position, time or key. Positions and times both increase along a stream and its partitions. */
import { kafkaHash } from '@quorate/patterns/partitioning';
import { rangesOf, type StoredStreamEvent, type StreamKeySearch } from '../../../ports/stream-store.ts';
import type { Log } from './log.ts';
import type { Snapshot } from './records.ts';

/** The events that one request looks at. */
const PROBES = 256;

/** The number that is sought is from `low` to `high`. */
interface Interval {
  readonly partition: number | undefined;
  low: number;
  high: number;
}

/** Returns the last number in each interval whose event `isBefore`. All intervals are narrowed in the same requests. */
async function lastBefore<Tx>(
  log: Log<Tx>,
  intervals: readonly Interval[],
  isBefore: (event: StoredStreamEvent) => boolean,
): Promise<number[]> {
  for (;;) {
    const open = intervals.filter(({ low, high }) => low < high);
    if (open.length === 0) return intervals.map(({ low }) => low);
    const probes = open.flatMap((interval) => {
      const { partition, low, high } = interval;
      const count = Math.min(high - low, Math.ceil(PROBES / open.length), 32);
      const afterOf = (index: number): number => low + Math.floor(((high - low) * (index + 1)) / (count + 1));
      return Array.from({ length: count }, (_, index) => ({ interval, partition, after: afterOf(index) }));
    });
    for (const [index, event] of (await log.peek(probes)).entries()) {
      const { interval, after } = probes[index]!;
      // An event that has just been trimmed is older than all others.
      if (event === undefined || isBefore(event)) interval.low = Math.max(interval.low, after + 1);
      else interval.high = Math.min(interval.high, after);
    }
  }
}

/** Returns the position of the last event that is older than a time. It may have been trimmed. */
export async function positionBefore<Tx>(log: Log<Tx>, { header, state }: Snapshot, timeMs: number): Promise<number> {
  const whole = { partition: undefined, low: header.value.trimmed, high: state.head };
  return (await lastBefore(log, [whole], (event) => event.timeMs < timeMs))[0]!;
}

/** Returns how many events each partition has up to a position. */
export function offsetsAt<Tx>(log: Log<Tx>, { header, state }: Snapshot, position: number): Promise<number[]> {
  const { floors, trimmed } = header.value;
  const intervals = floors.map((floor, partition) => ({
    partition,
    low: Math.max(floor, state.offsets[partition]! - (state.head - position)),
    high: Math.min(state.offsets[partition]!, floor + position - trimmed),
  }));
  return lastBefore(log, intervals, (event) => event.position <= position);
}

/** Returns positions that include those of the key's next events. */
export function positionsOfKey<Tx>(log: Log<Tx>, search: Omit<StreamKeySearch, 'hash'>): Promise<readonly number[]> {
  return log.request((store) => store.find(log.name, { ...search, hash: kafkaHash(search.key) }));
}

/** Returns the events at the first of these positions, up to about 1 MiB. */
export const eventsAt = <Tx>(log: Log<Tx>, positions: readonly number[]): Promise<readonly StoredStreamEvent[]> =>
  log.read(rangesOf(positions.map((number) => ({ number }))));
