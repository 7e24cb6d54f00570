/**
 * The storage of event streams: a log of numbered events, and a few records with compare-and-set. Groups, claims,
 * retries and retention are built on these in `features/stream`. See docs/internals/streams.md.
 */
import type { UsedIds } from './used-ids.ts';

/** The most events that one request reads or trims. */
export const STREAM_PAGE_MAX = 1000;
/** The bodies of one read stop at this size. */
export const STREAM_READ_MAX_BYTES: number = 2 ** 20;
/** The most reminders that one request returns. */
export const STREAM_REMINDERS_MAX = 100;
/** The set whose record in slot 0 is the stream's header. Its version guards `trim` and `remove`. */
export const STREAM_HEADER = 'header';

/** An event as its producer passes it to the store. */
export interface NewStreamEvent {
  /** Up to 128 printable ASCII characters, without spaces. */
  readonly id: string;
  /** If set, the store leaves the event out while it keeps a unique event with this id. */
  readonly isUnique?: true | undefined;
  /** For a unique event: a text that identifies its content, and is kept with its id. */
  readonly fingerprint?: string | undefined;
  /** The ordering key. */
  readonly key: string;
  /** From 0 to 2^31 − 1. The event's partition is the remainder of its division by the stream's partition count. */
  readonly hash: number;
  /** The body as JSON text. */
  readonly body: string;
  /** JSON text of up to 64 KiB, such as the trace context, or an empty string. */
  readonly headers: string;
}

/** Events that are stored together. */
export interface StreamAppend {
  /** 24 hexadecimal digits. The first 16 name a producer, and the others increase with each of its appends. */
  readonly id: string;
  /** Whether the request may be repeated. The store ignores a repetition for as long as it keeps the first event. */
  readonly mayRepeat: boolean;
  /** Only for a store that `pipelines`: the id that the producer's last stored append must have. */
  readonly follows?: string | undefined;
  /** The partition count, in case the stream does not exist when the events are numbered. */
  readonly partitions: number;
  /**
   * A stream is versioned if its first append has true here. All its events then get versions. False means that the
   * caller has seen the stream unversioned. It may have been replaced since, so this is only a hint.
   */
  readonly isVersioned?: boolean | undefined;
  /** The version that the key must have, unless every event is left out. All events then have the same key. */
  readonly expectedVersion?: number | undefined;
  /** At least one event. The unique ones have different ids. */
  readonly events: readonly NewStreamEvent[];
}

/**
 * Why an append has stored nothing. It leaves the caller's transaction usable, unless the server has ended that.
 *
 * - `version`: the key has another version than the expected one.
 * - `used`: unique events have ids that are stored with other fingerprints. It precedes `version`.
 * - `unversioned`: the stream has events without versions.
 * - `early`: the append that it follows has not been stored.
 */
export type StreamRefusal =
  | { readonly kind: 'version'; readonly version: number | undefined }
  | { readonly kind: 'used'; readonly used: UsedIds }
  | { readonly kind: 'unversioned' | 'early' };

/** A committed event that has been numbered. No number has gaps, so a reader can tell that events are missing. */
export interface StoredStreamEvent extends Omit<NewStreamEvent, 'hash' | 'isUnique' | 'fingerprint'> {
  /** Counts the events of the stream, from 1. */
  readonly position: number;
  /** From 0. */
  readonly partition: number;
  /** Counts the events of the partition, from 1. */
  readonly offset: number;
  /** Counts the events of the key, from 1. It is 0 unless the stream is versioned. */
  readonly version: number;
  /** When it was appended, or the time of the previous event if that is later. Milliseconds since the Unix epoch. */
  readonly timeMs: number;
}

/** Consecutive events of a stream or a partition. */
export interface StreamRange {
  /** If set, `after` is an offset in this partition. Otherwise it is a position. */
  readonly partition?: number | undefined;
  /** The range starts after this number. */
  readonly after: number;
  /** The range ends at `after + limit`. At least 1. */
  readonly limit: number;
}

/** The argument of {@link StreamStore.find}. */
export interface StreamKeySearch extends Pick<NewStreamEvent, 'key' | 'hash'> {
  /** The search starts next to this position. */
  readonly beyond: number;
  /** Whether it goes towards the start of the stream. */
  readonly isReversed: boolean;
  /** At most 1,000. */
  readonly limit: number;
}

/** A small value that belongs to a stream, such as the cursor of one group in one partition. */
export interface StreamRecord {
  /** The name of the set of records that it belongs to. */
  readonly set: string;
  /** Its number in the set, from 0 to the partition count. */
  readonly slot: number;
  /** A random integer from 1 to 2^44, which the writer chooses for each write. */
  readonly version: number;
  /** ASCII text. */
  readonly value: string;
}

/** The records of one set that {@link StreamStore.load} returns. It may return more of that set. */
export interface StreamSelection {
  /** The name of the set. */
  readonly set: string;
  /** Default: all. */
  readonly slots?: readonly number[] | undefined;
  /** The caller has the record with this version, so its value may be returned empty. */
  readonly known?: number | undefined;
}

/** A conditional write of a record. */
export interface StreamWrite extends Omit<StreamRecord, 'value'> {
  /** The version that the record must have, or 0 if it must not exist. */
  readonly expected: number;
  /** Undefined deletes the record. */
  readonly value: string | undefined;
}

/**
 * The positions that the oldest committed events without one would get. A consumer claims those events in the round
 * trip that numbers them. It passes the object back unchanged, so the store can add what it needs to apply it.
 */
export interface StreamNumbering {
  /** The head that it continues. */
  readonly after: number;
  /** The counters once it has been applied. */
  readonly head: number;
  readonly offsets: readonly number[];
  /** Whether further events may be waiting. */
  readonly hasMore: boolean;
}

/** The result of {@link StreamStore.load}. */
export interface StreamState {
  /** The store's time in whole milliseconds since the Unix epoch. */
  readonly nowMs: number;
  /** The last position that has been assigned, or 0. */
  readonly head: number;
  /** The last offset of each partition. It is empty if the stream does not exist. */
  readonly offsets: readonly number[];
  /** Whether its events have versions. */
  readonly isVersioned: boolean;
  /** Whether committed events are waiting for {@link StreamStore.sequence}. */
  readonly hasUnsequenced: boolean;
  /** For those events. It is optional, and needs {@link StreamStore.exchange} or {@link StreamStore.number}. */
  readonly numbering?: StreamNumbering | undefined;
  /** The selected records, in any order. They can exist without the stream. */
  readonly records: readonly StreamRecord[];
}

/** The argument of {@link StreamStore.exchange}. */
export interface StreamExchange {
  /** It is applied first, unless it is outdated. The writes do not depend on that. */
  readonly numbering?: StreamNumbering | undefined;
  /** Nothing is written unless the header has this version. */
  readonly headerVersion: number;
  /** They concern different records. */
  readonly writes: readonly (StreamWrite & {
    /** True if a crash of the server may undo the write, as long as it also undoes all later ones. */
    readonly mayBeLost?: boolean;
    /** The events to read if the write is applied. */
    readonly thenRead?: StreamRange | undefined;
  })[];
  /** Whether to wake the stream's consumers. */
  readonly wakes: boolean;
  /** What to load afterwards. */
  readonly selections: readonly StreamSelection[];
}

/** Whether a write was applied. If so, it can be the first events of its range instead of true. */
export type StreamWriteResult = boolean | readonly StoredStreamEvent[];

/**
 * The place of a new event, or the places that new events would get. It is a hint, which can be outdated or concern
 * another stream of the same name.
 */
export type StreamNews = Pick<StoredStreamEvent, 'partition' | 'offset'> | StreamNumbering;

/** A time at which some process should look whether a stream has something to delete. */
export interface StreamReminder {
  /** The name of the stream. */
  readonly stream: string;
  /** On the store's clock, in whole milliseconds since the Unix epoch. */
  readonly atMs: number;
}

/** The storage of event streams. In each method, `stream` is the name of the stream. */
export interface StreamStore<Tx = never> {
  /** True if `append` checks `follows`, so that a producer can have two requests in flight. */
  readonly pipelines?: boolean;
  /** Creates a stream with up to 256 partitions, unless it exists. */
  create(stream: string, partitions: number): Promise<void>;
  /**
   * Stores all the events or none, in order. With `tx`, only if that commits. It may wait only for producers of the
   * same unique id, or of the same key in a versioned stream.
   */
  append(stream: string, append: StreamAppend, tx?: Tx): Promise<StreamRefusal | undefined>;
  /**
   * Numbers the oldest committed events that have no position, and creates the stream for them if necessary. Returns
   * true if any that it saw are left. Calls may overlap. A store in which `append` numbers the events does not have
   * this method.
   */
  sequence?(stream: string): Promise<boolean>;
  /**
   * Applies a numbering from `load`, for a store without `exchange`. Returns undefined if it is outdated. Otherwise it
   * returns the first events of each range, or none if reading them would take another round trip.
   *
   * @param ranges Each is in a different partition.
   */
  number?(
    stream: string,
    numbering: StreamNumbering,
    ranges: readonly StreamRange[],
  ): Promise<readonly (readonly StoredStreamEvent[])[] | undefined>;
  /**
   * Returns the counters and some records. It creates nothing.
   *
   * @param plans Whether the caller can use {@link StreamState.numbering}.
   */
  load(stream: string, selections: readonly StreamSelection[], plans?: boolean): Promise<StreamState>;
  /** Like `load` for up to 100 streams. A store needs it unless concurrent requests share a round trip. */
  loadMany?(
    calls: readonly { readonly stream: string; readonly selections: readonly StreamSelection[] }[],
  ): Promise<readonly StreamState[]>;
  /** The same for `read` without bodies. */
  peekMany?(
    calls: readonly { readonly stream: string; readonly ranges: readonly StreamRange[] }[],
  ): Promise<readonly (readonly StoredStreamEvent[])[]>;
  /**
   * Returns the events that still exist, in the order of the ranges. Takes no locks.
   *
   * @param ranges Up to 1,000 events in all, without overlaps. Either all have a partition or none has.
   * @param sizeMax The approximate size limit of the bodies in bytes, which the first may exceed. With 0, all bodies
   * are empty.
   */
  read(stream: string, ranges: readonly StreamRange[], sizeMax: number): Promise<readonly StoredStreamEvent[]>;
  /** Returns the positions of a key's events, nearest first. It may include other keys with the same hash. */
  find(stream: string, search: StreamKeySearch): Promise<readonly number[]>;
  /**
   * Applies each write by itself, and returns whether it was applied. A record that an open transaction has written is
   * skipped without waiting. It must work on a server that is full.
   *
   * @param writes They concern different records.
   * @param wakes Whether to wake the stream's consumers.
   */
  swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]>;
  /**
   * Does the work of `number`, `swap`, `read` and then `load` in one request. With this method, a consumer plans its
   * claims from the previous response and from the {@link StreamNews} of its wake-ups.
   */
  exchange?(
    stream: string,
    exchange: StreamExchange,
  ): Promise<{ readonly results: readonly StreamWriteResult[]; readonly state: StreamState }>;
  /**
   * Changes an existing record if `tx` commits. Only a store that can join transactions has this method.
   *
   * @param idleMaxMs If the server can, it ends the transaction when that has been idle for this long.
   */
  swapWithin?(tx: Tx, stream: string, write: StreamWrite, idleMaxMs?: number): Promise<boolean>;
  /**
   * Deletes the events at the 1,000 positions that end with `through`, the last one last. Their ids become free, and a
   * key that loses its last event has version 0 again. It does nothing unless the header has `headerVersion`, so that a
   * late request cannot reach a new stream of the same name.
   */
  trim(stream: string, through: number, headerVersion: number): Promise<void>;
  /**
   * Deletes the counters and the header of a stream that has been trimmed through `head`, unless either has changed.
   * Returns whether it did.
   */
  remove(stream: string, head: number, headerVersion: number): Promise<boolean>;
  /** Lists the streams, in any order. */
  names(): Promise<readonly string[]>;
  /** Stores a reminder, unless an equal one exists. It must work on a server that is full. */
  remind(stream: string, atMs: number): Promise<void>;
  /** Deletes a reminder. */
  forget(stream: string, atMs: number): Promise<void>;
  /** Returns the store's time, and the earliest 100 reminders of all streams in order. */
  reminders(): Promise<{ readonly nowMs: number; readonly earliest: readonly StreamReminder[] }>;
  /** Yields when there may be new events, until `signal` aborts. These are hints, and consumers also poll. */
  // biome-ignore lint/suspicious/noConfusingVoidType: most stores yield nothing
  wakeups(stream: string, signal: AbortSignal): AsyncIterable<StreamNews | void>;
}

/** Returns ranges that cover exactly these numbers, in their order. */
export function rangesOf(places: readonly { partition?: number | undefined; number: number }[]): StreamRange[] {
  const ranges: { partition: number | undefined; after: number; limit: number }[] = [];
  for (const { partition, number } of places) {
    const last = ranges.at(-1);
    if (last !== undefined && last.partition === partition && last.after + last.limit + 1 === number) last.limit += 1;
    else ranges.push({ partition, after: number - 1, limit: 1 });
  }
  return ranges;
}
