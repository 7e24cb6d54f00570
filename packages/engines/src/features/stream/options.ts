/** The options of streams, with their defaults and limits. */

import { STREAM_PAGE_MAX } from '../../ports/stream-store.ts';
import { backoff } from '../../runtime/async/retry.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import { IDLE_POLL_MS } from '../../runtime/async/wait-loop.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { WhenUsedOptions } from '../../runtime/identity.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import type { StopOptions } from '../../runtime/stop-signal.ts';
import {
  boundOption,
  checkAbove,
  checkFrom,
  checkFunction,
  checkInteger,
  checkName,
  clampDuration,
} from '../../runtime/validation/arguments.ts';
import { checkTime, type PointInTime } from '../../runtime/validation/times.ts';
import { checkSchema, type QueueSchema } from '../queue-jobs/schema.ts';

/**
 * Options of {@link Coordinator.stream}. `In` is the type that `append()` accepts, and `E` the one that readers get.
 */
export interface StreamOptions<In = unknown, E = In> {
  /**
   * The number of partitions, up to 256. It limits how many events of a group are handled concurrently. The number is
   * fixed when the stream is first used, and another value is then refused with `mismatch`. Default: the stream's
   * stored value, or 16 for a new stream.
   */
  readonly partitions?: number | undefined;
  /**
   * Events that every group has passed are deleted after this many milliseconds. At least a minute, or `Infinity`. The
   * value is stored with the stream. Default: the stream's stored value, or `Infinity` for a new stream.
   *
   * Every process that appends to or consumes any stream deletes the expired events of all streams in the background. A
   * process can take an hour to discover a stream that only another process has used. A process with a single
   * PostgreSQL or MySQL connection deletes events only after its own appends and batches. A stream whose events have
   * all expired keeps its name and position until `delete()`.
   */
  readonly keepMs?: number | undefined;
  /**
   * Events are deleted after this many milliseconds, even if a group has not read them. The value is stored with the
   * stream, like `keepMs`. Default: the stream's stored value, or no limit for a new stream.
   */
  readonly keepMaxMs?: number | undefined;
  /**
   * Whether to number the events of each key, which allows `expectedVersion`. The first append fixes this setting for
   * the stream. A versioned stream keeps all its events, so it refuses `keepMs` and `keepMaxMs`. Default: the stream's
   * stored value, or false for a new stream.
   */
  readonly versioned?: boolean | undefined;
  /**
   * Any Standard Schema. `append()` refuses a body that does not match, and readers get the schema's output. As in a
   * queue, defaults are stored and stripped fields are not. The schema must accept the values that it generates.
   */
  readonly schema?: QueueSchema<In, E> | undefined;
  /**
   * The timeout of each request, in milliseconds. For `append()`, the timeout is this long per 1,000 events. Default
   * 5,000.
   */
  readonly timeoutMs?: number | undefined;
}

/** Options of {@link Stream.append}. */
export interface StreamAppendOptions<Tx = never> extends WhenUsedOptions {
  /** An open transaction of the application. The events are appended only if it commits. */
  readonly tx?: Tx | undefined;
  /**
   * In a versioned stream: the version of the key's last event, or 0 if it has none. If the key has another version,
   * the call is refused with the reason `version-conflict`. All events must have the same key.
   *
   * After a conflict, `tx` stays usable. At isolation levels above `read committed`, PostgreSQL can abort `tx` instead,
   * so roll back and retry.
   */
  readonly expectedVersion?: number | undefined;
}

/** Options of {@link Stream.read}. */
export interface StreamReadOptions {
  /**
   * Starts after this position. Pass the last event, or its `position` and `id`, to also detect a failover that has
   * given the position to another event. Default: the earliest event that is kept.
   */
  readonly after?: number | { readonly position: number; readonly id: string } | undefined;
  /** Reads only the events of this key. It uses an index, so the events of other keys do not slow it down. */
  readonly key?: string;
  /** Whether to wait for new events instead of ending. The iteration then also survives outages. Default false. */
  readonly follow?: boolean | undefined;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
}

/** Options of {@link Stream.redrive} and {@link Stream.skip}. By default, both apply to all blocked partitions. */
export interface StreamBlockOptions {
  /** Applies only to this partition. */
  readonly partition?: number;
  /** Applies only if the event at this position is still the one that blocks its partition. */
  readonly position?: number;
}

/** Options of {@link Stream.seek}. */
export interface StreamSeekOptions {
  /**
   * Confirms a seek that replays events in some partitions, and passes over unhandled ones in others. Default false.
   */
  readonly skipUnhandled?: boolean | undefined;
}

/** Where a group continues: at a position, at the first event that is not older than a time, or at either end. */
export type StreamStart = 'earliest' | 'latest' | number | PointInTime;

/** A `StreamStart` that has been validated. */
export type CheckedStart = 'earliest' | 'latest' | number | Date;

/** Options of {@link Stream.consume} and {@link Stream.consumeBatches}. */
export interface StreamConsumeOptions extends StopOptions {
  /**
   * Where the group starts if it does not exist yet. As with `seek()`, a starting point is refused if retention has
   * deleted events from there on. Default: the first event that is left.
   *
   * A consumer whose starting point was refused handles no events, and is listed as a problem. With `latest`, the group
   * starts when its consumer first reaches the backend. Appends through this `Stream` object wait until then, unless
   * they are in a transaction. To include all events that are appended meanwhile, pass `new Date()`.
   */
  readonly from?: StreamStart | undefined;
  /** How many partitions this consumer handles concurrently. Default 10, or 1 for `consumeBatches()`. */
  readonly concurrentMax?: number | undefined;
  /**
   * The most events that are read and acknowledged together, up to 1,000. Default 100.
   *
   * A batch also ends at about 1 MiB. Under a steady load, the consumer waits up to 20 ms for more events if a
   * partition has less than a full batch.
   */
  readonly sizeMax?: number | undefined;
  /** The number of failed attempts after which `whenPoisoned` applies. Default 20, which takes about an hour. */
  readonly attemptsMax?: number | undefined;
  /**
   * What happens when an event has used up its attempts. `stop`: its partition waits for `redrive()` or `skip()`.
   * `skip`: it becomes a dead letter, and the partition continues. Default `stop`.
   */
  readonly whenPoisoned?: 'stop' | 'skip' | undefined;
  /**
   * Returns the delay in milliseconds after an event's nth failure, counted from 1. By default it starts at about a
   * second and doubles up to five minutes.
   */
  readonly retryDelayMs?: ((failures: number, error: unknown) => number) | undefined;
  /** After this many milliseconds, a call of the handler fails and its `signal` aborts. Default 900,000. */
  readonly runMaxMs?: number | undefined;
  /** How long a crash of this consumer delays its partitions, in milliseconds. At least 100. Default 10,000. */
  readonly ttlMs?: number | undefined;
  /** How often an idle consumer looks for events that it was not notified of, in milliseconds. Default 1,000. */
  readonly pollMs?: number | undefined;
}

/** The workflow or queue that a consumer group works for. */
export interface StreamGroupOwner {
  /** Whether it is a workflow or a queue. */
  readonly kind: 'workflow' | 'queue';
  /** The name of the workflow or queue. */
  readonly name: string;
  /** `trigger` if `on()` has created the group. `waits` if the group wakes the runs that are in `wf.waitFor()`. */
  readonly role: 'trigger' | 'waits';
}

/** The starting point of a group that belongs to a trigger or to `wf.waitFor()`. */
export interface OwnedStart {
  readonly owner: StreamGroupOwner;
  /** Called before each attempt to join the group. */
  beforeJoin?: (() => Promise<void> | undefined) | undefined;
  /**
   * Where a new group starts. If undefined, it starts at `declaredAt`, which is when the application declared the
   * trigger, on the monotonic clock.
   */
  readonly from: CheckedStart | undefined;
  readonly declaredAt: number;
}

export const PARTITIONS_DEFAULT = 16;
export const PARTITIONS_MAX = 256;
/**
 * The shortest retention. The store recognises a retried append by its first event, so that event must be kept for as
 * long as the append can be retried.
 */
const KEEP_MIN_MS = 60_000;

export type StreamSettings = StreamOptions & { readonly timeoutMs: number };

export function streamSettings(options: StreamOptions): StreamSettings {
  const { partitions, schema } = options;
  const duration = (name: 'keepMs' | 'keepMaxMs'): number | undefined => {
    const ms = options[name];
    return ms === undefined ? undefined : clampDuration(ms === Infinity ? ms : checkFrom(name, ms, KEEP_MIN_MS));
  };
  const versioned = checkBoolean('versioned', options.versioned ?? false) || undefined;
  if (versioned && hasRetention(options))
    throw invalid('a versioned stream needs all events of each key, so it cannot have keepMs or keepMaxMs');
  return {
    versioned,
    partitions: partitions === undefined ? undefined : checkInteger('partitions', partitions, 1, PARTITIONS_MAX),
    keepMs: duration('keepMs'),
    keepMaxMs: duration('keepMaxMs'),
    schema: schema === undefined ? undefined : checkSchema(schema),
    timeoutMs: checkAbove('timeoutMs', options.timeoutMs ?? REQUEST_TIMEOUT_MS, 0),
  };
}

export const hasRetention = ({
  keepMs = Infinity,
  keepMaxMs = Infinity,
}: Pick<StreamOptions, 'keepMs' | 'keepMaxMs'>): boolean => Math.min(keepMs, keepMaxMs) < clampDuration(Infinity);

export function checkBoolean(name: string, value: boolean): boolean {
  if (typeof value === 'boolean') return value;
  throw invalid(`${name} must be true or false, not ${shown(value)}`);
}

export type ReadSettings = Omit<StreamReadOptions, 'key'> & { readonly key: string | undefined };

export function readSettings(options: StreamReadOptions): ReadSettings {
  const { after, key, follow = false, signal } = options;
  if (after !== undefined) checkInteger('after', typeof after === 'object' ? after?.position : after, 0);
  if (key !== undefined) checkName(key, 'key');
  return { after, key, follow: checkBoolean('follow', follow), signal };
}

export function checkBlockOptions(options: StreamBlockOptions): StreamBlockOptions {
  if (options.partition !== undefined) checkInteger('partition', options.partition, 0, PARTITIONS_MAX - 1);
  if (options.position !== undefined) checkInteger('position', options.position, 1);
  return options;
}

export interface ConsumeSettings {
  /** Whether the handler gets several events at once. */
  readonly isBatched: boolean;
  /**
   * Whether the handler is Quorate's own, for `wf.waitFor()`. That handler needs only the events' keys, so their bodies
   * are not decoded.
   */
  readonly isInternal: boolean;
  /**
   * Whether the `Coordinator` option `around` wraps the handler. It is false for the built-in handlers of triggers and
   * `wf.waitFor()`. A trigger calls the hook itself, around the callback that the application passed to the trigger.
   */
  readonly isWrapped: boolean;
  readonly from: CheckedStart | OwnedStart | undefined;
  readonly concurrentMax: number;
  readonly sizeMax: number;
  readonly attemptsMax: number;
  readonly whenPoisoned: 'stop' | 'skip';
  readonly retryDelayMs: (failures: number, error: unknown) => number;
  readonly defaultDelayMs: (failures: number) => number;
  readonly runMaxMs: number;
  readonly ttlMs: number;
  readonly pollMs: number;
  /** Whether an idle consumer may poll less often than `pollMs`. True unless the application has set `pollMs`. */
  readonly backsOff: boolean;
}

export function consumeSettings(
  env: EngineEnv,
  call: 'consume' | 'consumeBatches',
  options: StreamConsumeOptions,
  { owner, beforeJoin }: Partial<Pick<OwnedStart, 'owner' | 'beforeJoin'>> = {},
): ConsumeSettings {
  const { whenPoisoned = 'stop', concurrentMax = call === 'consume' || owner !== undefined ? 10 : 1 } = options;
  const from = options.from == null ? undefined : checkStart('from', options.from);
  if (whenPoisoned !== 'stop' && whenPoisoned !== 'skip')
    throw invalid(`whenPoisoned must be 'stop' or 'skip', not ${shown(whenPoisoned)}`);
  const defaultDelayMs = backoff(env, { baseMs: 1000, capMs: 300_000, jitter: { kind: 'around', part: 0.25 } });
  const retryDelayMs = boundOption(options, 'retryDelayMs') ?? defaultDelayMs;
  checkFunction('retryDelayMs', retryDelayMs);
  return {
    isBatched: call === 'consumeBatches',
    isInternal: owner?.role === 'waits',
    isWrapped: owner === undefined,
    from: owner === undefined ? from : { owner, beforeJoin, from, declaredAt: env.clock.monotonic() },
    concurrentMax: checkInteger('concurrentMax', concurrentMax, 1),
    sizeMax: checkInteger('sizeMax', options.sizeMax ?? 100, 1, STREAM_PAGE_MAX),
    attemptsMax: checkInteger('attemptsMax', options.attemptsMax ?? 20, 1),
    whenPoisoned,
    retryDelayMs,
    defaultDelayMs,
    runMaxMs: clampDuration(checkAbove('runMaxMs', options.runMaxMs ?? 900_000, 0)),
    ttlMs: Math.ceil(clampDuration(checkFrom('ttlMs', options.ttlMs ?? 10_000, 100))),
    pollMs: clampDuration(checkAbove('pollMs', options.pollMs ?? IDLE_POLL_MS, 0)),
    backsOff: options.pollMs === undefined,
  };
}

export function checkStart(what: string, start: StreamStart): CheckedStart {
  if (start === 'earliest' || start === 'latest') return start;
  if (typeof start === 'number' && Number.isSafeInteger(start) && start >= 1) return start;
  return new Date(checkTime(what, start, "'earliest', 'latest', a position from 1, or "));
}

/**
 * Checks the name of a stream or group. The limit is about half that of other names, because the name of a group's
 * dead-letter stream contains both.
 */
export function checkShortName(name: string, what: string): string {
  if (checkName(name, what) !== '' && new TextEncoder().encode(name).length <= 240) return name;
  throw invalid(`${what} must have from 1 to 240 bytes, not ${shown(name)}`);
}
