/** One claimed job in a worker: runs the handler, and decides how the claim ends. */

import { Instant, type OwnContext, reasonOf } from '@quorate/patterns/base';
import type { ClaimedQueueJob, QueueClaim, QueueOutcome, QueueStore } from '../../ports/queue-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, truncate } from '../../runtime/errors/engine-error.ts';
import { decideRetry } from '../../runtime/errors/retry-decision.ts';
import { fingerprintOf } from '../../runtime/fingerprint.ts';
import type { HandlerRun, Invoke } from '../../runtime/handlers/handlers.ts';
import type { SuspectTurn } from '../../runtime/handlers/suspects.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { acquireTransactionSlot } from '../../runtime/limiter/transaction-slots.ts';
import { Operation, type OperationCall } from '../../runtime/tracing/operation.ts';
import { checkFrom, checkFunction, clampDuration } from '../../runtime/validation/arguments.ts';
import { isFailedResponse } from '../../runtime/validation/results.ts';
import { callSynchronously, syncStoresOf } from '../transactions/sync-stores.ts';
import { COMPLETE_WITHIN, type QueueBatchHandler, type QueueHandler, type QueueJob } from './job.ts';
import { boundedJson, type StoredOptions, VALUE_MAX_BYTES } from './new-jobs.ts';
import type { WorkSettings } from './options.ts';
import { type QueueSchema, validated } from './schema.ts';
import { noTransactions } from './store.ts';

const RUN = new Operation('queue.run');

/** A job is dead-lettered after this many crashes. From the third on, no other suspect was running in its worker. */
const CRASHES_MAX = 5;
const PROGRESS_MAX_BYTES = 16_384;
const ERROR_MAX_LENGTH = 2000;
/** How long a job is put off if its rate limit cannot be checked. */
const UNCHECKED_DELAY_MS = 1000;

export const RELEASE: QueueOutcome = { kind: 'release', delayMs: 0 };

/** A handler of Quorate's own, such as that of a workflow, which decides how the claim ends. It never rejects. */
export type OutcomeHandler = (job: HeldJob) => Promise<QueueOutcome | undefined>;

export type HeldJob = Pick<Attempt<never>, 'job' | 'claimId' | 'renewedAt' | 'interruption' | 'onInterrupt'>;

/** What a worker and its attempts share. */
export interface WorkerConfig<Tx> {
  readonly context: Context<Tx>;
  readonly name: string;
  readonly store: QueueStore<Tx>;
  readonly schema: QueueSchema | undefined;
  readonly handler:
    | { readonly kind: 'single'; readonly run: QueueHandler<unknown, unknown, Tx> }
    | { readonly kind: 'batch'; readonly run: QueueBatchHandler<unknown, unknown, Tx> }
    | { readonly kind: 'outcome'; readonly run: OutcomeHandler };
  readonly settings: WorkSettings;
  /** The async context of the call that started the worker. */
  readonly asyncContext: OwnContext;
}

/** A handler that returns the result of `fetch` has not succeeded if the status is an error. */
export function checkResponse(result: unknown): unknown {
  if (isFailedResponse(result)) throw new Error(`the handler returned a Response with status ${result.status}`);
  return result;
}

/** Why a handler was asked to stop. */
export type Interruption = 'shutdown' | 'cancelled' | 'lost' | 'timeout';

export class Attempt<Tx> implements HandlerRun {
  readonly feature = 'queue';
  readonly job: ClaimedQueueJob;
  readonly claimId: string;
  /** When the request that last granted or extended the claim was sent. The claim lasts `ttlMs` from then at least. */
  renewedAt: Instant;
  /** When the job was received, and once it has started, when that was. */
  since: Instant;
  /** Progress that the store has not confirmed yet. */
  progress: string | undefined;
  /** Set once a transaction may have completed the job. The end of the claim is then expected. */
  mayBeCompleted = false;
  /** Set once the store has reported that the claim has ended. */
  isLost = false;
  /** Held from the claim of a suspect until its attempt has ended. */
  suspectTurn: SuspectTurn | undefined;
  /** For an {@link OutcomeHandler}, which must also hear of a lost claim after a shutdown. */
  onInterrupt: ((kind: Interruption, reason: unknown) => void) | undefined;
  readonly #config: WorkerConfig<Tx>;
  readonly #options: StoredOptions;
  #interruption: { readonly kind: Interruption; readonly reason: unknown } | undefined;
  /** Created on demand, because it costs more than a trivial job. */
  #controller: AbortController | undefined;

  constructor(config: WorkerConfig<Tx>, job: ClaimedQueueJob, claimId: string, claimedAt: Instant) {
    this.#config = config;
    this.job = job;
    this.claimId = claimId;
    this.renewedAt = claimedAt;
    this.since = config.context.env.clock.monotonic();
    this.#options = (job.options === undefined ? undefined : JSON.parse(job.options)) ?? {};
  }

  get name(): string {
    return this.#config.name;
  }

  get asyncContext(): OwnContext {
    return this.#config.asyncContext;
  }

  get isAtLeastOnce(): boolean {
    return !this.mayBeCompleted;
  }

  get claim(): QueueClaim {
    return { id: this.job.id, claimId: this.claimId, progress: this.progress };
  }

  get runMaxMs(): number {
    return this.#options.runMaxMs ?? this.#config.settings.runMaxMs;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#interruption !== undefined) this.#controller.abort(this.#interruption.reason);
    return this.#controller.signal;
  }

  /** Aborts the handler's signal. Only the first call counts. */
  interrupt(kind: Interruption, reason: unknown): void {
    this.#interruption ??= { kind, reason };
    this.#controller?.abort(this.#interruption.reason);
    this.onInterrupt?.(kind, reason);
  }

  get interruption(): Interruption | undefined {
    return this.#interruption?.kind;
  }

  /** Like `run`, but without retries. */
  async runToOutcome(handler: OutcomeHandler): Promise<QueueOutcome | undefined> {
    const { context, name } = this.#config;
    const { id, key, attempt, crashes } = this.job;
    if (crashes >= CRASHES_MAX) return this.#deadLetter(`its worker crashed or stalled ${crashes} times`);
    if (this.suspectTurn !== undefined) await this.suspectTurn.ready;
    return context.handlers.run(this, () => {
      if (this.#interruption !== undefined) return RELEASE;
      if (!RUN.isObserved) return handler(this);
      const traceContext = this.#options.trace;
      return RUN.trace({ engine: context.backend.name, name, id, key, attempt, traceContext }, () => handler(this));
    });
  }

  /** Never rejects. Resolves with undefined if the claim should be left to expire, which counts as a crash. */
  async run(handler: QueueHandler<unknown, unknown, Tx>): Promise<QueueOutcome | undefined> {
    const { context, settings } = this.#config;
    const { crashes, key } = this.job;
    if (crashes >= CRASHES_MAX) return this.#deadLetter(`its worker crashed or stalled ${crashes} times`);
    if (settings.keyRateLimit !== undefined && key !== undefined) {
      const delayMs = await this.#rateLimitDelayMs(key);
      if (delayMs > 0) return { kind: 'release', delayMs };
    }
    if (this.suspectTurn !== undefined) await this.suspectTurn.ready;
    try {
      const result = await context.handlers.run(this, (invoke) => this.#callHandler(handler, invoke));
      return { kind: 'complete', result: this.#resultText(result) };
    } catch (error) {
      if (this.#interruption === undefined) return this.failure(error);
      return this.#wasAskedToStop ? RELEASE : undefined;
    }
  }

  /** Whether the attempt was interrupted through no fault of its own or of the worker. */
  get #wasAskedToStop(): boolean {
    return this.#interruption?.kind === 'shutdown' || this.#interruption?.kind === 'cancelled';
  }

  /** Decides between a retry and a dead letter. */
  failure(error: unknown): QueueOutcome {
    const { context, name, settings } = this.#config;
    const failures = this.job.attempt - this.job.crashes;
    const text = truncate(reasonOf(error), ERROR_MAX_LENGTH);
    const decision = decideRetry(error, {
      hasAttemptsLeft: failures < (this.#options.attemptsMax ?? settings.attemptsMax),
      delayMs: () => this.#retryDelayMs(failures, error),
    });
    if (decision.kind === 'give-up') return this.#deadLetter(text, error);
    const message = `job ${this.job.id} of queue ${name} failed and will be retried: ${text}`;
    context.warnings.once('QUORATE_QUEUE', message, { key: `retry ${name} ${text}`, error });
    return { kind: 'retry', error: text, delayMs: decision.delayMs };
  }

  #deadLetter(error: string, thrown?: unknown): QueueOutcome {
    const { context, name } = this.#config;
    context.warnings.emit(
      'QUORATE_QUEUE',
      `job ${this.job.id} of queue ${name} is being dead-lettered: ${error}`,
      thrown,
    );
    return { kind: 'fail', error };
  }

  #retryDelayMs(failures: number, error: unknown): number {
    const { context, name, settings } = this.#config;
    try {
      return clampDuration(checkFrom('its result', settings.retryDelayMs(failures, error), 0));
    } catch (problem) {
      const message = `retryDelayMs of queue ${name} failed, so the default delay is used: ${reasonOf(problem)}`;
      context.warnings.once('QUORATE_QUEUE', message, { key: `delay ${name}`, error: problem });
      return settings.defaultDelayMs(failures);
    }
  }

  /** A refused job keeps its key's slot while it is put off, so the backlog of the key is not claimed in vain. */
  async #rateLimitDelayMs(key: string): Promise<number> {
    const { context, name, settings } = this.#config;
    const consume = (): Promise<{ readonly waitMs: number }> =>
      context.backend.meters!.consumeWithin!(`queue/${fingerprintOf([name, key])}`, 1, settings.keyRateLimit!);
    try {
      return (await withTimeout(context.env, REQUEST_TIMEOUT_MS, `rate limit of queue ${name}`, consume)).waitMs;
    } catch (error) {
      const message = `queue ${name} cannot check its keyRateLimit, so jobs with a key are put off: ${reasonOf(error)}`;
      context.warnings.once('QUORATE_QUEUE', message, { key: `rate limit ${name}` });
      return UNCHECKED_DELAY_MS;
    }
  }

  #callHandler(handler: QueueHandler<unknown, unknown, Tx>, invoke: Invoke): Promise<unknown> {
    const { context, name, schema } = this.#config;
    const { id, key, attempt, data } = this.job;
    const callOnce = async (): Promise<unknown> => {
      const payload = schema === undefined ? JSON.parse(data) : await validated(schema, data, 'the payload');
      if (this.#interruption !== undefined) throw this.#interruption.reason;
      return checkResponse(await handler(this.#view(payload)));
    };
    // In a batch, `handler` only joins the one call of the application's function.
    const run = this.#config.handler.kind === 'batch' ? callOnce : () => invoke(callOnce);
    if (!RUN.isObserved) return run();
    const traceContext = this.#options.trace;
    const call: OperationCall<'queue.run'> = { engine: context.backend.name, name, id, key, attempt, traceContext };
    return RUN.trace(call, () =>
      run().catch((error: unknown) => {
        if (this.#wasAskedToStop) call.isInterrupted = true;
        throw error;
      }),
    );
  }

  /** Its functions are bound, so that a handler can destructure it. */
  #view(data: unknown): QueueJob<unknown, unknown, Tx> {
    const { id, key, attempt } = this.job;
    const signal = (): AbortSignal => this.signal;
    return {
      id,
      key,
      attempt,
      data,
      get signal() {
        return signal();
      },
      progress: (value) => {
        this.progress = boundedJson('progress', value, PROGRESS_MAX_BYTES);
      },
      transaction: (work) => this.#transaction(work),
      complete: (tx, result) => this.#completeWithin(tx, result),
      [COMPLETE_WITHIN]: (tx, result) => this.#completeSynchronously(tx, result),
    };
  }

  /** The work has been done, so a result that cannot be stored must not make it run again. */
  #resultText(result: unknown): string | undefined {
    try {
      return result === undefined ? undefined : boundedJson('the result', result, VALUE_MAX_BYTES);
    } catch (error) {
      const { context, name } = this.#config;
      const message = `a job of queue ${name} was completed without its result: ${reasonOf(error)}`;
      context.warnings.once('QUORATE_JSON', message, { key: `queue result ${name}` });
      return undefined;
    }
  }

  async #transaction(work: (tx: Tx) => unknown): Promise<unknown> {
    checkFunction('work', work);
    const { context, store } = this.#config;
    const { transactions, syncTransactions, meters } = context.backend;
    if (syncTransactions !== undefined)
      return syncTransactions.run((tx) => {
        const result = callSynchronously('the callback of job.transaction()', work, tx);
        this.#completeSynchronously(tx, result);
        return result;
      }, this.signal);
    if (transactions === undefined || store.completeWithin === undefined) throw noTransactions(context);
    const slot = await acquireTransactionSlot(context.env, meters?.pool, Instant.add(this.since, this.runMaxMs));
    if (slot === undefined)
      throw new EngineError('timed-out', 'no connection became free for the transaction', { outcome: 'not-applied' });
    try {
      this.signal.throwIfAborted();
      return await transactions.run(async (tx) => {
        const result = await slot.run(() => work(tx));
        await this.#completeWithin(tx, result, this.#config.settings.ttlMs);
        return result;
      });
    } finally {
      slot[Symbol.dispose]();
    }
  }

  async #completeWithin(tx: Tx, result: unknown, idleMaxMs?: number): Promise<void> {
    const { context, name, store } = this.#config;
    if (store.completeWithin === undefined) throw noTransactions(context);
    this.mayBeCompleted = true;
    if (await store.completeWithin(tx, name, this.claim, this.#resultText(result), idleMaxMs)) return;
    throw this.#claimLost();
  }

  #completeSynchronously(tx: Tx, result: unknown): void {
    const { context, name } = this.#config;
    this.mayBeCompleted = true;
    if (!syncStoresOf(context, tx).queues.complete(name, this.claim, this.#resultText(result))) throw this.#claimLost();
  }

  #claimLost(): EngineError {
    const message = `job ${this.job.id} of queue ${this.#config.name} is no longer claimed by this attempt: roll back this transaction`;
    return new EngineError('lease-lost', message);
  }
}
