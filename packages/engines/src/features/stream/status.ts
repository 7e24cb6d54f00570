/** What `stream.groups()` and `shared.streams()` report. */
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { isOutage } from '../../runtime/errors/classify.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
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
  /** The age of the oldest of these in milliseconds, or 0. */
  readonly lagMs: number;
  /** The message of the last error. It stays after a successful retry. */
  readonly error: string | undefined;
  /** When that was. */
  readonly errorAt: Date | undefined;
  /** Its class, stack and cause, until the event has been handled or skipped. */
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
  /** The failed attempts of the next event. */
  readonly failures: number;
}

/** A consumer group as listed by {@link Stream.groups}. */
export interface StreamGroupStatus extends StreamProgress {
  /** The name of the group. */
  readonly name: string;
  /** The number of partitions that are `stopped` or `behind`. They wait for an operator. */
  readonly stopped: number;
  /** Every partition, in order. */
  readonly partitions: readonly StreamPartitionStatus[];
}

/** A stream as listed by `shared.streams()`. */
export interface StreamStatus {
  /** The name of the stream. */
  readonly name: string;
  /** The number of partitions. */
  readonly partitions: number;
  /** The number of events that are kept. */
  readonly events: number;
  /** The position of the last event, or 0. */
  readonly position: number;
  /** Its groups, sorted by name. */
  readonly groups: readonly StreamGroupStatus[];
}

export async function listStreams<Tx>(
  context: Context<Tx>,
  timeoutMs: number = REQUEST_TIMEOUT_MS,
): Promise<StreamStatus[]> {
  const store = streamStoreOf(context);
  const statuses: StreamStatus[] = [];
  for (const name of (await withTimeout(context.env, timeoutMs, 'listing streams', () => store.names())).toSorted()) {
    const status = await statusOf(new Log(context, name, { timeoutMs }));
    if (status !== undefined) statuses.push(status);
  }
  return statuses;
}

/** Returns undefined if the stream does not exist. */
export async function statusOf<Tx>(log: Log<Tx>): Promise<StreamStatus | undefined> {
  const first = await log.find();
  if (first === undefined) return undefined;
  const sets = first.header.value.groups.flatMap(({ name }) => [cursorsOf(name), renewalsOf(name)]);
  // A user that may only read cannot number events, and sees those that others have numbered.
  const snapshot = await log
    .loadLatest(sets)
    .catch((error) => (isOutage(error) ? Promise.reject(error) : log.load(sets)));
  const { head, offsets } = snapshot.state;
  const { trimmed, groups: all } = snapshot.header.value;
  const groups: StreamGroupStatus[] = [];
  for (const group of all.toSorted((a, b) => (a.name < b.name ? -1 : 1)))
    groups.push(await groupStatus(log, snapshot, group));
  return { name: log.name, partitions: offsets.length, events: head - trimmed, position: head, groups };
}

async function groupStatus<Tx>(log: Log<Tx>, snapshot: Snapshot, group: Group): Promise<StreamGroupStatus> {
  const partitions: StreamPartitionStatus[] = [];
  // One at a time, because the requests share the application's pool.
  for (const cursor of snapshot.cursors(group)) partitions.push(await partitionStatus(log, snapshot, cursor));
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
    error,
    errorAt,
    errorDetails,
    partitions,
  };
}

async function partitionStatus<Tx>(
  log: Log<Tx>,
  snapshot: Snapshot,
  cursor: Versioned<Cursor>,
): Promise<StreamPartitionStatus> {
  const { nowMs, head, offsets } = snapshot.state;
  const { slot: partition, value } = cursor;
  const floor = snapshot.header.value.floors[partition]!;
  const isBehind = snapshot.isBehind(cursor);
  const lag = offsets[partition]! - value.offset;
  const next = lag === 0 ? undefined : await log.peek(partition, Math.max(floor, value.offset));
  const failure = value.error && unpackFailure(log.context.values, value.error);
  const missed = isBehind ? trimmedError(log.name, `${floor - value.offset} unread events`).message : undefined;
  return {
    partition,
    state: isBehind ? 'behind' : stateOf(value, nowMs),
    // The position of a deleted event is unknown, but it is not less than its offset.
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
