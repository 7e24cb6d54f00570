/**
 * The storage of event streams: a log of numbered events, and a few records with compare-and-set. Groups, claims,
 * retries and retention are built on these in `features/stream`. See docs/decisions/0041-event-streams.md.
 */

/** The most events that one request reads, numbers or trims. */
export const STREAM_PAGE_MAX = 1000;

/** An event as its producer passes it to the store. */
export interface NewStreamEvent {
  /** 24 hexadecimal digits. */
  readonly id: string;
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
  /** Set if the request may be repeated. The store ignores a repetition for as long as it keeps the first event. */
  readonly id: string | undefined;
  /** The partition count, for a store that numbers events immediately and finds that the stream does not exist. */
  readonly partitions: number;
  /** At least one event. */
  readonly events: readonly NewStreamEvent[];
}

/** A committed event that has been numbered. Neither number has gaps, so a reader can tell that events are missing. */
export interface StoredStreamEvent extends Omit<NewStreamEvent, 'hash'> {
  /** Counts the events of the stream, from 1. */
  readonly position: number;
  /** From 0. */
  readonly partition: number;
  /** Counts the events of the partition, from 1. */
  readonly offset: number;
  /** When it was appended, or the time of the previous event if that is later. Milliseconds since the Unix epoch. */
  readonly timeMs: number;
}

/** The argument of {@link StreamStore.read}. */
export interface StreamRange {
  /** If set, `after` is an offset in this partition. Otherwise it is a position. */
  readonly partition?: number | undefined;
  /** The range starts after this number. */
  readonly after: number;
  /** The range ends at `after + limit`. At most 1,000. */
  readonly limit: number;
  /** The approximate size limit of the bodies in bytes, which the first may exceed. With 0, all bodies are empty. */
  readonly sizeMax: number;
}

/** A small value that belongs to a stream, such as the cursor of one group in one partition. */
export interface StreamRecord {
  /** The name of the set of records that it belongs to. */
  readonly set: string;
  /** Its number in the set, from 0. */
  readonly slot: number;
  /** A random integer from 1 to 2^44, which the writer chooses for each write. */
  readonly version: number;
  /** ASCII text. */
  readonly value: string;
}

/** A conditional write of a record. */
export interface StreamWrite extends Omit<StreamRecord, 'value'> {
  /** The version that the record must have, or 0 if it must not exist. */
  readonly expected: number;
  /** Undefined deletes the record. */
  readonly value: string | undefined;
  /** True if a crash of the server may undo the write, as long as it also undoes all later ones. */
  readonly mayBeLost?: boolean;
}

/** The result of {@link StreamStore.load}. */
export interface StreamState {
  /** The store's time in whole milliseconds since the Unix epoch. */
  readonly nowMs: number;
  /** The last position that has been assigned, or 0. */
  readonly head: number;
  /** The last offset of each partition. */
  readonly offsets: readonly number[];
  /** Whether committed events are waiting for {@link StreamStore.sequence}. */
  readonly hasUnsequenced: boolean;
  /** The records of the requested sets, in any order. */
  readonly records: readonly StreamRecord[];
}

/** The storage of event streams. In each method, `stream` is the name of the stream. */
export interface StreamStore<Tx = never> {
  /** Creates a stream with up to 256 partitions, unless it exists. */
  create(stream: string, partitions: number): Promise<void>;
  /** Stores all the events or none, in order. With `tx`, only if that commits. It must not wait for other producers. */
  append(stream: string, append: StreamAppend, tx?: Tx): Promise<void>;
  /**
   * Numbers the oldest committed events that have no position. Returns true if any that it saw are left. Calls may
   * overlap. A store in which `append` numbers the events does not have this method.
   */
  sequence?(stream: string): Promise<boolean>;
  /** Returns undefined if the stream does not exist. Writes nothing. */
  load(stream: string, sets: readonly string[]): Promise<StreamState | undefined>;
  /** Returns the events of a range that still exist, in order. Takes no locks. */
  read(stream: string, range: StreamRange): Promise<readonly StoredStreamEvent[]>;
  /**
   * Applies each write by itself, and returns whether it was applied. A record that an open transaction has written is
   * skipped without waiting. It must work on a server that is full.
   *
   * @param writes They concern different records.
   * @param wakes Whether to wake the stream's consumers.
   */
  swap(stream: string, writes: readonly StreamWrite[], wakes: boolean): Promise<readonly boolean[]>;
  /**
   * Changes an existing record if `tx` commits. Only a store that can join transactions has this method.
   *
   * @param idleMaxMs If the server can, it ends the transaction when that has been idle for this long.
   */
  swapWithin?(tx: Tx, stream: string, write: StreamWrite, idleMaxMs?: number): Promise<boolean>;
  /** Atomically deletes the events at the 1,000 positions that end with `through`. */
  trim(stream: string, through: number): Promise<void>;
  /** Lists the streams, in any order. */
  names(): Promise<readonly string[]>;
  /** Yields when there may be new events, until `signal` aborts. These are hints, and consumers also poll. */
  wakeups?(stream: string, signal: AbortSignal): AsyncIterable<void>;
}
