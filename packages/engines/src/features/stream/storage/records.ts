/**
 * The records of a stream, all of them JSON:
 *
 * - `header`, slot 0: a {@link Header}.
 * - `cursors/<group>`, one slot per partition: a {@link Cursor}.
 * - `renewals/<group>`, one slot per partition: a {@link ClaimRenewal}. The slot after these has a {@link Request}.
 * - `removed`, slot 0: a list of {@link Removal}. It outlasts the stream.
 *
 * A renewal is a separate record, because a handler's transaction writes the cursor. At `repeatable read`, that write
 * would fail if a renewal had changed the cursor during the transaction. A renewal only delays the takeover of a claim.
 * The cursor's version is what fences a batch.
 */
import {
  STREAM_HEADER,
  STREAM_PAGE_MAX,
  type StreamRecord,
  type StreamState,
  type StreamWrite,
} from '../../../ports/stream-store.ts';
import type { EngineEnv } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { asciiJson } from '../../../runtime/values/ascii-json.ts';
import { readableError, type Values } from '../../../runtime/values/values.ts';
import { hasRetention, type StreamGroupOwner } from '../options.ts';

export const FORMAT = 2;
export const REMOVED = 'removed';
export const cursorsOf = (group: string): string => `cursors/${group}`;
export const renewalsOf = (group: string): string => `renewals/${group}`;

/**
 * A stream's retention, trimmed position and groups. Trimming, joining and seeking all change this one record
 * conditionally, so a trim cannot overlook a group that joins or seeks concurrently.
 */
export interface Header {
  readonly format: number;
  readonly keepMs?: number | undefined;
  readonly keepMaxMs?: number | undefined;
  /**
   * The fallback for a missing `keepMs`. It is set only for streams that were created with header format 1, which had a
   * default retention. Only processes that append to this stream or consume it apply this value.
   */
  readonly defaultKeepMs?: number | undefined;
  /** The events up to this position count as deleted. The store deletes them afterwards, so some may still exist. */
  readonly trimmed: number;
  /** The time of the last trimmed event. Missing if that event was trimmed while the header had format 1. */
  readonly trimmedMs?: number | undefined;
  /** For each partition, the offset of its last event at or before the position `trimmed`. */
  readonly floors: readonly number[];
  readonly groups: readonly Group[];
}

export interface Group {
  readonly name: string;
  /** A random id, which each seek replaces. */
  readonly epoch: string;
  /** For each partition, the offset after which the group starts. It applies until a cursor of this epoch is stored. */
  readonly start: readonly number[];
  /** The group's permanent id, which is its first epoch. Missing until the epoch is first replaced. See `idOf`. */
  readonly id?: string | undefined;
  /** The position of the first event after `start`. Missing if an earlier release has created or moved the group. */
  readonly startPosition?: number | undefined;
  /** When the group got its `start`. Missing in format 1. */
  readonly sinceMs?: number | undefined;
  /**
   * The time from which the group handles events. It skips older ones. Set only if the group's start or seek named a
   * time in the future.
   */
  readonly notBeforeMs?: number | undefined;
  readonly isPaused?: true | undefined;
  readonly owner?: StreamGroupOwner | undefined;
  /** Set once a consumer of the application has joined the group. No trigger can take it over then. */
  readonly hasConsumers?: true | undefined;
  /**
   * Only for a group that serves `wf.waitFor()`: the stream's head at the last `skip()`. Waiting runs may not have been
   * notified of events up to this position.
   */
  readonly skipped?: number | undefined;
}

/** Returns an id that stays the same across seeks, and differs from that of a removed group with the same name. */
export const idOf = ({ id, epoch }: Group): string => id ?? epoch;

/** A group that was removed on purpose. If a group is missing without such a record, the backend has lost it. */
export interface Removal {
  readonly name: string;
  readonly id: string;
  readonly atMs: number;
}

export interface Cursor {
  readonly epoch: string;
  /** The group has handled the partition's events up to and including this offset. */
  readonly offset: number;
  /**
   * The claim of the consumer that holds the partition. The consumer extends it with a `ClaimRenewal`, which names the
   * version that the cursor had when it was claimed. A seek or skip gives the cursor a new version. `renewedAs` then
   * keeps the version from the time of the claim, so that the consumer's renewals still match.
   */
  readonly claim?: { readonly consumer: string; readonly untilMs: number; readonly renewedAs?: number } | undefined;
  /** When the partition was last claimed. */
  readonly servedAtMs?: number | undefined;
  /** `failures` counts the failed attempts since `offset` last moved, and `crashes` counts the expired claims. */
  readonly failures?: number | undefined;
  readonly crashes?: number | undefined;
  readonly retryAtMs?: number | undefined;
  /** Events up to this offset are delivered one at a time, to find the one that has crashed its consumer. */
  readonly singleThrough?: number | undefined;
  /** The most events in the next batch. A failure halves it, to find the failing event. Each success doubles it. */
  readonly sizeMax?: number | undefined;
  readonly isStopped?: true | undefined;
  /**
   * The partition's last error. When `offset` moves, the error's `details` are dropped, but its message and time stay.
   */
  readonly error?: Failure | undefined;
}

/** The last error of a partition. `packFailure` encodes it before it is stored in the partition's cursor. */
export interface Failure {
  readonly message: string;
  readonly atMs: number;
  readonly details?: ErrorDetails | undefined;
}

export function packFailure(values: Values, failure: Failure): Failure {
  const stored = { ...failure, message: values.encodeText(failure.message) };
  try {
    return values.pack(stored, ['details']);
  } catch {
    // The codec could not encode the details. Drop them, because the cursor must still be stored.
    return { ...stored, details: undefined };
  }
}

export function unpackFailure(values: Values, stored: Failure): Failure {
  const { message, atMs, details } = values.unpack(stored, ['details'], 'inspect');
  return { message: values.inspectText(message), atMs, details: details && readableError(details) };
}

/** Extends a consumer's claim until `untilMs`. It applies only if the cursor had this `version` when it was claimed. */
export interface ClaimRenewal {
  readonly version: number;
  readonly untilMs: number;
}

/**
 * A consumer's request that a busier consumer leave one partition to it. `held` is the number of partitions that the
 * requesting consumer holds.
 */
export interface Request {
  readonly consumer: string;
  readonly held: number;
  readonly untilMs: number;
}

/** A record as it was read. The version of a missing record is 0. */
export interface Versioned<T> {
  readonly set: string;
  readonly slot: number;
  readonly version: number;
  readonly value: T;
}

/** A stream at one moment, with the sets of records that were loaded. */
export class Snapshot {
  readonly state: StreamState;
  readonly header: Versioned<Header>;
  readonly #records = new Map<string, StreamRecord>();

  /**
   * @param known The header from an earlier load. Its value is reused if the header's version is unchanged, because the
   * store may then omit the value.
   */
  constructor(stream: string, state: StreamState, known?: Versioned<Header>) {
    this.state = state;
    for (const record of state.records) this.#records.set(`${record.slot} ${record.set}`, record);
    const { version = 0, value: text } = this.#records.get(`0 ${STREAM_HEADER}`) ?? {};
    let value: Header | undefined = version > 0 && version === known?.version ? known.value : text && JSON.parse(text);
    if (value !== undefined && value.format > FORMAT)
      throw new EngineError('unsupported', `stream ${stream} was written by a newer release of Quorate: upgrade`);
    // Use an empty header if the stored header is missing, or has a different number of partitions than the stream. The
    // numbers differ if the stream has just been deleted and the load has still returned its header.
    if (value?.floors.length !== state.offsets.length)
      value = { format: FORMAT, trimmed: 0, floors: state.offsets.map(() => 0), groups: [] };
    this.header = {
      set: STREAM_HEADER,
      slot: 0,
      version,
      value: value.format === 1 ? fromFormat1(stream, value) : value,
    };
  }

  /** The number of partitions, or 0 if the stream does not exist. */
  get partitions(): number {
    return this.state.offsets.length;
  }

  /**
   * The last offset that each partition will have once the pending events in `state.numbering` have been numbered.
   * Without `state.numbering`, these are the current last offsets.
   */
  get plannedOffsets(): readonly number[] {
    return (this.state.numbering ?? this.state).offsets;
  }

  get exists(): boolean {
    return this.partitions > 0;
  }

  /**
   * The age at which events can be deleted, including the fallback `Header.defaultKeepMs`. It applies in processes that
   * append to this stream or consume it.
   */
  get keepMs(): number {
    return this.#retention(this.header.value.keepMs ?? this.header.value.defaultKeepMs);
  }

  /**
   * Like `keepMs`, but ignores `Header.defaultKeepMs`. A process uses this age for trimming if it neither appends to
   * the stream nor consumes it.
   */
  get chosenKeepMs(): number {
    return this.#retention(this.header.value.keepMs);
  }

  #retention(keepMs: number = Infinity): number {
    const { keepMaxMs = Infinity } = this.header.value;
    return this.state.isVersioned || !hasRetention({ keepMs, keepMaxMs }) ? Infinity : Math.min(keepMs, keepMaxMs);
  }

  /** Whether the stream is versioned. Undefined until its first event, which decides that. */
  get isVersioned(): boolean | undefined {
    return this.state.isVersioned || (this.state.head === 0 ? undefined : false);
  }

  record<T>(set: string, slot: number): Versioned<T | undefined> {
    const record = this.#records.get(`${slot} ${set}`);
    return { set, slot, version: record?.version ?? 0, value: record && JSON.parse(record.value) };
  }

  group(name: string): Group | undefined {
    return this.header.value.groups.find((group) => group.name === name);
  }

  /**
   * Returns a partition's stored cursor, even if it is from before the group's latest seek. If its claim has been
   * renewed, the returned `claim.untilMs` is the renewed deadline.
   */
  storedCursor(group: string, partition: number): Versioned<Cursor | undefined> {
    const stored = this.record<Cursor>(cursorsOf(group), partition);
    const claim = stored.value?.claim;
    const renewal = claim && this.record<ClaimRenewal>(renewalsOf(group), partition).value;
    if (claim === undefined || renewal?.version !== (claim.renewedAs ?? stored.version)) return stored;
    return { ...stored, value: { ...stored.value!, claim: { ...claim, untilMs: renewal.untilMs } } };
  }

  /** The cursor of each partition. */
  cursors(group: Group): Versioned<Cursor>[] {
    return group.start.map((_, partition) => inEpoch(group, this.storedCursor(group.name, partition)));
  }

  /** Whether `keepMaxMs` has deleted events that the cursor has not passed. */
  isBehind({ slot, value }: Versioned<Cursor>): boolean {
    return value.offset < this.header.value.floors[slot]!;
  }
}

/**
 * Returns the cursor that applies in the group's current epoch. If the stored cursor is missing or from before a seek,
 * the result is a cursor at the group's start. The result keeps the stored cursor's claim. So after a seek, no events
 * are delivered until the batch in progress has ended or its claim has expired.
 */
export function inEpoch({ epoch, start }: Group, stored: Versioned<Cursor | undefined>): Versioned<Cursor> {
  if (stored.value?.epoch === epoch) return stored as Versioned<Cursor>;
  const claim = stored.value?.claim && { renewedAs: stored.version, ...stored.value.claim };
  return { ...stored, value: { epoch, offset: start[stored.slot]!, claim } };
}

/**
 * Converts a header from format 1. In that format, a stream without `keepMs` kept its events for seven days, so the
 * result has that time as `defaultKeepMs`. A dead-letter stream gets no such default. Its `keepMs` is also removed,
 * because the application had not chosen that value.
 */
function fromFormat1(stream: string, header: Header): Header {
  if (stream.includes('/dead/')) return { ...header, format: FORMAT, keepMs: undefined };
  return { ...header, format: FORMAT, defaultKeepMs: 7 * 86_400_000 };
}

/**
 * Builds a write that replaces a record unless it has changed since it was read. The new version is random, because a
 * counter would repeat its values after a failover or a deletion.
 */
export function writeOf<T>(env: EngineEnv, { set, slot, version }: Versioned<T>, value: T | undefined): StreamWrite {
  const next = 1 + Math.floor(env.random.stream('engine attempts').float() * 2 ** 44);
  return { set, slot, expected: version, version: next, value: value === undefined ? undefined : asciiJson(value) };
}

/** Returns the cursor at `offset`, without its claim. If the offset has moved, the failures and crashes are reset. */
export function movedTo(cursor: Cursor, offset: number): Cursor {
  if (offset === cursor.offset) return { ...cursor, claim: undefined };
  const { epoch, servedAtMs, singleThrough = 0, sizeMax = STREAM_PAGE_MAX, error } = cursor;
  return {
    epoch,
    offset,
    servedAtMs,
    singleThrough: singleThrough > offset ? singleThrough : undefined,
    sizeMax: 2 * sizeMax < STREAM_PAGE_MAX ? 2 * sizeMax : undefined,
    error: error && { message: error.message, atMs: error.atMs },
  };
}
