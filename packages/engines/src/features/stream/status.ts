/** What `stream.groups()` and `shared.streams()` report. */
import type { StoredStreamEvent } from '../../ports/stream-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { inspectedEvent, type StreamEvent } from './events.ts';
import { existing } from './groups.ts';
import type { StreamGroupOwner } from './options.ts';
import { LISTED_MAX, listingStore } from './storage/listing-store.ts';
import { Log, streamStoreOf, trimmedError } from './storage/log.ts';
import {
  type Cursor,
  cursorsOf,
  type Group,
  renewalsOf,
  type Snapshot,
  unpackFailure,
  type Versioned,
} from './storage/records.ts';

/** The progress of a group in one partition, or in all of them. */
export interface StreamProgress {
  /** The group has handled every event up to this position. */
  readonly position: number;
  /** The number of events that it has not handled. */
  readonly lag: number;
  /** The age of the oldest unhandled event in milliseconds, or 0 if there is none. */
  readonly lagMs: number;
  /** The message of the last error. It stays after a successful retry. */
  readonly error: string | undefined;
  /** When the last error occurred. */
  readonly errorAt: Date | undefined;
  /** The last error's class, stack and cause. They are kept until the event has been handled or skipped. */
  readonly errorDetails: ErrorDetails | undefined;
}

/** One partition of a {@link StreamGroupStatus}. */
export interface StreamPartitionStatus extends StreamProgress {
  /** The number of the partition. */
  readonly partition: number;
  /**
   * - `idle`: no consumer holds it.
   * - `running`: a consumer is handling its events.
   * - `retrying`: the next event has failed, and will be tried again.
   * - `stopped`: the next event has used up its attempts.
   * - `behind`: `keepMaxMs` has deleted the next event.
   */
  readonly state: 'idle' | 'running' | 'retrying' | 'stopped' | 'behind';
  /** The number of failed attempts to handle the next event. */
  readonly failures: number;
}

/** A partition as listed by {@link Stream.blocked}. */
export interface StreamBlockedPartition extends StreamPartitionStatus {
  /** The event that has failed, with its unvalidated body. Undefined if retention has deleted it. */
  readonly event: StreamEvent | undefined;
}

/** A consumer group as listed by {@link Stream.groups}. */
export interface StreamGroupStatus extends StreamProgress {
  /** The name of the group. */
  readonly name: string;
  /**
   * The number of partitions that are `stopped` or `behind`. They deliver no events until you intervene, for example
   * with `skip()`.
   */
  readonly stopped: number;
  /** Whether `pause()` has paused it. */
  readonly paused: boolean;
  /** The workflow or queue that the group works for. Set if the group belongs to a trigger or to `wf.waitFor()`. */
  readonly owner?: StreamGroupOwner;
  /** The position at which the group began, or to which `seek()` has last moved it. It leaves out earlier events. */
  readonly startPosition?: number;
  /** Every partition, in order. */
  readonly partitions: readonly StreamPartitionStatus[];
}

/** A stream as listed by `shared.streams()`. */
export interface StreamStatus {
  /** The name of the stream. */
  readonly name: string;
  /** The number of partitions. */
  readonly partitions: number;
  /** Whether its events have versions. */
  readonly versioned: boolean;
  /** The number of events that are kept. */
  readonly events: number;
  /** The position of the last event, or 0. */
  readonly position: number;
  /** Its groups, sorted by name. */
  readonly groups: readonly StreamGroupStatus[];
}

/** Returns the names of all streams, sorted. */
export async function streamNames<Tx>(context: Context<Tx>, timeoutMs: number = REQUEST_TIMEOUT_MS): Promise<string[]> {
  const store = streamStoreOf(context);
  return (await withTimeout(context.env, timeoutMs, 'listing streams', () => store.names())).toSorted();
}

export async function listStreams<Tx>(
  context: Context<Tx>,
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<StreamStatus[]> {
  const statuses = await statusesOf(context, await streamNames(context, timeoutMs), timeoutMs);
  return statuses.filter((status) => status !== undefined);
}

/**
 * Returns the status of each named stream, or undefined for a stream that does not exist. The reads for several streams
 * are batched into one request where the store supports that.
 */
export async function statusesOf<Tx>(
  context: Context<Tx>,
  names: readonly string[],
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<(StreamStatus | undefined)[]> {
  const store = listingStore(streamStoreOf(context));
  const statuses: (StreamStatus | undefined)[] = [];
  for (let from = 0; from < names.length; from += LISTED_MAX) {
    const logs = names.slice(from, from + LISTED_MAX).map((name) => new Log(context, name, { timeoutMs }, store));
    statuses.push(...(await Promise.all(logs.map(statusOf))));
  }
  return statuses;
}

const setsOf = (group: string): string[] => [cursorsOf(group), renewalsOf(group)];

/** Returns the status of a stream and its groups, or undefined if the stream does not exist. */
export async function statusOf<Tx>(log: Log<Tx>): Promise<StreamStatus | undefined> {
  const first = await log.inspect();
  const sets = first.header.value.groups.flatMap(({ name }) => setsOf(name));
  const snapshot = sets.length === 0 ? first : await log.load(sets);
  if (!snapshot.exists) return undefined;
  const { head, isVersioned } = snapshot.state;
  const { trimmed, groups: all } = snapshot.header.value;
  const sorted = all.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const partitions = await partitionStatuses(
    log,
    snapshot,
    sorted.flatMap((group) => snapshot.cursors(group)),
  );
  const groups = sorted.map((group) => groupStatus(group, partitions.splice(0, snapshot.partitions)));
  return {
    name: log.name,
    partitions: snapshot.partitions,
    versioned: isVersioned,
    events: head - trimmed,
    position: head,
    groups,
  };
}

export async function blockedOf<Tx>(log: Log<Tx>, group: string): Promise<StreamBlockedPartition[]> {
  const snapshot = await log.load(setsOf(group));
  const cursors = snapshot.cursors(existing(log, snapshot, group));
  const blocked = cursors.filter(
    (cursor) => cursor.value.isStopped || cursor.value.failures || snapshot.isBehind(cursor),
  );
  const events = new Map<number, StoredStreamEvent>();
  let ranges = blocked.map(({ slot, value }) => ({ partition: slot, after: value.offset, limit: 1 }));
  while (ranges.length > 0) {
    const page = await log.read(ranges);
    for (const event of page) events.set(event.partition, event);
    ranges = ranges.filter(({ partition }) => partition > (page.at(-1)?.partition ?? Infinity));
  }
  return (await partitionStatuses(log, snapshot, blocked)).map((status) => {
    const event = events.get(status.partition);
    return { ...status, event: event && inspectedEvent(log.context.values, event) };
  });
}

async function partitionStatuses<Tx>(
  log: Log<Tx>,
  snapshot: Snapshot,
  cursors: readonly Versioned<Cursor>[],
): Promise<StreamPartitionStatus[]> {
  const { floors } = snapshot.header.value;
  const lagging = cursors.filter(({ slot, value }) => value.offset < snapshot.state.offsets[slot]!);
  const found = await log.peek(
    lagging.map(({ slot, value }) => ({ partition: slot, after: Math.max(floors[slot]!, value.offset) })),
  );
  const next = new Map(lagging.map((cursor, index) => [cursor, found[index]]));
  return cursors.map((cursor) => partitionStatus(log, snapshot, cursor, next.get(cursor)));
}

function groupStatus(group: Group, partitions: readonly StreamPartitionStatus[]): StreamGroupStatus {
  const stopped = partitions.filter(({ state }) => state === 'stopped' || state === 'behind');
  const timeOf = ({ errorAt }: StreamProgress): number => errorAt?.getTime() ?? 0;
  const [latest] = (stopped.length > 0 ? stopped : partitions).toSorted((a, b) => timeOf(b) - timeOf(a));
  const { error, errorAt, errorDetails } = latest!;
  return {
    name: group.name,
    position: Math.min(...partitions.map(({ position }) => position)),
    lag: partitions.reduce((sum, { lag }) => sum + lag, 0),
    lagMs: Math.max(...partitions.map(({ lagMs }) => lagMs)),
    stopped: stopped.length,
    paused: group.isPaused === true,
    ...(group.owner && { owner: group.owner }),
    ...(group.startPosition !== undefined && { startPosition: group.startPosition }),
    error,
    errorAt,
    errorDetails,
    partitions,
  };
}

function partitionStatus<Tx>(
  log: Log<Tx>,
  snapshot: Snapshot,
  cursor: Versioned<Cursor>,
  next: StoredStreamEvent | undefined,
): StreamPartitionStatus {
  const { nowMs, head, offsets } = snapshot.state;
  const { slot: partition, value } = cursor;
  const floor = snapshot.header.value.floors[partition]!;
  const isBehind = snapshot.isBehind(cursor);
  const lag = offsets[partition]! - value.offset;
  const failure = value.error && unpackFailure(log.context.values, value.error);
  const missed = isBehind ? trimmedError(log.name, `${floor - value.offset} unread events`).message : undefined;
  return {
    partition,
    state: isBehind ? 'behind' : stateOf(value, nowMs),
    // If the next event was deleted, its position is unknown. Report the cursor's offset instead. That is a lower
    // bound, because an event's offset in its partition never exceeds its position in the stream.
    position: lag === 0 ? head : next === undefined || isBehind ? value.offset : next.position - 1,
    lag,
    lagMs: Math.max(0, nowMs - (next?.timeMs ?? nowMs)),
    failures: value.failures ?? 0,
    error: missed ?? failure?.message,
    errorAt: isBehind || value.error === undefined ? undefined : new Date(value.error.atMs),
    errorDetails: isBehind ? undefined : failure?.details,
  };
}

function stateOf({ isStopped, claim, retryAtMs }: Cursor, nowMs: number): StreamPartitionStatus['state'] {
  if (isStopped) return 'stopped';
  if (claim !== undefined && claim.untilMs > nowMs) return 'running';
  return retryAtMs === undefined ? 'idle' : 'retrying';
}
