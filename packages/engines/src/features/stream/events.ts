/** Events as the application sees them, and their conversion to and from the stored form. */

import { kafkaHash } from '@quorate/patterns/partitioning';
import type { NewStreamEvent, StoredStreamEvent } from '../../ports/stream-store.ts';
import type { EngineEnv } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { invalid, shown } from '../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../runtime/errors/error-details.ts';
import { CALLER, type Caller, isStorableTrace, type TraceContext } from '../../runtime/handlers/caller.ts';
import { comparesContent, storedFingerprint, type WhenUsedOptions, withRepeat } from '../../runtime/identity.ts';
import { randomId } from '../../runtime/random-id.ts';
import { checkKnown, checkName } from '../../runtime/validation/arguments.ts';
import { asciiJson } from '../../runtime/values/ascii-json.ts';
import { BatchSize } from '../../runtime/values/size.ts';
import { readableError, readableText, type Values } from '../../runtime/values/values.ts';
import { BATCH_MAX, VALUE_MAX_BYTES } from '../queue-jobs/new-jobs.ts';

/** One event for {@link Stream.append}. */
export interface StreamEntry<E = unknown> extends WhenUsedOptions {
  /** Chooses the partition, as in Kafka's Java client. Every group receives the events of a key in order. */
  readonly key: string;
  /** Any storable value of up to 1 MiB. */
  readonly body: E;
  /**
   * The event's id: up to 128 printable ASCII characters, without spaces. Default: a random id. While the stream keeps
   * an event that was appended with this id, appending the same event again does nothing. Appending an event with this
   * id but another key or body is refused.
   */
  readonly id?: string | undefined;
}

/** An event in a stream. */
export interface StreamEvent<E = unknown> extends Omit<StreamEntry<E>, 'whenUsed'> {
  /** An id that is unique within the stream, and the same in every delivery. */
  readonly id: string;
  /**
   * A random id, which is set only if the application has chosen `id`. A chosen id can occur again in another stream or
   * a later event, so pass `uniqueId ?? id` to other services as an idempotency key.
   */
  readonly uniqueId?: string;
  /** The event's number in the whole stream, from 1 and without gaps. */
  readonly position: number;
  /** The partition of its key, from 0. */
  readonly partition: number;
  /** In a versioned stream, the event's number among the events of its key, from 1. In other streams, 0. */
  readonly version: number;
  /**
   * When the event was appended. Times never decrease along the stream, so an event that commits late gets the time of
   * the event before it.
   */
  readonly time: Date;
  /** Only in a stream of dead letters: the event's position in the original stream, and why it failed there. */
  readonly failure?: { readonly position: number; readonly error: string; readonly errorDetails: ErrorDetails };
}

/** An event as {@link Stream.consume} passes it to the handler. */
export interface StreamDelivery<E = unknown> extends StreamEvent<E> {
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * Aborts after `runMaxMs`, on shutdown, when the consumer has lost the partition, and when work that may be crashing
   * the process must run alone.
   */
  readonly signal: AbortSignal;
}

/** The second argument of the handler of {@link Stream.consumeBatches}. */
export interface StreamBatch<Tx = never, Own extends Tx = Tx> {
  /** The partition that all the events belong to. */
  readonly partition: number;
  /** The number of the attempt for the first event, starting at 1. */
  readonly attempt: number;
  /**
   * Aborts after `runMaxMs`, on shutdown, when the consumer has lost the partition, and when work that may be crashing
   * the process must run alone.
   */
  readonly signal: AbortSignal;
  /**
   * Runs `work` in a transaction that also moves the group past this batch, so that the writes of `work` happen exactly
   * once. Rolls back and rejects with `lease-lost` if the consumer has lost the partition. Needs a SQL backend. On
   * SQLite, `work` must be synchronous.
   *
   * If the handler's last transaction fails, the batch fails too, even if the handler catches the error. To skip the
   * batch's events instead, catch the error and then commit an empty transaction.
   *
   * If the process is paused just before the commit, its open transaction blocks the partition. PostgreSQL ends that
   * transaction after `ttlMs`. On MySQL and SQLite, you must end the process.
   */
  transaction<T>(work: (tx: Own) => T | Promise<T>): Promise<T>;
  /**
   * Moves the group past this batch in a transaction that you have begun, such as an ORM's. Call it just before the
   * commit, and roll back if it rejects.
   */
  complete(tx: Tx): Promise<void>;
}

/** Handles one event. If it rejects, or resolves with a `Response` that is not `ok`, the event is retried. */
export type StreamHandler<E> = (event: StreamDelivery<E>) => unknown;

/**
 * Handles consecutive events of one partition. If the handler rejects, the first retry has the same batch size. Each
 * further failure halves the batch size, and each success doubles it again.
 */
export type StreamBatchHandler<E, Tx = never, Own extends Tx = Tx> = (
  events: readonly StreamEvent<E>[],
  batch: StreamBatch<Tx, Own>,
) => unknown;

/** The stored format of {@link NewStreamEvent.headers}. */
interface Headers extends Caller {
  readonly uniqueId?: string;
  readonly failure?: StreamEvent['failure'];
}

const ENTRY_FIELDS = { key: true, body: true, id: true, whenUsed: true } as const;
const ID = /^[!-~]{1,128}$/;
const FAILURE_FIELDS = ['error', 'errorDetails'];
const NO_HEADERS: Headers = {};

/**
 * Generates up to 65,536 distinct ids. It counts up from one random id, which is much cheaper than drawing a random id
 * for each event.
 */
class EventIds {
  #first: string | undefined;
  #count = 0;

  next(env: EngineEnv): string {
    const first = this.#first;
    if (first === undefined) {
      this.#first = randomId(env);
      return this.#first;
    }
    const last = 0x10000 + Number.parseInt(first.slice(-4), 16) + ++this.#count;
    return first.slice(0, -4) + last.toString(16).slice(-4);
  }
}

/** An event with the `whenUsed` that applies to it. */
export interface RequestedEvent extends NewStreamEvent, WhenUsedOptions {}

export const eventSubject =
  (stream: string) =>
  ({ id }: RequestedEvent): string =>
    `event ${id} of stream ${stream} was appended`;

/**
 * Validates the entries of an `append()`, and converts them to the stored form.
 *
 * @param defaults The options of the call. Its `whenUsed` applies to entries without their own.
 */
export function newEvents(
  { env, values, hooks }: Pick<Context<unknown>, 'env' | 'values' | 'hooks'>,
  stream: string,
  entries: readonly StreamEntry[],
  defaults: WhenUsedOptions,
): RequestedEvent[] {
  comparesContent(defaults);
  if (!Array.isArray(entries)) throw invalid(`append() takes an array of { key, body }, not ${shown(entries)}`);
  if (entries.length > BATCH_MAX) throw invalid(`append() takes at most ${BATCH_MAX} events, not ${entries.length}`);
  const size = new BatchSize('the bodies of one append()');
  const ids = new EventIds();
  const context = entries.length === 0 ? undefined : hooks.capture();
  const common = context === undefined ? '' : asciiJson({ context });
  const events = new Array<RequestedEvent>(entries.length);
  for (let index = 0; index < events.length; index++) {
    const entry: StreamEntry = entries[index];
    checkKnown('an event of stream.append', entry ?? null, ENTRY_FIELDS);
    const key = checkName(entry.key, `events[${index}].key`);
    const body = values.encode(`events[${index}].body`, entry.body, VALUE_MAX_BYTES);
    size.add(body);
    if (context !== undefined) size.add(common);
    const { id, whenUsed = defaults.whenUsed } = entry;
    comparesContent(entry);
    if (id === undefined) {
      events[index] = { id: ids.next(env), key, hash: kafkaHash(key), body, headers: common };
      continue;
    }
    if (typeof id !== 'string' || !ID.test(id))
      throw invalid(
        `events[${index}].id must have 1 to 128 printable ASCII characters without spaces, not ${shown(id)}`,
      );
    const fingerprint = storedFingerprint(values, key, entry.body);
    const headers = `{"uniqueId":"${ids.next(env)}"${context === undefined ? '}' : `,${common.slice(1)}`}`;
    events[index] = { id, isUnique: true, fingerprint, whenUsed, key, hash: kafkaHash(key), body, headers };
  }
  return withoutRepeats(values, stream, events);
}

const hasChosenId = ({ isUnique }: RequestedEvent): boolean => isUnique === true;

/** Keeps the first of the events that were given the same id. Throws `mismatch` if their contents differ. */
export function withoutRepeats(values: Values, stream: string, events: RequestedEvent[]): RequestedEvent[] {
  if (!events.some(hasChosenId)) return events;
  const kept = new Map<string | RequestedEvent, RequestedEvent>();
  for (const event of events) {
    const identity = event.isUnique ? event.id : event;
    const first = kept.get(identity);
    kept.set(identity, first === undefined ? event : withRepeat(values, first, event, eventSubject(stream)));
  }
  return [...kept.values()];
}

export function withTrace(events: readonly RequestedEvent[], trace: TraceContext): readonly RequestedEvent[] {
  if (!isStorableTrace(trace)) return events;
  const headers = asciiJson({ trace });
  return events.map((event) => ({
    ...event,
    headers: event.headers === '' ? headers : asciiJson({ ...headersOf(event), trace }),
  }));
}

export const headersOf = ({ headers }: Pick<StoredStreamEvent, 'headers'>): Headers =>
  headers === '' ? NO_HEADERS : JSON.parse(headers);

/** Returns the copy of an event for the stream of dead letters. The copy has the event's ids, context and trace. */
export function deadLetterOf(
  values: Values,
  event: StoredStreamEvent,
  error: string,
  errorDetails: ErrorDetails,
): NewStreamEvent {
  const { id, key, body, position } = event;
  const headers = asciiJson({
    ...headersOf(event),
    failure: values.pack({ position, error, errorDetails }, FAILURE_FIELDS),
  });
  return { id, key, hash: kafkaHash(key), body, headers };
}

/**
 * `eventOf` creates events by copying this object, to avoid an optimisation in V8. If many objects from one plain
 * literal survive a garbage collection, as a batch of events can, V8 allocates all later ones in the old generation.
 * Handled events would then keep their bodies in memory until a full collection.
 */
const BLANK_EVENT = { id: '', key: '', body: null, position: 0, partition: 0, version: 0, time: null };

export function eventOf(values: Values, stored: StoredStreamEvent, body: unknown): StreamEvent {
  const { id, key, position, partition, version, timeMs } = stored;
  const plain = { ...BLANK_EVENT, id, key, body, position, partition, version, time: new Date(timeMs) };
  if (stored.headers === '') return plain;
  const { uniqueId, failure, context, trace } = headersOf(stored);
  let event: StreamEvent = uniqueId === undefined ? plain : { ...plain, uniqueId };
  if (failure !== undefined) {
    const { error, errorDetails, ...others } = values.unpack(failure, FAILURE_FIELDS, 'inspect');
    const readable = { error: readableText(error), errorDetails: errorDetails && readableError(errorDetails) };
    event = { ...event, failure: { ...others, ...readable } };
  }
  return (context ?? trace) === undefined ? event : Object.defineProperty(event, CALLER, { value: { context, trace } });
}

/** Converts a stored event for display in tools. A body that cannot be decoded becomes an `EncodedValue`. */
export const inspectedEvent = (values: Values, stored: StoredStreamEvent): StreamEvent =>
  eventOf(values, stored, values.inspect(stored.body));

/**
 * Returns an event whose `body` throws `error` when it is read. The iteration itself does not fail, so the reader can
 * continue with the next event.
 */
export function undecodableEvent(values: Values, stored: StoredStreamEvent, error: unknown): StreamEvent {
  const get = (): never => {
    throw error;
  };
  return Object.defineProperty(eventOf(values, stored, undefined), 'body', { get });
}
