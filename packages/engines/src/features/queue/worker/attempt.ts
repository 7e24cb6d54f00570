/** One claimed job in a worker: runs the handler, and decides how the claim ends. */

import { type Instant, type OwnContext, reasonOf } from '@quorate/patterns/base';
import type {
  ClaimedQueueJob,
  QueueClaim,
  QueueOutcome,
  QueueSettlement,
  QueueStore,
} from '../../../ports/queue-store.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';
import type { Caller } from '../../../runtime/handlers/caller.ts';
import type { HandlerTask, Invoke } from '../../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../../runtime/handlers/outcome.ts';
import type { StoredWork } from '../../../runtime/handlers/work-hooks.ts';
import { Operation, type OperationCall } from '../../../runtime/tracing/operation.ts';
import { clampDuration } from '../../../runtime/validation/arguments.ts';
import { visibleKeyOf } from '../../queue-jobs/debounce-keys.ts';
import type { QueueDelay } from '../../queue-jobs/job-options.ts';
import { dueOf, historyIn, type StoredOptions, VALUE_MAX_BYTES } from '../../queue-jobs/new-jobs.ts';
import { type QueueSchema, validated } from '../../queue-jobs/schema.ts';
import { JobHistory } from '../history.ts';
import type { QueueBatchHandler, QueueHandler } from '../job.ts';
import { type JobOwner, jobViewOf } from '../job-view.ts';
import type { WorkSettings } from '../options.ts';
import type { RateLimits } from '../rate-limits.ts';
import {
  checkCommitted,
  completeSynchronously,
  completeWithin,
  type PinPolicy,
  pinClaim,
  runTransaction,
} from './job-transaction.ts';
import { completionWith, failureOf } from './outcomes.ts';
import { WorkerName } from './worker-name.ts';

const RUN = new Operation('queue.run');

const PROGRESS_MAX_BYTES = 16_384;
const NO_OPTIONS: StoredOptions = {};

export const RELEASE: QueueOutcome = { kind: 'release', delayMs: 0 };
const COMPLETION: QueueOutcome = { kind: 'complete', result: undefined };

/** Receives the outcome to store. If that is undefined, the claim is left to expire, which counts as a crash. */
type OnEnd<Tx> = (attempt: Attempt<Tx>, outcome: QueueOutcome | undefined) => void;

/**
 * An internal handler, such as that of a workflow. Unlike an application's handler, it returns the outcome to store for
 * the job, and never rejects.
 */
export type OutcomeHandler = (job: HeldJob) => Promise<QueueOutcome | undefined>;

export type HeldJob = Pick<
  Attempt<never>,
  | 'job'
  | 'claimId'
  | 'claimedAt'
  | 'receivedAt'
  | 'renewedAt'
  | 'progress'
  | 'interruption'
  | 'onInterrupt'
  | 'prepareTransaction'
  | 'caller'
  | 'describe'
  | 'history'
  | 'recordWait'
>;

/** What a worker and its attempts share. */
export interface WorkerConfig<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly store: QueueStore<Tx>;
  readonly schema: QueueSchema | undefined;
  readonly resultSchema?: QueueSchema | undefined;
  readonly handler:
    | { readonly kind: 'single'; readonly run: QueueHandler<unknown, unknown, Tx> }
    | { readonly kind: 'batch'; readonly run: QueueBatchHandler<unknown, unknown, Tx> }
    | { readonly kind: 'outcome'; readonly run: OutcomeHandler };
  readonly settings: WorkSettings;
  /** The async context of the call that started the worker. */
  readonly asyncContext: OwnContext;
  /** Whether the handler is Quorate's own, in which case the coordinator's `around` hook does not wrap it. */
  readonly isOwnHandler?: boolean;
}

/** The mutable state that all attempts of one worker share. */
export interface WorkerState {
  readonly rateLimits: RateLimits;
  readonly stats: { started(attempt: Pick<Attempt<never>, 'job' | 'since' | 'receivedAt'>): void } | undefined;
  pins: PinPolicy;
}

/** Why a handler was asked to stop. The isolation of a suspect interrupts other jobs as a `shutdown` does. */
export type Interruption = 'shutdown' | 'cancelled' | 'lost' | 'timeout';

export class Attempt<Tx> implements HandlerTask, JobOwner<Tx> {
  readonly feature = 'queue';
  readonly job: ClaimedQueueJob;
  readonly claimId: string;
  readonly config: WorkerConfig<Tx>;
  readonly shared: WorkerState;
  /** When the request that granted the claim was sent. */
  readonly claimedAt: Instant;
  /** When the response with the claimed job arrived. */
  receivedAt: Instant;
  /**
   * When the worker sent the request that last granted or extended the claim. The claim is valid for at least `ttlMs`
   * after this time.
   */
  renewedAt: Instant;
  /** When the attempt started. Until it starts, this is when the job was received. */
  since: Instant;
  /** For how long the attempt has run, once it has ended. */
  tookMs: number | undefined;
  /** The outcome to store, once the worker has ended the attempt. */
  outcome: QueueOutcome | undefined;
  /** The latest value of `job.progress()`, encoded. Undefined once the store has confirmed it. */
  progress: string | undefined;
  /**
   * Set once a transaction may have completed the job. If the store then reports that the claim has ended, the handler
   * is not interrupted.
   */
  mayBeCompleted = false;
  /** Set once the store has reported that the claim has ended. */
  isLost = false;
  /**
   * Called on every interruption, whereas `signal` reports only the first. An {@link OutcomeHandler} needs this
   * callback to learn that its claim was lost after a shutdown had already interrupted it.
   */
  onInterrupt: ((kind: Interruption, reason: unknown) => void) | undefined;
  /** The error with which the attempt has failed. */
  error: unknown;
  /** Resolves when the latest request to renew this attempt's claim has ended. */
  renewal: Promise<void> | undefined;
  /**
   * Whether the claim is pinned. Pinning stops renewals from writing to the job's row, which would conflict with a
   * transaction that completes the job. While `pinning`, the claim is not renewed at all. Once `pinned`, progress and
   * log lines are stored only when the attempt ends.
   */
  pin: 'none' | 'pinning' | 'pinned' = 'none';
  readonly #options: StoredOptions;
  /** Created on demand if the job has no options, because most such jobs never get a history. */
  #history: JobHistory | undefined;
  /** The latest progress and history that renewals have carried. */
  #renewed: Pick<QueueClaim, 'progress' | 'options'> | undefined;
  #handler: QueueHandler<unknown, unknown, Tx> | undefined;
  #onEnd: OnEnd<Tx> | undefined;
  #hasStarted = false;
  /** Set once `job.transaction()` has committed. */
  #isCommitted = false;
  #postponement: QueueOutcome | undefined;
  #interruption: { readonly kind: Interruption; readonly reason: unknown } | undefined;
  /** Created on demand, because creating an `AbortController` costs more than running a trivial job. */
  #controller: AbortController | undefined;

  constructor(
    config: WorkerConfig<Tx>,
    shared: WorkerState,
    job: ClaimedQueueJob,
    claimId: string,
    claimedAt: Instant,
  ) {
    this.config = config;
    this.shared = shared;
    this.job = job;
    this.claimId = claimId;
    this.claimedAt = claimedAt;
    this.receivedAt = claimedAt;
    this.renewedAt = claimedAt;
    this.since = claimedAt;
    this.#options = job.options === undefined ? NO_OPTIONS : historyIn(config.context.values, job.options);
    if (job.options !== undefined) this.#history = this.#newHistory();
  }

  get history(): JobHistory {
    this.#history ??= this.#newHistory();
    return this.#history;
  }

  #newHistory(): JobHistory {
    const { context, handler, settings } = this.config;
    const isUsers = handler.kind !== 'outcome' && settings.isInternal !== true;
    return new JobHistory(context.values, this.#options, isUsers ? context.state(WorkerName).text : undefined);
  }

  /** The id by which the application knows the job. */
  get id(): string {
    return this.#options.id ?? this.config.settings.identify?.(this.job).id ?? this.job.id;
  }

  get caller(): Caller {
    return this.#options;
  }

  describe(): StoredWork {
    const { name, settings } = this.config;
    const [{ attempt }, { context }] = [this.job, this.#options];
    if (settings.identify !== undefined) return { ...settings.identify(this.job), attempt, context };
    return { kind: 'queue', name, id: this.id, attempt, context };
  }

  /** The key that the application has set. */
  get key(): string | undefined {
    return visibleKeyOf(this.job);
  }

  get name(): string {
    return this.config.name;
  }

  get asyncContext(): OwnContext {
    return this.config.asyncContext;
  }

  get isAtLeastOnce(): boolean {
    return !this.mayBeCompleted;
  }

  get claim(): QueueClaim {
    const { job, claimId, progress, pin } = this;
    return { id: job.id, claimId, progress, options: this.#history?.unsaved, isPinned: pin === 'pinned' || undefined };
  }

  /**
   * The claim for the write that ends it. That repeats the last progress and history, because a renewal skips a job
   * whose row is locked, and a failover can lose it.
   */
  get lastClaim(): QueueClaim {
    const { claim } = this;
    if (this.#renewed === undefined) return claim;
    const { progress = this.#renewed.progress, options = this.#renewed.options } = claim;
    return { ...claim, progress, options };
  }

  /** Whether the attempt has unsaved progress or history that renewing its claim would store. */
  get hasReport(): boolean {
    return this.pin === 'none' && (this.progress ?? this.#history?.unsaved) !== undefined;
  }

  /**
   * Marks the progress and history that were sent with a renewal as stored. Does nothing if the claim is pinned,
   * because the store does not save them for a pinned claim.
   */
  confirm({ progress, options, isPinned }: QueueClaim): void {
    if (isPinned) return;
    this.#renewed = { progress: progress ?? this.#renewed?.progress, options: options ?? this.#renewed?.options };
    if (this.progress === progress) this.progress = undefined;
    this.#history?.confirm(options);
  }

  settlement(outcome: QueueOutcome): QueueSettlement {
    const { id, claimId, progress, options, isPinned } = this.lastClaim;
    if (outcome.kind === 'complete') {
      const { keepMs, onCompleted } = this.config.settings;
      // With `keepMs: 0` the store may delete the job immediately. An `onCompleted` hook rules that out: if the store's
      // response is lost, the worker must read the job to decide whether to call the hook.
      const isDiscarded = (keepMs === 0 && onCompleted === undefined) || undefined;
      const completion = {
        id,
        claimId,
        progress,
        options,
        isPinned,
        kind: outcome.kind,
        result: undefined,
        isDiscarded,
      };
      return outcome === COMPLETION ? completion : Object.assign(completion, outcome);
    }
    const settlement: QueueSettlement = { id, claimId, progress, options, isPinned, ...outcome };
    if (settlement.kind === 'fail' && this.config.settings.holdsKeys) return { ...settlement, keepsSlot: true };
    const { dedupeKey } = this.#options;
    const hasNeverStarted = !this.#hasStarted && this.job.attempt === 1 && this.#options.errors === undefined;
    return settlement.kind === 'release' && dedupeKey !== undefined && hasNeverStarted
      ? { ...settlement, dedupeKey }
      : settlement;
  }

  get attemptsMax(): number {
    return this.#options.attemptsMax ?? this.config.settings.attemptsMax;
  }

  get runMaxMs(): number {
    return this.#options.runMaxMs ?? this.config.settings.runMaxMs;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#interruption !== undefined) this.#controller.abort(this.#interruption.reason);
    return this.#controller.signal;
  }

  /** Aborts the handler's signal. The signal keeps the reason of the first interruption. */
  interrupt(kind: Interruption, reason: unknown): void {
    this.#interruption ??= { kind, reason };
    this.#controller?.abort(this.#interruption.reason);
    this.onInterrupt?.(kind, reason);
  }

  get interruption(): Interruption | undefined {
    return this.#interruption?.kind;
  }

  /** Adds the time from when the job was due until its start to the statistics. */
  recordWait(): void {
    this.shared.stats?.started(this);
  }

  /**
   * Runs an internal handler. Unlike `run`, it applies no retry policy, because the handler returns the outcome itself.
   */
  runToOutcome(handler: OutcomeHandler): Promise<QueueOutcome | undefined> {
    const { context, name } = this.config;
    const { key, attempt } = this.job;
    return context.handlers.run(this, () => {
      if (this.#interruption !== undefined) return RELEASE;
      if (!RUN.isObserved) return handler(this);
      const [id, traceContext] = [this.id, this.#options.trace];
      return RUN.trace({ engine: context.backend.name, name, id, key, attempt, traceContext }, () => handler(this));
    }) as Promise<QueueOutcome | undefined>;
  }

  /** Runs the application's handler, and calls `onEnd` afterwards. It never throws, or calls `onEnd` synchronously. */
  run(handler: QueueHandler<unknown, unknown, Tx>, onEnd: OnEnd<Tx>): void {
    const { rateLimits, pins } = this.shared;
    this.#handler = handler;
    this.#onEnd = onEnd;
    if (pins === 'handlers' || rateLimits.appliesTo(this.key)) return void this.#runAfterRequests();
    this.recordWait();
    this.config.context.handlers.start(this);
  }

  /** Counts the job against its rate limits and pins its claim, before the handler starts. */
  async #runAfterRequests(): Promise<void> {
    const { rateLimits, pins } = this.shared;
    if (rateLimits.appliesTo(this.key)) {
      const delayMs = await rateLimits.refusal(this.key);
      if (delayMs !== undefined) return this.#end({ kind: 'release', delayMs });
    }
    this.recordWait();
    try {
      if (pins === 'handlers') await pinClaim(this);
    } catch (error) {
      return this.onError(error);
    }
    this.config.context.handlers.start(this);
  }

  perform(invoke: Invoke): unknown {
    const { context, schema } = this.config;
    if (context.handlers.isWrapped || RUN.isObserved || schema !== undefined) return this.#callWrapped(invoke);
    return this.#callWith(context.values.decode(this.job.data));
  }

  onResult(returned: unknown): void {
    const { context, resultSchema } = this.config;
    let outcome: QueueOutcome | Promise<QueueOutcome>;
    try {
      const result = awaitOutcome(context.env, 'the handler', returned);
      const needsChecks = result instanceof Promise || this.mayBeCompleted || resultSchema !== undefined;
      outcome = needsChecks ? this.#checkedOutcome(result) : (this.#postponement ?? this.#completion(result));
    } catch (error) {
      return this.onError(error);
    }
    if (outcome instanceof Promise) void outcome.then(this.#end.bind(this), this.onError.bind(this));
    else this.#end(outcome);
  }

  onError(error: unknown): void {
    if (this.#postponement !== undefined) this.#end(this.#postponement);
    else if (this.#interruption === undefined) this.#end(failureOf(this, error));
    else this.#end(this.#wasAskedToStop ? RELEASE : undefined);
  }

  #end(outcome: QueueOutcome | undefined): void {
    this.#onEnd!(this, outcome);
  }

  async #checkedOutcome(pending: unknown): Promise<QueueOutcome> {
    const { resultSchema } = this.config;
    const result = await pending;
    if (this.mayBeCompleted && !this.#isCommitted && this.#postponement === undefined) await checkCommitted(this);
    if (this.#postponement !== undefined) return this.#postponement;
    const needsValidation = resultSchema !== undefined && !this.mayBeCompleted;
    return this.#completion(needsValidation ? await validated(resultSchema, result, 'the result') : result);
  }

  #completion(result: unknown): QueueOutcome | Promise<QueueOutcome> {
    return result === undefined ? COMPLETION : completionWith(this, result);
  }

  /** Whether a shutdown or a cancellation interrupted the attempt, as opposed to a timeout or a lost claim. */
  get #wasAskedToStop(): boolean {
    return this.#interruption?.kind === 'shutdown' || this.#interruption?.kind === 'cancelled';
  }

  /** Calls the handler inside the option `around` and the trace's span, so that both see how it has really ended. */
  #callWrapped(invoke: Invoke): unknown {
    const { context, name, schema, isOwnHandler } = this.config;
    const isInBatch = this.config.handler.kind === 'batch';
    const callOnce = async (): Promise<unknown> => {
      const decoded = context.values.decode(this.job.data);
      // The `around` hook of a batch needs the stored context of every job. Decoding it here first makes an invalid
      // context fail only its own job, and not the whole batch.
      if (isInBatch && context.hooks.hasAround) context.values.decode(this.#options.context);
      const payload = schema === undefined ? decoded : await validated(schema, decoded, 'the payload');
      return awaitOutcome(context.env, 'the handler', await this.#callWith(payload));
    };
    const describe = isOwnHandler === true ? undefined : () => this.describe();
    // `invoke` runs the application's handler inside the `around` hook. For a job in a batch, the handler is only
    // `Batch.join`, so `invoke` is skipped here. `Batch` applies the hook once, when it calls the application's
    // handler.
    const run = isInBatch ? callOnce : () => invoke(describe, callOnce);
    if (!RUN.isObserved) return run();
    const { id, key } = this;
    const [{ attempt }, traceContext] = [this.job, this.#options.trace];
    const call: OperationCall<'queue.run'> = { engine: context.backend.name, name, id, key, attempt, traceContext };
    return RUN.trace(call, () =>
      run().catch((error: unknown) => {
        if (this.#wasAskedToStop || this.#postponement !== undefined) call.isInterrupted = true;
        throw error;
      }),
    );
  }

  #callWith(payload: unknown): unknown {
    if (this.#interruption !== undefined) throw this.#interruption.reason;
    this.#hasStarted = true;
    const handler = this.#handler!;
    return handler(jobViewOf(this, this.job.attempt, payload));
  }

  report(progress: unknown): void {
    this.progress = this.config.context.values.encode('progress', progress, PROGRESS_MAX_BYTES, true);
  }

  log(message: string): void {
    const text = typeof message === 'string' ? message : reasonOf(message);
    this.history.log(this.job.attempt, this.config.context.env.clock.wall(), text);
  }

  async transaction(work: (tx: Tx) => unknown): Promise<unknown> {
    const result = await runTransaction(this, work);
    this.#isCommitted = true;
    return result;
  }

  postpone(until: QueueDelay): never {
    if ((until?.delayMs ?? until?.runAt) === undefined) throw invalid('job.postpone() needs { delayMs } or { runAt }');
    const { delayMs, runAtMs = 0 } = dueOf(until);
    // Wait at least 1 ms. A job that is released without a delay returns to the front of the queue, where it could keep
    // all other jobs from running.
    const waitMs = clampDuration(Math.max(1, delayMs, runAtMs - this.config.context.serverClock.now()));
    this.#postponement = { kind: 'release', delayMs: waitMs, yieldsSlot: true };
    throw new EngineError('refused', `job ${this.id} of queue ${this.name} was postponed`, { reason: 'job-postponed' });
  }

  /**
   * Pins the claim if necessary, before an {@link OutcomeHandler} begins a transaction.
   *
   * @param hasConflicted Whether an earlier transaction failed because the job had changed concurrently.
   */
  prepareTransaction(hasConflicted: boolean): Promise<void> {
    if (hasConflicted && this.shared.pins === 'if-needed') this.shared.pins = 'transactions';
    return pinClaim(this);
  }

  /**
   * Encodes the handler's result. If the result cannot be stored, this returns the encoded reason instead of throwing.
   * Failing the attempt would make finished work run again.
   */
  resultText(result: unknown): string | undefined {
    return this.config.context.values.encodeResult('the result', result, VALUE_MAX_BYTES);
  }

  completeWithin(tx: Tx, result: unknown): Promise<void> {
    return completeWithin(this, tx, result);
  }

  completeSynchronously(tx: Tx, result: unknown): void {
    completeSynchronously(this, tx, result);
  }
}
