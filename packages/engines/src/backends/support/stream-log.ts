/** How events are numbered and read, for the stream stores that do it in TypeScript. */
import { countFitting } from '../../ports/outbox-store.ts';
import type { StoredStreamEvent, StreamRange } from '../../ports/stream-store.ts';

/** The counters of a stream. */
export interface Tail {
  readonly head: number;
  /** The time of the last event. */
  readonly timeMs: number;
  readonly offsets: readonly number[];
}

export type Place = Pick<StoredStreamEvent, 'position' | 'partition' | 'offset' | 'timeMs'>;

export const emptyTail = (partitions: number): Tail => ({ head: 0, timeMs: 0, offsets: Array(partitions).fill(0) });

/** Numbers events after `tail`. Returns the place of each, and the new tail. */
export function numbered<Event extends { readonly hash: number }>(
  tail: Tail,
  events: readonly Event[],
  timeOf: (event: Event) => number,
): { readonly places: readonly Place[]; readonly tail: Tail } {
  const offsets = [...tail.offsets];
  let { head, timeMs } = tail;
  const places = events.map((event) => {
    const partition = event.hash % offsets.length;
    timeMs = Math.max(timeMs, Math.floor(timeOf(event)));
    return { position: ++head, partition, offset: ++offsets[partition]!, timeMs };
  });
  return { places, tail: { head, timeMs, offsets } };
}

/** Returns the first of `found` whose bodies fit into the range's `sizeMax`. */
export function fitting<T>(found: readonly T[], { sizeMax }: StreamRange, sizeOf: (each: T) => number): readonly T[] {
  return sizeMax === 0 ? found : found.slice(0, countFitting(found.map(sizeOf), sizeMax));
}
