/** Runs the attempts of a run's steps, transactions and compensations, and records how each has ended. */
import { after } from '@quorate/env/async';
import { fieldOf, Instant, reasonOf } from '@quorate/patterns/base';
import { describeWorkflowCall, type WorkflowCallEvent, type WorkflowCallId } from '@quorate/patterns/transactions';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { isQuorateError } from '../../../runtime/errors/classify.ts';
import { EngineError, isEngineError } from '../../../runtime/errors/engine-error.ts';
import { type ErrorDetails, errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { decideRetry } from '../../../runtime/errors/retry-decision.ts';
import type { HandlerRun, Invoke } from '../../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../../runtime/handlers/outcome.ts';
import { acquireTransactionSlot } from '../../../runtime/limiter/transaction-slots.ts';
import { Operation, type OperationCall } from '../../../runtime/tracing/operation.ts';
import { checkFrom, clampDuration } from '../../../runtime/validation/arguments.ts';
import { callSynchronously } from '../../transactions/sync-stores.ts';
import { type Entry, keyOf, storable } from '../storage/format.ts';
import type { Task } from './function-host.ts';
import { type ClaimedRun, claimLost, type Journal, type Reservation } from './journal.ts';

const STEP = new Operation('workflow.step');

const ATTEMPTS_MAX = 3;
/** With their delays, these span about an hour. */
const COMPENSATION_ATTEMPTS_MAX = 20;
const RUN_MAX_MS = 900_000;
const CONFLICTS_MAX = 10;

export interface StepRequest {
  readonly call: WorkflowCallId;
  readonly attempt: number;
  /** For a compensation, the result of the call that it undoes. */
  readonly result?: unknown;
  readonly isAnnounced?: true;
}

/**
 * - `timeout`: the attempt has failed, whatever its callback does later.
 * - `cancelled`: a failure is final.
 * - `stopped`: a failure does not count, because the step runs again elsewhere.
 */
type Interruption = 'timeout' | 'cancelled' | 'stopped';

export class StepAttempt implements HandlerRun {
  readonly feature = 'workflow';
  readonly asyncContext = 'current';
  readonly #run: ClaimedRun;
  readonly #journal: Journal;
  readonly #task: Task;
  readonly #request: StepRequest;
  readonly #startedAt: Instant;
  #interruption: { readonly kind: Interruption; readonly reason: unknown } | undefined;
  /** Created on demand, because it costs more than a trivial step. */
  #controller: AbortController | undefined;
  /** Held from just before a transaction writes its entry until its outcome is known. */
  #reservation: Reservation | undefined;
  #hasEnded = false;
  #isAnnounced = false;

  constructor(run: ClaimedRun, journal: Journal, task: Task, request: StepRequest) {
    this.#run = run;
    this.#journal = journal;
    this.#task = task;
    this.#request = request;
    this.#startedAt = run.definition.context.env.clock.monotonic();
  }

  get name(): string {
    return this.#run.definition.name;
  }

  get isAtLeastOnce(): boolean {
    return this.#task.type !== 'transaction';
  }

  /** Aborts the attempt's signal. Only the first call counts. */
  interrupt(kind: Interruption, reason: unknown): void {
    this.#interruption ??= { kind, reason };
    this.#controller?.abort(this.#interruption.reason);
  }

  /**
   * Makes an attempt visible in the timeline once it has run for `afterMs`. A repeat after a crash writes nothing,
   * because any write makes the store forget the run's crashes.
   */
  announce(afterMs: number): Promise<void> | undefined {
    const tookMs = this.#run.definition.context.env.clock.monotonic() - this.#startedAt;
    if (tookMs < afterMs || this.#hasEnded || this.#isAnnounced || this.#request.isAnnounced) return undefined;
    this.#isAnnounced = true;
    return this.#journal.append(this.#entry({ kind: 'running' }));
  }

  /** Resolves when the outcome is durable, or needs no entry. Rejects only if the journal cannot be written. */
  async run(): Promise<void> {
    try {
      const ending = await this.#timed().then(
        (value) => ({ value }),
        (error: unknown) => ({ error }),
      );
      this.#hasEnded = true;
      const reservation = this.#reservation;
      if ('value' in ending)
        await (reservation ? reservation.confirm() : this.#journal.append(this.#done(ending.value)));
      else if (this.#interruption?.kind === 'stopped' && reservation?.isUsed !== true) return;
      else if (reservation !== undefined) await reservation.resolve(this.#failure(ending.error));
      else await this.#journal.append(this.#failure(ending.error));
    } finally {
      this.#reservation?.end();
    }
  }

  get #isCompensation(): boolean {
    return this.#request.call.type === 'compensation';
  }

  get #runMaxMs(): number {
    return clampDuration(this.#task.attempts?.runMaxMs ?? this.#run.definition.attempts.runMaxMs ?? RUN_MAX_MS);
  }

  get #description(): string {
    return `${describeWorkflowCall(this.#request.call)} of workflow ${this.name}`;
  }

  get #signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#interruption !== undefined) this.#controller.abort(this.#interruption.reason);
    return this.#controller.signal;
  }

  #timed(): Promise<unknown> {
    const { context } = this.#run.definition;
    const work = (): Promise<unknown> =>
      new Promise((resolve, reject) => {
        const timer = after(context.env, this.#runMaxMs, () => {
          const message = `${this.#description} ran for longer than its runMaxMs of ${this.#runMaxMs} ms`;
          const error = new EngineError('timed-out', message);
          this.interrupt('timeout', error);
          reject(error);
        });
        Promise.resolve(context.handlers.run(this, (invoke) => this.#perform(invoke)))
          .then(resolve, reject)
          .finally(() => timer[Symbol.dispose]());
      });
    if (!STEP.isObserved) return work();
    const { call, attempt } = this.#request;
    const traced: OperationCall<'workflow.step'> = {
      ...{ engine: context.backend.name, name: this.name, id: this.#run.id },
      ...{ step: call.name, type: call.type, attempt },
    };
    return STEP.trace(traced, () =>
      work().catch((error: unknown) => {
        if (this.#interruption !== undefined && this.#interruption.kind !== 'timeout') traced.isInterrupted = true;
        throw error;
      }),
    );
  }

  async #perform(invoke: Invoke): Promise<unknown> {
    // Another worker may already have recorded this step.
    this.#run.checkClaim();
    if (this.#interruption !== undefined) throw this.#interruption.reason;
    const callback = (this.#isCompensation ? this.#task.compensate : this.#task.work)!;
    if (this.#task.type === 'transaction') return invoke(() => this.#transact(callback));
    return this.#checked(
      await invoke(async () =>
        awaitOutcome(this.#run.definition.context.env, 'the step', await callback(this.#view())),
      ),
    );
  }

  #view(): object {
    const { call, attempt, result } = this.#request;
    const [key, signal] = [keyOf(this.name, this.#run.id, call), (): AbortSignal => this.#signal];
    return {
      attempt,
      ...(this.#isCompensation ? { key: `${key}~undo`, undoes: key, result: storable('the result', result) } : { key }),
      get signal() {
        return signal();
      },
    };
  }

  /** Returns the value to record. One that cannot be stored is a permanent failure, because a retry would repeat it. */
  #checked(result: unknown): unknown {
    if (result === undefined) return undefined;
    if (this.#isCompensation) return undefined;
    return storable(`the result of ${this.#description}`, result);
  }

  async #transact(work: (tx: unknown, view: object) => unknown): Promise<void> {
    const { definition, store, ttlMs } = this.#run;
    const { env, backend } = definition.context;
    const { transactions, syncTransactions } = backend;
    if (syncTransactions !== undefined) {
      const reservation = await this.#reserve();
      return syncTransactions.run((tx) => {
        const result = callSynchronously('the callback of wf.transaction()', work, tx, this.#view());
        const write = reservation.writeOf(this.#done(this.#checked(result)));
        if (!syncTransactions.within(tx).queues.append!(store.queue, write)) throw claimLost();
      }, this.#signal);
    }
    using slot = await acquireTransactionSlot(env, backend.meters?.pool, Instant.add(this.#startedAt, this.#runMaxMs));
    if (slot === undefined) throw new EngineError('timed-out', 'no connection became free for the transaction');
    if (this.#interruption !== undefined) throw this.#interruption.reason;
    const attempt = async (tx: unknown): Promise<void> => {
      const value = this.#checked(
        await slot.run(async () =>
          awaitOutcome(this.#run.definition.context.env, 'the step', await work(tx, this.#view())),
        ),
      );
      const write = (await this.#reserve()).writeOf(this.#done(value));
      if (!(await store.port.appendWithin!(tx, store.queue, write, ttlMs))) throw claimLost();
    };
    const send = async (number: number): Promise<void> => {
      await this.#run.prepareTransaction(number > 1);
      await transactions!.run(attempt);
    };
    await retry(env, send, {
      delayMs: 0,
      retryIf: (error, count) => this.#repeats(error, count),
    });
  }

  /** At `repeatable read`, a message that arrives during the transaction makes it conflict. That uses no attempt. */
  #repeats(error: unknown, conflicts: number): boolean {
    const isConflict = isEngineError(error) && error.reason === 'serialization-failure';
    if (!isConflict || this.#interruption !== undefined || conflicts > CONFLICTS_MAX) return false;
    this.#reservation?.end();
    this.#reservation = undefined;
    return true;
  }

  async #reserve(): Promise<Reservation> {
    const reservation = await this.#journal.reserve();
    if (this.#hasEnded) {
      // The attempt has timed out, and its failure has been recorded.
      reservation.end();
      throw this.#interruption!.reason;
    }
    this.#reservation = reservation;
    return reservation;
  }

  #entry(event: WorkflowCallEvent<ErrorDetails>): Entry {
    const { env, serverClock } = this.#run.definition.context;
    const tookMs = Math.round(env.clock.monotonic() - this.#startedAt);
    return { ...event, call: this.#request.call, atMs: Math.round(serverClock.now()), tookMs };
  }

  #done(value: unknown): Entry {
    return this.#entry({ kind: 'done', value });
  }

  #failure(thrown: unknown): Entry {
    const { context, attempts } = this.#run.definition;
    const { attempt } = this.#request;
    const attemptsMax = this.#task.attempts?.attemptsMax ?? attempts.attemptsMax ?? ATTEMPTS_MAX;
    const decision = decideRetry(thrown, {
      hasAttemptsLeft:
        this.#interruption?.kind !== 'cancelled' &&
        attempt < (this.#isCompensation ? COMPENSATION_ATTEMPTS_MAX : attemptsMax),
      delayMs: () => this.#delayMs(thrown),
    });
    const error = errorDetailsOf(thrown);
    if (decision.kind === 'retry') {
      const message = `${this.#description} failed in run ${this.#run.id} and will be retried: ${reasonOf(thrown)}`;
      context.warnings.once('QUORATE_WORKFLOW', message, { key: `${this.#description} ${error.message}`, error });
      return this.#entry({ kind: 'retry', error, untilMs: Math.floor(context.serverClock.now() + decision.delayMs) });
    }
    if (this.#isCompensation) return this.#entry({ kind: 'retry', error });
    // The outcome of a Quorate call says nothing about what the step did before that call.
    const isRefused = decision.reason === 'permanent' && fieldOf(thrown, 'outcome') === 'not-applied';
    return this.#entry({ kind: 'failed', error, ...(isRefused && !isQuorateError(thrown) && { isRefused }) });
  }

  #delayMs(error: unknown): number {
    const { context, attempts } = this.#run.definition;
    const { attempt } = this.#request;
    const retryDelayMs = this.#task.attempts?.retryDelayMs ?? attempts.retryDelayMs;
    try {
      if (retryDelayMs !== undefined) return clampDuration(checkFrom('its result', retryDelayMs(attempt, error), 0));
    } catch (problem) {
      const message = `retryDelayMs of ${this.#description} failed, so the default delay is used: ${reasonOf(problem)}`;
      context.warnings.once('QUORATE_WORKFLOW', message, { key: `delay ${this.#description}` });
    }
    return backoff(context.env, { baseMs: 1000, capMs: 300_000, jitter: { kind: 'around', part: 0.25 } })(attempt);
  }
}
