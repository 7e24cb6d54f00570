import { OwnContext } from '@quorate/patterns/base';
import type { StoredStreamEvent } from '../../ports/stream-store.ts';
import type { Context } from '../../runtime/context.ts';
import type { Running } from '../../runtime/declarations.ts';
import { expectUsable } from '../../runtime/durability.ts';
import { invalid } from '../../runtime/errors/engine-error.ts';
import { outsideAll } from '../../runtime/process/lock-scopes.ts';
import { ProcessDirectory } from '../../runtime/process-directory.ts';
import { randomId } from '../../runtime/random-id.ts';
import { stopOnAbort } from '../../runtime/stop-signal.ts';
import { syncStoresOf } from '../../runtime/sync-stores.ts';
import { Operation } from '../../runtime/tracing/operation.ts';
import { checkFunction, checkInteger } from '../../runtime/validation/arguments.ts';
import { refuseReserved } from '../../runtime/validation/reserved-names.ts';
import { BatchSize } from '../../runtime/values/size.ts';
import { type QueueSchema, validated } from '../queue-jobs/schema.ts';
import { SchemaOutputs } from '../queue-jobs/schema-output.ts';
import type { Meter } from '../stats/meter.ts';
import { partOf, statsOf } from '../stats/stats.ts';
import type { Stats, StreamStatsOptions } from '../stats/types.ts';
import { forgetAdded } from './added-events.ts';
import type { ConsumerConfig } from './consuming/batch.ts';
import { Consumer } from './consuming/consumer.ts';
import { meterOfGroup } from './consuming/group-stats.ts';
import type { StreamConsumer } from './consuming/stream-consumer.ts';
import {
  eventOf,
  inspectedEvent,
  newEvents,
  type RequestedEvent,
  type StreamBatchHandler,
  type StreamEntry,
  type StreamEvent,
  type StreamHandler,
  undecodableEvent,
  withTrace,
} from './events.ts';
import { examplesOfEvents } from './failed-events.ts';
import { redrive, type StreamSeekPlan, type StreamSeekResult, seek, seekPlan, setPaused, skip } from './groups.ts';
import {
  checkBlockOptions,
  checkBoolean,
  checkShortName,
  checkStart,
  consumeSettings,
  type StreamAppendOptions,
  type StreamBlockOptions,
  type StreamConsumeOptions,
  type StreamOptions,
  type StreamReadOptions,
  type StreamSeekOptions,
  type StreamStart,
  streamSettings,
} from './options.ts';
import { browse, type StreamBrowseOptions, type StreamPage } from './reading/browse.ts';
import { readEvents } from './reading/pages.ts';
import type { OwnedConsumer, StreamSource } from './source.ts';
import {
  blockedOf,
  type StreamBlockedPartition,
  type StreamGroupStatus,
  type StreamStatus,
  statusOf,
} from './status.ts';
import { afterRefusal, appendOf, type Call } from './storage/appender.ts';
import { type Handle, Handles } from './storage/handle.ts';
import { noTransactions } from './storage/log.ts';
import { PendingWrites } from './storage/pending-writes.ts';
import { deleteStream, removeGroup } from './storage/removal.ts';

const APPEND = new Operation('stream.append');
const NO_OPTIONS = {};

const withBodyLength = (sum: number, { body }: RequestedEvent): number => sum + body.length;

/**
 * A partitioned log of events with consumer groups. Every group receives every committed event, in order for each key.
 * Create a stream with `shared.stream()`.
 *
 * `E` is the type of the event bodies. `In` is the type of the bodies that `append()` accepts. The two differ if a
 * schema transforms the bodies.
 */
export class Stream<E = unknown, Tx = never, Own extends Tx = Tx, In = E> {
  /** The name of the stream. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #handle: Handle<Tx>;
  readonly #schema: QueueSchema | undefined;
  readonly #outputs: SchemaOutputs | undefined;
  readonly #meter: Meter | undefined;
  /**
   * Resolves when the latest `append()` has been validated. Each call waits for it before validating its own events, so
   * that an asynchronous schema cannot reorder the calls.
   */
  #validation: Promise<unknown> = Promise.resolve();

  /** @internal */
  static open<E, Tx, In>(
    context: Context<Tx>,
    name: string,
    options: StreamOptions<In, E> = {},
  ): Stream<E, Tx, Tx, In> {
    const settings = streamSettings(options);
    context.backend.declareUse?.('work');
    context.backend.declareUse?.('streams');
    // A dead-letter stream is named `<stream>/dead/<group>`, so the length of each part is checked separately.
    for (const part of typeof name === 'string' ? name.split(/\/dead\/(.+)/s, 2) : [name]) checkShortName(part, 'name');
    return new Stream(context.state(Handles<Tx>).of(name, settings), settings.schema);
  }

  private constructor(handle: Handle<Tx>, schema: QueueSchema | undefined) {
    this.name = handle.log.name;
    this.#context = handle.log.context;
    this.#handle = handle;
    this.#schema = schema;
    this.#outputs = schema && new SchemaOutputs(this.#context.values, schema, 'stream');
    this.#meter = meterOfGroup(handle.log, null);
  }

  /**
   * Appends up to 10,000 events in order, either all or none. They get their positions after the commit.
   *
   * Quorate's automatic retries never store an event twice. If the call fails with the outcome `unknown`, you can
   * repeat it safely only if each event has an `id`.
   *
   * @example
   * await orders.append([{ key: order.id, body: { type: 'paid' } }], { tx });
   * await accounts.append([{ key: 'ann', body: withdrawal }], { expectedVersion: 7 });
   */
  append(entries: readonly StreamEntry<In>[], options: StreamAppendOptions<Tx> = NO_OPTIONS): Promise<void> {
    try {
      const call = this.#callOf(entries, options);
      return call.events.length === 0 ? Promise.resolve() : this.#append(call, options.tx);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #callOf(entries: readonly StreamEntry<In>[], options: StreamAppendOptions<Tx>): Call {
    refuseReserved('stream', this.name);
    const events = newEvents(this.#context, this.name, entries, options);
    const { expectedVersion } = options;
    if (expectedVersion === undefined) return { events };
    checkInteger('expectedVersion', expectedVersion, 0);
    if (!this.#handle.log.settings.versioned)
      throw invalid(`expectedVersion needs a versioned stream: pass { versioned: true } to shared.stream()`);
    if (new Set(events.map(({ key }) => key)).size > 1)
      throw invalid('with expectedVersion, all events must have the same key: append each key separately');
    return { events, expectedVersion };
  }

  /** Counts the call as pending until it has ended. One reaction does all the bookkeeping, to save promises. */
  #append(call: Call, tx: Tx | undefined): Promise<void> {
    const { pendingCalls } = this.#context;
    const length = call.events.reduce(withBodyLength, 0);
    pendingCalls.enter(length);
    const write = this.#outputs === undefined ? this.#write(call, tx) : this.#writeSettled(this.#outputs, call, tx);
    const writes = this.#context.state(PendingWrites);
    writes.enter(write);
    return write.then(
      () => {
        pendingCalls.leave(length);
        writes.leave(write);
        this.#meter?.tally();
      },
      (error: unknown) => {
        pendingCalls.leave(length);
        writes.leave(write);
        throw error;
      },
    );
  }

  #writeSettled(outputs: SchemaOutputs, call: Call, tx: Tx | undefined): Promise<void> {
    return this.#settle(outputs, call).then((settled) => this.#write(settled, tx));
  }

  /** Never throws synchronously. */
  #write(call: Call, tx: Tx | undefined): Promise<void> {
    return APPEND.isObserved ? this.#writeTraced(call, tx) : this.#send(call, tx);
  }

  async #writeTraced(call: Call, tx: Tx | undefined): Promise<void> {
    const { events } = call;
    const traced = { engine: this.#context.backend.name, name: this.name, count: events.length, traceContext: {} };
    await APPEND.trace(traced, () => this.#send({ ...call, events: withTrace(events, traced.traceContext) }, tx));
  }

  /** Validates the events, and returns the call with the bodies to store. */
  #settle(outputs: SchemaOutputs, call: Call): Promise<Call> {
    const validation = this.#validation.then(async () => {
      const size = new BatchSize('the bodies of one append()');
      const events: RequestedEvent[] = [];
      for (const [index, event] of call.events.entries()) {
        const body = await outputs.settle(event.body, `events[${index}].body`);
        size.add(body);
        events.push({ ...event, body });
      }
      return { ...call, events };
    });
    this.#validation = validation.catch(() => {});
    return validation;
  }

  #send(call: Call, tx: Tx | undefined): Promise<void> {
    return tx === undefined ? this.#handle.appender.append(call) : this.#writeWithin(call, tx);
  }

  /**
   * Appends in the application's transaction. It bypasses the `Appender`, because waiting for another request could
   * deadlock if that request needs the transaction's connection.
   */
  async #writeWithin(call: Call, tx: Tx): Promise<void> {
    const { log, upkeep } = this.#handle;
    if (log.store.swapWithin === undefined) throw noTransactions(this.#context);
    const append = appendOf(log, randomId(this.#context.env), false, call);
    const refusal = await log.store.append(this.name, append, tx);
    if (refusal !== undefined) return this.#writeWithin(afterRefusal(log, call, refusal), tx);
    // Skip the background maintenance if `tx` is the backend's only connection. Its requests would become part of the
    // application's transaction.
    if (tx !== this.#context.backend.transactions?.client) upkeep.afterAppendWithin();
  }

  /** @internal */
  appendWithin(tx: Tx, entries: readonly StreamEntry<In>[], options: Omit<StreamAppendOptions, 'tx'> = {}): void {
    const { log, upkeep } = this.#handle;
    const { streams } = syncStoresOf(this.#context, tx);
    const { events: inputs, expectedVersion } = this.#callOf(entries, options);
    if (inputs.length === 0) return;
    const outputs = this.#outputs;
    const events = outputs
      ? inputs.map((event) => ({ ...event, body: outputs.settleSynchronously(event.body, 'body') }))
      : inputs;
    const traced = { engine: this.#context.backend.name, name: this.name, count: events.length, traceContext: {} };
    const endTrace = APPEND.isObserved ? APPEND.begin(traced) : undefined;
    try {
      const write = (call: Call): void => {
        const refusal = streams.append(this.name, appendOf(log, randomId(this.#context.env), false, call));
        if (refusal !== undefined) write(afterRefusal(log, call, refusal));
      };
      write({ events: withTrace(events, traced.traceContext), expectedVersion });
      endTrace?.();
    } catch (error) {
      endTrace?.(error);
      throw error;
    }
    this.#meter?.tally();
    upkeep.afterAppendWithin();
  }

  /**
   * Starts a consumer of a group in this process. The consumers of a group share its partitions, and handle each event
   * at least once. The consumer runs until `stop()` or `shared.close()`, and survives outages.
   *
   * With tracing, the handler continues the trace in which its event was appended. The handler of a batch continues the
   * trace of the batch's first event.
   *
   * @example
   * orders.consume('mail', (event) => sendMail(event.body));
   */
  consume(group: string, handler: StreamHandler<E>, options: StreamConsumeOptions = {}): StreamConsumer {
    return this.#consume('consume', group, { kind: 'single', run: handler }, options);
  }

  /**
   * Like `consume()`, but passes the handler up to `sizeMax` events of one partition. The writes of
   * `batch.transaction()` commit together with the group's position, so they happen exactly once.
   *
   * @example
   * orders.consumeBatches('totals', (events, batch) => batch.transaction((tx) => addTotals(tx, events)));
   */
  consumeBatches(
    group: string,
    handler: StreamBatchHandler<E, Tx, Own>,
    options: StreamConsumeOptions = {},
  ): StreamConsumer {
    return this.#consume('consumeBatches', group, { kind: 'batch', run: handler }, options);
  }

  /** @internal */
  get source(): StreamSource {
    const consume = (owned: OwnedConsumer): StreamConsumer & Running =>
      this.#consume('consumeBatches', owned.group, { kind: 'batch', run: owned.handle }, owned.options, owned);
    return { log: this.#handle.log as StreamSource['log'], schema: this.#schema, consume };
  }

  #consume(
    call: 'consume' | 'consumeBatches',
    group: string,
    handler: { readonly kind: 'single' | 'batch'; readonly run: unknown },
    options: StreamConsumeOptions,
    owned?: OwnedConsumer,
  ): StreamConsumer & Running {
    checkShortName(group, 'group');
    checkFunction('handler', handler.run);
    const context = this.#context;
    const settings = consumeSettings(context.env, call, options, owned);
    context.shutdown.closing.throwIfAborted();
    expectUsable(context, 'streams');
    const { log, upkeep, appender } = this.#handle;
    const meter = meterOfGroup(log, group);
    const config = { log, upkeep, group, schema: this.#schema, handler, settings, meter } as ConsumerConfig<Tx>;
    const consumer = context.declarations.start(
      {
        subject: `group ${JSON.stringify(group)} of stream ${this.name}`,
        identity: owned?.identity ?? [handler.run],
        advice: 'each event goes to only one handler of a group, so stop the first consumer, or use another group',
      },
      () => outsideAll(() => new Consumer({ ...config, asyncContext: new OwnContext() })),
    );
    // A group that starts at `latest` misses the events from before its creation. An append right after this call would
    // usually be stored first, so appends wait until the consumer has tried to join.
    if (owned !== undefined || settings.from === 'latest') appender.waitFor(consumer.started);
    const task = { kind: 'consumer', name: this.name, part: group } as const;
    context.state(ProcessDirectory).addTask(consumer.stopping, () => ({ ...task, failure: consumer.refusal.failure }));
    return stopOnAbort(context, options.signal, consumer);
  }

  /**
   * Iterates over the events of the stream, or of one `key`, in order of position and without a consumer group. Unless
   * `follow` is set, the iteration ends after the last event that was committed before the call. It throws with the
   * reason `trimmed` if retention has deleted the next event. If an event cannot be decoded, reading its `body` throws.
   *
   * A stream that does not exist has no events, and is not created. Readers with `follow` in the same process share
   * their requests to the backend.
   *
   * @example
   * for await (const event of orders.read({ after: lastSeen, follow: true })) show(event);
   */
  read(options: StreamReadOptions = {}): AsyncGenerator<StreamEvent<E>, void> {
    return readEvents(this.#handle, options, (stored) => this.#eventOf(stored)) as AsyncGenerator<StreamEvent<E>, void>;
  }

  #eventOf(stored: StoredStreamEvent): StreamEvent | Promise<StreamEvent> {
    const { values } = this.#context;
    let body: unknown;
    try {
      body = values.decode(stored.body);
    } catch (error) {
      return undecodableEvent(values, stored, error);
    }
    if (this.#schema === undefined) return eventOf(values, stored, body);
    const valid = validated(this.#schema, body, `the event at ${stored.position}`, 'stream');
    return valid.then((output) => eventOf(values, stored, output));
  }

  /**
   * Like `read()`, for tools. A body that cannot be decoded is an `EncodedValue`.
   * @internal
   */
  inspect(options: StreamReadOptions = {}): AsyncGenerator<StreamEvent, void> {
    return readEvents(this.#handle, options, (stored) => inspectedEvent(this.#context.values, stored));
  }

  /**
   * Returns one page of events, from a position or a time and in either direction. Use it to display events. If
   * retention deletes events between two pages, `browse()` skips them, whereas `read()` would throw.
   *
   * @example
   * const { events, next } = await orders.browse({ key: 'ann', reverse: true, limit: 20 });
   */
  browse(options: StreamBrowseOptions = {}): Promise<StreamPage> {
    return browse(this.#handle.log, options);
  }

  /**
   * Moves a group to another place in the stream, and creates the group if necessary. If `to` is a position, the group
   * next receives the event at that position. Once the call has resolved, batches that were already running can no
   * longer commit. They end before the replay starts.
   *
   * If `to` is `earliest` or a time, and retention has deleted events that the group would have read, the call is
   * refused with the reason `trimmed`.
   *
   * A seek that would replay events in some partitions, and pass over unhandled ones in others, is refused with the
   * reason `seek-skips-events`, unless `skipUnhandled` is set.
   *
   * If `to` is a future time, the group skips all events before that time. The caller's clock decides whether a time is
   * in the future, and the backend's clock sets the `time` of events.
   */
  async seek(group: string, to: StreamStart, options: StreamSeekOptions = {}): Promise<StreamSeekResult> {
    const skips = checkBoolean('skipUnhandled', options.skipUnhandled ?? false);
    return seek(this.#handle.log, checkShortName(group, 'group'), checkStart('the target of seek()', to), skips);
  }

  /** Returns what `seek()` would do, and changes nothing. */
  async seekPlan(group: string, to: StreamStart): Promise<StreamSeekPlan> {
    return seekPlan(this.#handle.log, checkShortName(group, 'group'), checkStart('the target of seekPlan()', to));
  }

  /** Lists the groups, sorted by name, with the position, lag and last error of each. */
  async groups(): Promise<readonly StreamGroupStatus[]> {
    return (await this.status())?.groups ?? [];
  }

  /** Returns the stream's size and groups, or undefined if it does not exist. */
  status(): Promise<StreamStatus | undefined> {
    return statusOf(this.#handle.log);
  }

  /**
   * Returns statistics over time for the stream, or for one `group`: throughput, lag, durations and errors. By default
   * they cover the last hour.
   */
  async stats(options: StreamStatsOptions = {}): Promise<Stats> {
    const { timeoutMs } = this.#handle.log.settings;
    const examples = examplesOfEvents(this.#handle.log);
    return statsOf(this.#context, `stream/${this.name}`, options, timeoutMs, examples, partOf('group', options.group));
  }

  /** Lists the partitions of a group that are retrying, stopped or `behind`, each with the event that blocks it. */
  async blocked(group: string): Promise<readonly StreamBlockedPartition[]> {
    return blockedOf(this.#handle.log, checkShortName(group, 'group'));
  }

  /**
   * Makes the stopped and retrying partitions of a group retry their failed events now, and resets their count of
   * attempts. Returns the number of partitions that were redriven.
   */
  async redrive(group: string, options: StreamBlockOptions = {}): Promise<number> {
    return redrive(this.#handle.log, checkShortName(group, 'group'), checkBlockOptions(options));
  }

  /**
   * Lets the stopped partitions of a group continue. If a failed event has stopped a partition, that event becomes a
   * dead letter. If `keepMaxMs` has deleted a partition's next events, they are skipped. With `position`, this also
   * skips an event that is still being retried. Returns the number of partitions that were moved forward.
   */
  async skip(group: string, options: StreamBlockOptions = {}): Promise<number> {
    return skip(this.#handle.log, checkShortName(group, 'group'), checkBlockOptions(options));
  }

  /**
   * Pauses a group in all processes. Running batches finish. An unknown group is refused with the reason `not-found`.
   */
  async pause(group: string): Promise<void> {
    return setPaused(this.#handle.log, checkShortName(group, 'group'), true);
  }

  /** Resumes a paused group. */
  async resume(group: string): Promise<void> {
    return setPaused(this.#handle.log, checkShortName(group, 'group'), false);
  }

  /**
   * Deletes a group and its dead letters, and stops its consumers. Retention no longer keeps events for the group.
   * Returns whether the group existed.
   */
  async removeGroup(group: string): Promise<boolean> {
    const existed = await removeGroup(this.#handle.log, checkShortName(group, 'group'));
    if (existed) this.#handle.upkeep.afterRemoval();
    return existed;
  }

  /**
   * Deletes the stream with its events, groups and dead letters. Its consumers stop, and a later append starts a new
   * stream. If the call fails, some events may be left, so repeat it. Returns whether the stream existed.
   *
   * Stop the producers first. Events that are appended during the call can remain, and in a versioned stream the call
   * then rejects. A `read()` with `follow` throws `mismatch`, unless it is still before the stream's first event.
   */
  async delete(): Promise<boolean> {
    const { log, upkeep } = this.#handle;
    await upkeep.settled();
    const existed = await deleteStream(log);
    if (existed) upkeep.afterRemoval();
    await forgetAdded(log);
    return existed;
  }

  /**
   * Returns the dead letters of a group, which are the stream `<stream>/dead/<group>`. They do not expire. Each has the
   * `id`, `key` and unvalidated `body` of the original event, and a `failure`.
   */
  deadLetters(group: string): Stream<In, Tx, Own> {
    const handles = this.#context.state(Handles<Tx>);
    return new Stream(handles.deadLetters(this.#handle.log, checkShortName(group, 'group')), undefined);
  }
}

/** A stream for tools, from `shared.admin.stream()`. It has every method that needs no application code. */
export type StreamAdmin = Omit<
  Stream,
  'append' | 'appendWithin' | 'consume' | 'consumeBatches' | 'read' | 'deadLetters' | 'source'
> & {
  /** Returns the dead letters of a group. */
  deadLetters(group: string): StreamAdmin;
};
