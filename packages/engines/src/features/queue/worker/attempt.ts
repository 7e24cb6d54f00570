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
import { EngineError, invalid, truncate } from '../../../runtime/errors/engine-error.ts';
import { errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { decideRetry } from '../../../runtime/errors/retry-decision.ts';
import type { Caller } from '../../../runtime/handlers/caller.ts';
import type { HandlerRun, Invoke } from '../../../runtime/handlers/handlers.ts';
import { guardedDelay } from '../../../runtime/handlers/listeners.ts';
import { awaitOutcome } from '../../../runtime/handlers/outcome.ts';
import type { StoredWork } from '../../../runtime/handlers/work-hooks.ts';
import { Operation, type OperationCall } from '../../../runtime/tracing/operation.ts';
import { clampDuration } from '../../../runtime/validation/arguments.ts';
import { awaitCodec } from '../../../runtime/values/await-codec.ts';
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
import { WorkerName } from './worker-name.ts';

const RUN = new Operation('queue.run');

const PROGRESS_MAX_BYTES = 16_384;
const ERROR_MAX_LENGTH = 2000;

export const RELEASE: QueueOutcome = { kind: 'release', delayMs: 0 };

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

export class Attempt<Tx> implements HandlerRun, JobOwner<Tx> {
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
  readonly history: JobHistory;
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
  /** The latest progress and history that renewals have carried. */
  #renewed: Pick<QueueClaim, 'progress' | 'options'> | undefined;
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
    this.#options = historyIn(config.context.values, job.options);
    const { context, handler, settings } = config;
    const isUsers = handler.kind !== 'outcome' && settings.isInternal !== true;
    this.history = new JobHistory(context.values, this.#options, isUsers ? context.state(WorkerName).text : undefined);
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
    const { job, claimId, progress, history, pin } = this;
    return { id: job.id, claimId, progress, options: history.unsaved, isPinned: pin === 'pinned' || undefined };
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
    return this.pin === 'none' && (this.progress ?? this.history.unsaved) !== undefined;
  }

  /**
   * Marks the progress and history that were sent with a renewal as stored. Does nothing if the claim is pinned,
   * because the store does not save them for a pinned claim.
   */
  confirm({ progress, options, isPinned }: QueueClaim): void {
    if (isPinned) return;
    this.#renewed = { progress: progress ?? this.#renewed?.progress, options: options ?? this.#renewed?.options };
    if (this.progress === progress) this.progress = undefined;
    this.history.confirm(options);
  }

  settlement(outcome: QueueOutcome): QueueSettlement {
    const settlement: QueueSettlement = Object.assign(this.lastClaim, outcome);
    if (settlement.kind === 'complete') {
      const { keepMs, onCompleted } = this.config.settings;
      // With `keepMs: 0` the store may delete the job immediately. An `onCompleted` hook rules that out: if the store's
      // response is lost, the worker must read the job to decide whether to call the hook.
      return keepMs === 0 && onCompleted === undefined ? Object.assign(settlement, { isDiscarded: true }) : settlement;
    }
    if (settlement.kind === 'fail' && this.config.settings.holdsKeys) return { ...settlement, keepsSlot: true };
    const { dedupeKey } = this.#options;
    const hasNeverStarted = !this.#hasStarted && this.job.attempt === 1 && this.#options.errors === undefined;
    return settlement.kind === 'release' && dedupeKey !== undefined && hasNeverStarted
      ? { ...settlement, dedupeKey }
      : settlement;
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
  async runToOutcome(handler: OutcomeHandler): Promise<QueueOutcome | undefined> {
    const { context, name } = this.config;
    const { key, attempt } = this.job;
    return context.handlers.run(this, () => {
      if (this.#interruption !== undefined) return RELEASE;
      if (!RUN.isObserved) return handler(this);
      const [id, traceContext] = [this.id, this.#options.trace];
      return RUN.trace({ engine: context.backend.name, name, id, key, attempt, traceContext }, () => handler(this));
    });
  }

  /**
   * Runs the application's handler, and returns the outcome to store. Resolves with undefined if the claim should be
   * left to expire, which counts as a crash. Never rejects.
   */
  async run(handler: QueueHandler<unknown, unknown, Tx>): Promise<QueueOutcome | undefined> {
    const { context, resultSchema } = this.config;
    const { rateLimits, pins } = this.shared;
    if (rateLimits.appliesTo(this.key)) {
      const delayMs = await rateLimits.refusal(this.key);
      if (delayMs !== undefined) return { kind: 'release', delayMs };
    }
    this.recordWait();
    try {
      if (pins === 'handlers') await pinClaim(this);
      const result = await context.handlers.run(this, (invoke) => this.#callHandler(handler, invoke));
      if (this.mayBeCompleted && !this.#isCommitted && this.#postponement === undefined) await checkCommitted(this);
      if (this.#postponement !== undefined) return this.#postponement;
      const output =
        resultSchema && !this.mayBeCompleted ? await validated(resultSchema, result, 'the result') : result;
      const text = awaitCodec(context, () => this.resultText(output));
      if (!(text instanceof Promise)) return { kind: 'complete', result: text };
      return { kind: 'complete', result: await text.catch((error) => context.values.encodeRefusal(error)) };
    } catch (error) {
      if (this.#postponement !== undefined) return this.#postponement;
      if (this.#interruption === undefined) return this.failure(error);
      return this.#wasAskedToStop ? RELEASE : undefined;
    }
  }

  /** Whether a shutdown or a cancellation interrupted the attempt, as opposed to a timeout or a lost claim. */
  get #wasAskedToStop(): boolean {
    return this.#interruption?.kind === 'shutdown' || this.#interruption?.kind === 'cancelled';
  }

  /** Decides between a retry and a dead letter. */
  failure(error: unknown): QueueOutcome {
    const { context, name, settings } = this.config;
    this.#record(error);
    const failures = this.job.attempt - this.job.crashes;
    const text = truncate(reasonOf(error), ERROR_MAX_LENGTH);
    const decision = decideRetry(error, {
      hasAttemptsLeft: failures < (this.#options.attemptsMax ?? settings.attemptsMax),
      delayMs: () => this.#retryDelayMs(failures, error),
    });
    if (decision.kind === 'give-up') return this.#deadLetter(text, error);
    const message = `job ${this.id} of queue ${name} failed and will be retried: ${text}`;
    context.warnings.once('QUORATE_QUEUE', message, {
      key: `retry ${name} ${text}`,
      error,
      work: context.hooks.fieldsOf(this.describe()),
    });
    return { kind: 'retry', error: context.values.encodeText(text), delayMs: decision.delayMs };
  }

  /** Returns the outcome that dead-letters a job which has been found to crash its workers. */
  crashFailure(): QueueOutcome {
    const text = `its worker crashed or stalled ${this.job.crashes} times`;
    if (this.config.handler.kind !== 'outcome')
      this.#record(new EngineError('refused', text, { reason: 'job-failed' }));
    this.history.isolation = undefined;
    return this.#deadLetter(text);
  }

  #record(error: unknown): void {
    this.error = error;
    this.history.fail(this.job.attempt, this.config.context.env.clock.wall(), errorDetailsOf(error));
  }

  #deadLetter(error: string, thrown?: unknown): QueueOutcome {
    const { context, name } = this.config;
    const work = this.describe();
    const message = `job ${this.id} of queue ${name} is being dead-lettered: ${error}`;
    context.warnings.emit(
      'QUORATE_QUEUE',
      message,
      thrown,
      context.hooks.fieldsOf(work, work.kind === 'queue' ? 'dead' : 'stuck'),
    );
    return { kind: 'fail', error: context.values.encodeText(error) };
  }

  #retryDelayMs(failures: number, error: unknown): number {
    const { context, name, settings } = this.config;
    const { retryDelayMs, defaultDelayMs } = settings;
    return guardedDelay(
      context.warnings,
      'QUORATE_QUEUE',
      `queue ${name}`,
      retryDelayMs,
      defaultDelayMs,
    )(failures, error);
  }

  #callHandler(handler: QueueHandler<unknown, unknown, Tx>, invoke: Invoke): Promise<unknown> {
    const { context, name, schema, isOwnHandler } = this.config;
    const { attempt, data } = this.job;
    const { id, key } = this;
    const isInBatch = this.config.handler.kind === 'batch';
    const callOnce = async (): Promise<unknown> => {
      const decoded = context.values.decode(data);
      // The `around` hook of a batch needs the stored context of every job. Decoding it here first makes an invalid
      // context fail only its own job, and not the whole batch.
      if (isInBatch && context.hooks.hasAround) context.values.decode(this.#options.context);
      const payload = schema === undefined ? decoded : await validated(schema, decoded, 'the payload');
      if (this.#interruption !== undefined) throw this.#interruption.reason;
      this.#hasStarted = true;
      return awaitOutcome(this.config.context.env, 'the handler', await handler(jobViewOf(this, attempt, payload)));
    };
    const describe = isOwnHandler === true ? undefined : () => this.describe();
    // `invoke` runs the application's handler inside the `around` hook. For a job in a batch, `handler` is only
    // `Batch.join`, so `invoke` is skipped here. `Batch` applies the hook once, when it calls the application's
    // handler.
    const run = isInBatch ? callOnce : () => invoke(describe, callOnce);
    if (!RUN.isObserved) return run();
    const traceContext = this.#options.trace;
    const call: OperationCall<'queue.run'> = { engine: context.backend.name, name, id, key, attempt, traceContext };
    return RUN.trace(call, () =>
      run().catch((error: unknown) => {
        if (this.#wasAskedToStop || this.#postponement !== undefined) call.isInterrupted = true;
        throw error;
      }),
    );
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
