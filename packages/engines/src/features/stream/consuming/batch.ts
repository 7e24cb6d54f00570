/** One claim of a partition: reads its next events, runs the handler, and decides on the cursor that ends the claim. */

import type { AsyncLocalStorage } from 'node:async_hooks';
import { Renewal } from '@quorate/env/async';
import { ANY, Instant, type OwnContext, rejects } from '@quorate/patterns/base';
import type { StoredStreamEvent, StreamRange } from '../../../ports/stream-store.ts';
import { sleepUnlessAborted } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { HandlerRun, HandlerTask, Invoke } from '../../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../../runtime/handlers/outcome.ts';
import { Operation, type OperationCall } from '../../../runtime/tracing/operation.ts';
import { boundary, checked } from '../../../runtime/validation/arguments.ts';
import { type QueueSchema, validated } from '../../queue-jobs/schema.ts';
import type { Meter } from '../../stats/meter.ts';
import type { StreamBatch } from '../events.ts';
import { eventOf, headersOf, type StreamBatchHandler, type StreamEvent, type StreamHandler } from '../events.ts';
import type { ConsumeSettings } from '../options.ts';
import { consecutive } from '../reading/reader.ts';
import { type Log, trimmedError } from '../storage/log.ts';
import { type Cursor, cursorsOf, movedTo, renewalsOf, type Versioned, writeOf } from '../storage/records.ts';
import type { Upkeep } from '../storage/upkeep.ts';
import { CRASHES_MAX } from './admission.ts';
import { Failures } from './failures.ts';
import { BatchTransaction } from './transaction.ts';
import { describeEvents } from './work.ts';

const BATCH = boundary<StreamBatch<unknown>>('batch', { transaction: rejects(ANY), complete: rejects(ANY) });
const CONSUME = new Operation('stream.consume');

/**
 * How long a batch of `consume()` keeps starting handler calls. The batch then ends and its progress is stored, even if
 * it has events left. This limits the work that is repeated after a crash.
 */
const ACKNOWLEDGE_MS = 1000;
const RETRY_MS = 250;
const SKIPPED: unique symbol = Symbol('skipped');
const CHECKED: unique symbol = Symbol('checked');

// Undefined where the module is missing, as in a browser. A static import would make the whole package fail to load.
const asyncHooks = globalThis.process?.getBuiltinModule?.('node:async_hooks');
/** The batch whose handler the current code runs in. */
const current: AsyncLocalStorage<unknown> | undefined = asyncHooks && new asyncHooks.AsyncLocalStorage();

/** Returns the range of events to read under a claim of this cursor. `last` is the last offset of its partition. */
export function rangeOf({ slot, value }: Versioned<Cursor>, last: number, { sizeMax }: ConsumeSettings): StreamRange {
  const most = value.singleThrough === undefined ? Math.min(sizeMax, value.sizeMax ?? sizeMax) : 1;
  return { partition: slot, after: value.offset, limit: Math.min(most, last - value.offset) };
}

/** What a consumer and its batches share. */
export interface ConsumerConfig<Tx> {
  readonly log: Log<Tx>;
  readonly upkeep: Upkeep<Tx>;
  readonly group: string;
  readonly schema: QueueSchema | undefined;
  readonly handler:
    | { readonly kind: 'single'; readonly run: StreamHandler<unknown> }
    | { readonly kind: 'batch'; readonly run: StreamBatchHandler<unknown, Tx> };
  readonly settings: ConsumeSettings;
  readonly meter: Meter | undefined;
  /** The async context of the call that started the consumer. */
  readonly asyncContext: OwnContext;
}

export interface Claim {
  readonly cursor: Versioned<Cursor>;
  /**
   * The local time at which the consumer sent its request to the store. The store read its own clock for `nowMs` just
   * after that. The claim therefore lasts at least until `sentAt + ttlMs`.
   */
  readonly sentAt: Instant;
  readonly nowMs: number;
  readonly range: StreamRange;
  /** Events older than this time are skipped. Set if a seek has moved the group to a future time. */
  readonly notBeforeMs: number | undefined;
  /** The permission to run the batch, from `Admission.admit`. Dispose of it when the batch has ended. */
  readonly permission: Disposable | undefined;
}

export class Batch<Tx> implements HandlerRun {
  readonly feature = 'stream';
  readonly cursor: Versioned<Cursor>;
  /** The cursor to store, once the batch has ended. */
  outcome: Cursor | undefined;
  endedAt: number = Number.POSITIVE_INFINITY;
  readonly #config: ConsumerConfig<Tx>;
  readonly #claim: Claim;
  readonly #draining: AbortSignal;
  readonly #onEnd: () => void;
  readonly #controller = new AbortController();
  readonly #renewal: Renewal;
  readonly #failures: Failures<Tx>;
  /** The events up to this offset have been handled. */
  #offset: number;
  /** The call of the handler that is in progress. */
  #call: { readonly events: readonly StoredStreamEvent[]; readonly startedAt: Instant } | undefined;
  #timer: Disposable | undefined;
  /** The cursor to store after a handler call has exceeded `runMaxMs`, even if that call later succeeds. */
  #timedOut: Promise<Cursor> | undefined;
  #transaction: BatchTransaction<Tx> | undefined;

  /**
   * @param events The events to handle, if the store has returned them with the claim. They are deliberately not kept
   * in a field. A `Batch` lives until its outcome is stored, so a field would keep the events alive, and the garbage
   * collector would copy them repeatedly.
   */
  constructor(
    config: ConsumerConfig<Tx>,
    claim: Claim,
    events: readonly StoredStreamEvent[] | undefined,
    draining: AbortSignal,
    onEnd: () => void,
  ) {
    const { env } = config.log.context;
    this.cursor = claim.cursor;
    this.#config = config;
    this.#claim = claim;
    this.#draining = draining;
    this.#onEnd = onEnd;
    this.#offset = claim.cursor.value.offset;
    this.#failures = new Failures(config, claim.cursor.slot, () =>
      Math.ceil(claim.nowMs + env.clock.monotonic() - claim.sentAt),
    );
    this.#renewal = new Renewal(env, claim.sentAt, config.settings.ttlMs, {
      renew: () => this.#renew().catch(() => undefined),
      onLost: () => this.lose(),
      marginMs: (ttlMs) => ttlMs / 20,
      retryDelayMs: Math.min(RETRY_MS, config.settings.ttlMs / 10),
    });
    void this.#run(events).then((outcome) => {
      this.#call = undefined;
      this.#end(outcome);
    });
  }

  get name(): string {
    return this.#config.log.name;
  }

  get asyncContext(): OwnContext {
    return this.#config.asyncContext;
  }

  get isAtLeastOnce(): boolean {
    return this.#transaction?.mayBeCommitted !== true;
  }

  /**
   * Whether the current code may be running inside this batch's handler. A handler that awaited the end of its own
   * batch would deadlock.
   */
  get mayBeCaller(): boolean {
    return this.outcome === undefined && (current === undefined || current.getStore() === this);
  }

  /** Aborts the handler's signal. If the handler then rejects, that does not count as a failed attempt. */
  interrupt(reason: unknown): void {
    this.#controller.abort(reason);
  }

  /**
   * Interrupts the handler with `lease-lost`, because the claim is gone. Does nothing if the batch has ended, or if the
   * handler's own transaction may have ended the claim by moving the cursor.
   */
  lose(): void {
    if (!this.isAtLeastOnce || this.outcome !== undefined) return;
    const { group } = this.#config;
    const message = `the consumer ${group} no longer holds partition ${this.cursor.slot} of stream ${this.name}`;
    this.interrupt(new EngineError('lease-lost', message));
  }

  /** Ends the claim without waiting for the handler. */
  abandon(): void {
    this.#end(this.#progress);
  }

  /** The cursor after the events that have been handled. */
  get #progress(): Cursor {
    return movedTo(this.cursor.value, this.#offset);
  }

  get #now(): Instant {
    return this.#config.log.context.env.clock.monotonic();
  }

  /**
   * Whether the handler may be called. It checks the claim's remaining time too, because a process that was paused can
   * resume before the timer that reports the expiry has fired.
   */
  get #mayCall(): boolean {
    return !this.#controller.signal.aborted && !this.#draining.aborted && this.#renewal.remainingMs > 0;
  }

  #end(outcome: Cursor): void {
    if (this.outcome !== undefined) return;
    [this.outcome, this.endedAt] = [outcome, this.#now];
    for (const each of [this.#renewal, this.#timer, this.#claim.permission]) each?.[Symbol.dispose]();
    this.#onEnd();
  }

  async #renew(): Promise<number | undefined> {
    const { log, group, settings } = this.#config;
    const { set, slot, version } = this.cursor;
    const snapshot = await log.load(
      [cursorsOf(group), renewalsOf(group)].map((each) => ({ set: each, slots: [slot] })),
    );
    if (snapshot.record(set, slot).version !== version) return 0;
    const renewal = { version, untilMs: snapshot.state.nowMs + settings.ttlMs };
    const [isApplied] = await log.swap([writeOf(log.context.env, snapshot.record(renewalsOf(group), slot), renewal)]);
    return isApplied ? settings.ttlMs : undefined;
  }

  /** Handles the batch, and returns the cursor to store. Never rejects. */
  async #run(given: readonly StoredStreamEvent[] | undefined): Promise<Cursor> {
    const { log, handler } = this.#config;
    const { crashes = 0 } = this.cursor.value;
    const { range } = this.#claim;
    // The `await` also keeps the batch from ending before its consumer has registered it.
    const read = await (given ?? this.#read());
    if (read === undefined) return this.#progress;
    const events = consecutive(read, ({ offset }) => offset - range.after);
    if (events.length === 0)
      return this.#failures.stop(
        this.#progress,
        undefined,
        trimmedError(log.name, `unread events of partition ${this.cursor.slot}`),
      );
    const lastEarly = events.findLast(({ timeMs }) => timeMs < (this.#claim.notBeforeMs ?? Number.NEGATIVE_INFINITY));
    if (lastEarly !== undefined) return movedTo(this.cursor.value, lastEarly.offset);
    if (crashes >= CRASHES_MAX)
      return this.#failures.poison(
        this.#progress,
        events[0]!,
        new Error(`its consumer crashed or stalled ${crashes} times`),
      );
    this.#watchDuration(this.#now);
    try {
      await (handler.kind === 'single' ? this.#callForEach(handler.run, events) : this.#callOnce(handler.run, events));
    } catch (error) {
      if (!this.#controller.signal.aborted) return this.#fail(error);
    }
    return this.#timedOut ?? this.#progress;
  }

  /**
   * Reads the batch's events from the store. If that fails, it pauses and returns undefined, and no event is charged
   * with a failed attempt.
   */
  async #read(): Promise<readonly StoredStreamEvent[] | undefined> {
    const { log } = this.#config;
    try {
      return await log.read([this.#claim.range]);
    } catch (error) {
      this.#failures.warnOfRequest(error);
      await sleepUnlessAborted(log.context.env, RETRY_MS, this.#draining);
      return undefined;
    }
  }

  /**
   * Fails and ends the batch if a handler call exceeds `runMaxMs`. To avoid a timer for each call, one timer fires
   * `runMaxMs` after `from`, and is set again if a later call has begun by then.
   */
  #watchDuration(from: Instant): void {
    const { log, settings } = this.#config;
    if (this.outcome !== undefined) return;
    this.#timer = log.context.env.timers.at(Instant.add(from, settings.runMaxMs), () => {
      const startedAt = this.#call?.startedAt ?? this.#now;
      if (startedAt > from) return this.#watchDuration(startedAt);
      const error = new EngineError('timed-out', `the handler has exceeded runMaxMs of ${settings.runMaxMs} ms`);
      this.#timedOut = this.#fail(error);
      this.interrupt(error);
      void this.#timedOut.then((cursor) => this.#end(cursor));
    });
  }

  #fail(error: unknown): Promise<Cursor> {
    const [events, cursor] = [this.#call!.events, this.#progress];
    this.#timer?.[Symbol.dispose]();
    const isCommitted = this.#transaction?.isCommitted === true;
    this.#record(events, this.#call!.startedAt, isCommitted);
    return isCommitted ? this.#failures.afterCommit(cursor, error) : this.#failures.count(cursor, events, error);
  }

  /** Adds one call of the handler to the statistics. */
  #record(events: readonly StoredStreamEvent[], startedAt: Instant, isHandled: boolean): void {
    const { meter } = this.#config;
    if (meter === undefined || this.#timedOut !== undefined) return;
    const now = this.#now;
    const tally = meter.tally(now);
    tally.run.add(now - startedAt);
    if (!isHandled) return;
    tally.completed += events.length;
    const startedAtMs = this.#claim.nowMs + (startedAt - this.#claim.sentAt);
    for (let at = 0; at < events.length; at++) tally.wait.add(startedAtMs - events[at]!.timeMs);
  }

  /** Calls the handler for one event after another. Callbacks take the place of a loop, to save promises. */
  #callForEach(handler: StreamHandler<unknown>, events: readonly StoredStreamEvent[]): Promise<void> {
    const { log, schema, asyncContext } = this.#config;
    const { signal } = this.#controller;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const until = this.#now + ACKNOWLEDGE_MS;
    let at = 0;
    let event: StreamEvent;
    const call = (): unknown => handler(Object.assign(event, { attempt: this.#attempt, signal }));
    const deliver = (next: StreamEvent): void => {
      event = next;
      log.context.handlers.start(task);
    };
    const deliverNext = (): void => {
      const stored = events[at++];
      const startedAt = this.#now;
      if (startedAt > until || !this.#mayCall || stored === undefined) return resolve();
      this.#call = { events: [stored], startedAt };
      if (schema === undefined) deliver(this.#decoded(stored));
      else this.#validated(stored).then(deliver, reject);
    };
    const onResult = (result: unknown): void => {
      if (result === SKIPPED) return resolve();
      try {
        const pending = awaitOutcome(log.context.env, 'the handler', result);
        if (pending instanceof Promise) return void pending.then(onResult, reject);
        this.#advance();
        deliverNext();
      } catch (error) {
        reject(error);
      }
    };
    const task: HandlerTask = {
      feature: this.feature,
      name: this.name,
      asyncContext,
      isAtLeastOnce: true,
      perform: (invoke) => this.#perform(invoke, call),
      onResult,
      onError: reject,
    };
    deliverNext();
    return promise;
  }

  async #callOnce(handler: StreamBatchHandler<unknown, Tx>, all: readonly StoredStreamEvent[]): Promise<void> {
    this.#call = { events: all.slice(0, 1), startedAt: this.#now };
    const valid = this.#config.schema === undefined ? this.#decodedPrefix(all) : await this.#validPrefix(all);
    const events = all.slice(0, valid.length);
    const { signal } = this.#controller;
    const next = movedTo(this.cursor.value, events.at(-1)!.offset);
    this.#call = { ...this.#call, events };
    this.#transaction = new BatchTransaction(this.#config, this.cursor, next, signal);
    const { run: transaction, complete } = this.#transaction;
    const batch = { partition: this.cursor.slot, attempt: this.#attempt, signal, transaction, complete };
    const call = (): unknown => handler(valid, checked(batch, BATCH));
    const { env, handlers } = this.#config.log.context;
    const result = await handlers.run(this, (invoke) => this.#perform(invoke, call));
    if (result === SKIPPED) return;
    if (result !== CHECKED) {
      const pending = awaitOutcome(env, 'the handler', result);
      if (pending instanceof Promise) await pending;
      if (this.#transaction.isUsed) await this.#transaction.ended();
    }
    this.#advance();
  }

  /** Moves past the events of a call that has succeeded. */
  #advance(): void {
    const { events, startedAt } = this.#call!;
    this.#offset = events.at(-1)!.offset;
    this.#record(events, startedAt, true);
  }

  get #attempt(): number {
    const { offset, failures = 0, crashes = 0 } = this.cursor.value;
    return this.#offset === offset ? failures + crashes + 1 : 1;
  }

  #decoded(stored: StoredStreamEvent): StreamEvent {
    const { values } = this.#config.log.context;
    return eventOf(values, stored, this.#config.settings.isInternal ? undefined : values.decode(stored.body));
  }

  async #validated(stored: StoredStreamEvent): Promise<StreamEvent> {
    const event = this.#decoded(stored);
    return Object.assign(event, { body: await validated(this.#config.schema!, event.body, 'the body', 'stream') });
  }

  /**
   * Decodes the events, and returns those before the first that fails. Throws if that is the very first. So an invalid
   * event fails only the batch that begins with it.
   */
  #decodedPrefix(all: readonly StoredStreamEvent[]): StreamEvent[] {
    const decoded: StreamEvent[] = [];
    try {
      for (let at = 0; at < all.length; at++) decoded.push(this.#decoded(all[at]!));
    } catch (error) {
      if (decoded.length === 0) throw error;
    }
    return decoded;
  }

  /** Like `#decodedPrefix`, and also validates the events. */
  async #validPrefix(all: readonly StoredStreamEvent[]): Promise<StreamEvent[]> {
    const valid: StreamEvent[] = [];
    try {
      for (const stored of all) valid.push(await this.#validated(stored));
    } catch (error) {
      if (valid.length === 0) throw error;
    }
    return valid;
  }

  /**
   * Runs `call`, which calls the handler with the events in `this.#call`. It yields `SKIPPED` if the claim has ended or
   * the consumer has begun to stop. It yields `CHECKED` if it has checked the handler's result and transaction.
   * Otherwise it yields that result, and leaves the checks to the caller.
   */
  #perform(invoke: Invoke, call: () => unknown): unknown {
    if (!this.#mayCall) return SKIPPED;
    if (CONSUME.isObserved) return this.#callTraced(invoke, call);
    return this.#config.log.context.handlers.isWrapped ? this.#callWrapped(invoke, call) : this.#enter(call);
  }

  #enter(call: () => unknown): unknown {
    return current === undefined ? call() : current.run(this, call);
  }

  /** Checks the handler's result inside the option `around`, and its transaction afterwards. */
  async #callWrapped(invoke: Invoke, call: () => unknown): Promise<typeof CHECKED> {
    const { log, handler, settings } = this.#config;
    const { events } = this.#call!;
    const describe = () => describeEvents(this.#config, events, this.#attempt, handler.kind === 'batch');
    await invoke(settings.isWrapped ? describe : undefined, async () =>
      awaitOutcome(log.context.env, 'the handler', await this.#enter(call)),
    );
    await this.#transaction?.ended();
    return CHECKED;
  }

  async #callTraced(invoke: Invoke, call: () => unknown): Promise<typeof CHECKED> {
    const { log, group, handler } = this.#config;
    const { events } = this.#call!;
    const { id, partition, position } = events[0]!;
    const operation: OperationCall<'stream.consume'> = {
      engine: log.context.backend.name,
      name: log.name,
      group,
      id,
      partition,
      position,
      count: events.length,
      attempt: this.#attempt,
      traceContext: headersOf(events[0]!).trace,
      traceContexts:
        handler.kind === 'batch'
          ? events.map((event) => headersOf(event).trace).filter((each) => each !== undefined)
          : undefined,
    };
    await CONSUME.trace(operation, async () => {
      try {
        await this.#callWrapped(invoke, call);
      } catch (error) {
        if (this.#controller.signal.aborted && this.#timedOut === undefined) operation.isInterrupted = true;
        throw error;
      }
    });
    return CHECKED;
  }
}
