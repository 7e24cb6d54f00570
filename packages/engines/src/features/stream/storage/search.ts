/** Finds events by position, time or key. Positions and times both increase along a stream and its partitions. */
import { kafkaHash } from '@quorate/patterns/partitioning';
import { rangesOf, type StoredStreamEvent, type StreamKeySearch } from '../../../ports/stream-store.ts';
import type { Log } from './log.ts';
import type { Snapshot } from './records.ts';

/** The approximate limit on the events that one request of `lastBefore` samples, for all its intervals together. */
const PROBES = 256;

/** The bounds of a search, both inclusive. They are offsets if `partition` is set, and otherwise positions. */
interface Interval {
  readonly partition: number | undefined;
  low: number;
  high: number;
}

/**
 * Returns, for each interval, the last position or offset whose event satisfies `isBefore`. It works like a binary
 * search with many samples per step. All intervals share the requests.
 */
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
      // A missing event has just been trimmed, so it is older than all events that remain.
      if (event === undefined || isBefore(event)) interval.low = Math.max(interval.low, after + 1);
      else interval.high = Math.min(interval.high, after);
    }
  }
}

/**
 * Returns the position of the last event that is older than `timeMs`. If no remaining event is that old, it returns the
 * position of the last trimmed event, or 0.
 */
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

/**
 * Returns the positions of a key's events after `search.beyond`, or before it if `search.isReversed` is set. The result
 * may include events of other keys with the same hash.
 */
export function positionsOfKey<Tx>(log: Log<Tx>, search: Omit<StreamKeySearch, 'hash'>): Promise<readonly number[]> {
  return log.request((store) => store.find(log.name, { ...search, hash: kafkaHash(search.key) }));
}

/** Reads the events at these positions, in order. It stops at about 1 MiB, so the last ones may be left out. */
export const eventsAt = <Tx>(log: Log<Tx>, positions: readonly number[]): Promise<readonly StoredStreamEvent[]> =>
  log.read(rangesOf(positions.map((number) => ({ number }))));
