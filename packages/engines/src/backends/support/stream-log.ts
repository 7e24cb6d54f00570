/** How events are admitted, numbered and read, for the stream stores that do it in TypeScript. */

import { countFitting } from '../../ports/outbox-store.ts';
import type {
  NewStreamEvent,
  StoredStreamEvent,
  StreamAppend,
  StreamNumbering,
  StreamRange,
  StreamRefusal,
} from '../../ports/stream-store.ts';
import { usedIdsAmong } from '../../ports/used-ids.ts';

/** The counters of a stream. */
export interface Tail {
  readonly head: number;
  /** The time of the last event. */
  readonly timeMs: number;
  readonly offsets: readonly number[];
}

export type Place = Pick<StoredStreamEvent, 'position' | 'partition' | 'offset' | 'timeMs'>;

export const emptyTail = (partitions: number): Tail => ({ head: 0, timeMs: 0, offsets: Array(partitions).fill(0) });

/** What a store knows when it decides on an append. */
export interface Stored {
  /** Undefined if the stream has no events. */
  readonly isVersioned: boolean | undefined;
  /** Returns undefined if no unique event has the id, and an empty text if it has no fingerprint. */
  fingerprintOf(id: string): string | undefined;
  versionOf(key: string): number;
}

export interface Admission {
  /** The events to store, which may be none. */
  readonly events: readonly NewStreamEvent[];
  /** The version of each. Undefined unless the stream is versioned. */
  readonly versions?: readonly number[];
  readonly refusal?: StreamRefusal;
}

/** Compares and leaves out repeated events, checks the expected version, and gives the others theirs. */
export function admit(append: StreamAppend, stored: Stored): Admission {
  if (append.isVersioned && stored.isVersioned === false) return { events: [], refusal: { kind: 'unversioned' } };
  let repeated: Map<string, string> | undefined;
  const events = append.events.filter(({ id, isUnique }) => {
    const fingerprint = isUnique ? stored.fingerprintOf(id) : undefined;
    if (fingerprint === undefined) return true;
    repeated ??= new Map();
    repeated.set(id, fingerprint);
    return false;
  });
  const used = repeated && usedIdsAmong(append.events, (id) => repeated!.get(id) || undefined);
  if (used !== undefined) return { events: [], refusal: { kind: 'used', used } };
  if (events.length === 0 || !(stored.isVersioned ?? append.isVersioned)) return { events };
  const latest = new Map<string, number>();
  const versions = events.map(({ key }) => {
    const version = (latest.get(key) ?? stored.versionOf(key)) + 1;
    latest.set(key, version);
    return version;
  });
  const version = versions[0]! - 1;
  if ((append.expectedVersion ?? version) === version) return { events, versions };
  return { events: [], refusal: { kind: 'version', version } };
}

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

/** A numbering, with the counters that it was computed from and the place of each of its events. */
export interface Plan<Event> extends StreamNumbering {
  readonly seen: Tail;
  readonly tail: Tail;
  readonly events: readonly Event[];
  readonly places: readonly Place[];
}

export function planned<Event extends { readonly hash: number; readonly timeMs: number }>(
  seen: Tail,
  events: readonly Event[],
  hasMore: boolean,
): Plan<Event> {
  const { places, tail } = numbered(seen, events, ({ timeMs }) => timeMs);
  return { after: seen.head, head: tail.head, offsets: tail.offsets, hasMore, seen, tail, events, places };
}

/** Returns the indexes of a plan's events in each range. A range that begins with earlier events has none. */
export function indexesIn({ seen, places }: Plan<unknown>, ranges: readonly StreamRange[]): number[][] {
  const found = ranges.map((): number[] => []);
  const rangeAt = new Map(ranges.map(({ partition }, at) => [partition, at]));
  for (const [index, { partition, offset }] of places.entries()) {
    const at = rangeAt.get(partition);
    if (at === undefined) continue;
    const { after, limit } = ranges[at]!;
    if (after >= seen.offsets[partition]! && offset > after && offset <= after + limit) found[at]!.push(index);
  }
  return found;
}

/** Returns the first of `found` whose bodies fit into `sizeMax`. */
export function fitting<T>(found: readonly T[], sizeMax: number, sizeOf: (each: T) => number): readonly T[] {
  return sizeMax === 0 ? found : found.slice(0, countFitting(found.map(sizeOf), sizeMax));
}

/** Returns the positions or offsets of a range. */
export const numbersOf = ({ after, limit }: StreamRange): number[] =>
  Array.from({ length: limit }, (_, index) => after + 1 + index);
