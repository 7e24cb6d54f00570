/** Runs the attempts of a run's steps, transactions and compensations, and records how each has ended. */

import { after } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { describeWorkflowCall, type WorkflowCallEvent, type WorkflowCallId } from '@quorate/patterns/workflow';
import { retry } from '../../../../runtime/async/retry.ts';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import type { Caller } from '../../../../runtime/handlers/caller.ts';
import type { HandlerRun, Invoke } from '../../../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../../../runtime/handlers/outcome.ts';
import type { StoredWork } from '../../../../runtime/handlers/work-hooks.ts';
import { acquireTransactionSlot } from '../../../../runtime/limiter/transaction-slots.ts';
import { callSynchronously } from '../../../../runtime/sync-stores.ts';
import { Operation, type OperationCall } from '../../../../runtime/tracing/operation.ts';
import { clampDuration } from '../../../../runtime/validation/arguments.ts';
import { type CallEntry, keyOf, stepKeyOf, storable } from '../../storage/format/run.ts';
import type { StepRequest, Task } from '../function/function-host.ts';
import { CheckedChunks } from '../function/outgoing-values.ts';
import type { RunProgress } from '../function/progress.ts';
import { claimLost, type Journal, type Reservation } from '../journal/journal.ts';
import type { OutputWriter } from '../output/writer.ts';
import { eventAfter, isConflict } from './step-failure.ts';
import type { Admission, GatedRun, StepGate } from './step-gate.ts';
import { recordStep } from './step-stats.ts';

const STEP = new Operation('workflow.step');

const RUN_MAX_MS = 900_000;
/** After this many conflicts in a row, a transaction waits before it is repeated. */
const CONFLICTS_MAX = 10;
/** After a workflow function has returned, its run waits at most this long for a cancelled step to stop. */
const DETACHED_MS = 5000;

/** The state and methods of a run that a `StepAttempt` uses. */
export interface StepRun extends GatedRun {
  readonly journal: Pick<Journal, 'records' | 'epochOf'>;
  readonly caller: Caller;
  readonly gate: StepGate;
  readonly output: OutputWriter;
  readonly progress: RunProgress;
  /**
   * Returns the writer of the run's output. If this claim has no writer yet, it creates one only if `isNeeded` is set.
   */
  outputIf(isNeeded: boolean): OutputWriter | undefined;
  /**
   * Reports the outcome of an attempt to the kernel. It is written to the journal after anything that happened earlier.
   */
  attempted(entry: CallEntry): void;
  /**
   * Postpones an attempt until the run's next claim. The attempt no longer counts as running, so a cancellation of its
   * call does not wait for it.
   */
  leave(call: WorkflowCallId): void;
  /**
   * Waits until the journal has everything that happened earlier, and then reserves its next position for a
   * transaction.
   */
  reserve(call: WorkflowCallId): Promise<Reservation>;
}

/**
 * Why an attempt was interrupted.
 *
 * - `timeout`: it has exceeded `runMaxMs`. It has failed, whatever its callback does later.
 * - `cancelled`: its call was cancelled. If it fails, it is not retried.
 * - `stopped`: the claim is ending, or its permit was lost. A failure does not count, because the step runs again.
 */
type Interruption = 'timeout' | 'cancelled' | 'stopped';

export class StepAttempt implements HandlerRun {
  readonly feature = 'workflow';
  readonly asyncContext = 'current';
  readonly #run: StepRun;
  readonly #task: Task;
  readonly #request: StepRequest;
  readonly #startedAt: Instant;
  readonly #reportsBefore: number;
  #interruption: { readonly kind: Interruption; readonly reason: unknown } | undefined;
  /** Created on demand, because an `AbortController` costs more than a trivial step. */
  #controller: AbortController | undefined;
  /**
   * The journal position reserved for the result of a `wf.transaction()`. It is held from just before the transaction
   * writes its result until it is known whether the transaction has committed.
   */
  #reservation: Reservation | undefined;
  /** Starts a timer that fails the attempt after `ms`, whatever its callback does. Set only while the callback runs. */
  #limit: ((ms: number, errorOf: () => unknown) => void) | undefined;
  #hasEnded = false;
  #isAnnounced = false;
  #hasLostPermit = false;
  #hasEmitted = false;
  #chunks: CheckedChunks | undefined;

  constructor(run: StepRun, task: Task, request: StepRequest) {
    this.#run = run;
    this.#task = task;
    this.#request = request;
    this.#startedAt = run.definition.context.env.clock.monotonic();
    this.#reportsBefore = run.progress.stepReports;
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

  /** Ends this cancelled attempt within `DETACHED_MS`, even if its callback ignores the abort signal. */
  detach(): void {
    this.#limit?.(DETACHED_MS, () => this.#interruption!.reason);
  }

  /**
   * Writes a `running` entry to the journal if this attempt has run for at least `afterMs`, so that the run's timeline
   * shows it. The entry is written only once, even if a crash repeats the attempt. Every journal write resets the job's
   * crash count, so writing it again would hide repeated crashes.
   */
  announce(afterMs: number): void {
    if (this.#tookMs < afterMs || this.#hasEnded || this.#isAnnounced || this.#request.isAnnounced) return;
    this.#isAnnounced = true;
    void this.#run.append(this.#entry({ kind: 'running' }));
  }

  /**
   * Runs the attempt, and reports its outcome to the run. There is no outcome if a limit refuses the attempt, or if the
   * attempt fails after a `stopped` interruption. Rejects only if the journal cannot be written.
   */
  async run(): Promise<void> {
    const { call, attempt, deferredMs } = this.#request;
    // A retry loads the run's output first, because it must replace any chunks that an earlier attempt has emitted.
    const isRetry = call.type === 'step' && (attempt > 1 || deferredMs > 0);
    const output = this.#run.outputIf(isRetry);
    if (isRetry) await output!.load();
    const limits = this.#isCompensation ? undefined : this.#task.limits;
    const admission = limits && (await this.#run.gate.admit(limits, this.#request));
    if (limits !== undefined && admission === undefined) return;
    if (admission !== undefined) this.#watch(admission);
    try {
      const attempted = admission?.error === undefined ? this.#timed() : Promise.reject(admission.error);
      const ending = await attempted.then(
        (value) => ({ value }),
        (error: unknown) => ({ error }),
      );
      this.#hasEnded = true;
      admission?.end();
      if (this.#hasEmitted) await this.#run.output.written;
      else if (output !== undefined) await output.supersede(call);
      const reservation = this.#reservation;
      if ('value' in ending) recordStep(this.#run, this.#request, this.#tookMs);
      if ('value' in ending)
        await (reservation ? reservation.confirm() : this.#run.attempted(this.#done(ending.value)));
      else if (this.#interruption?.kind === 'stopped' && reservation?.isUsed !== true) this.#stopped();
      else if (reservation !== undefined) await reservation.resolve(this.#failure(ending.error));
      else this.#run.attempted(this.#failure(ending.error));
    } finally {
      this.#reservation?.end();
    }
  }

  /** Stops the attempt if its semaphore permit is lost, because another step may then get that permit. */
  #watch({ permit }: Admission): void {
    permit?.onEnded(() => {
      if (permit.isReleased) return;
      this.#hasLostPermit = true;
      this.interrupt('stopped', permit.signal.reason);
    });
  }

  #stopped(): void {
    const { kernel, definition } = this.#run;
    if (this.#hasLostPermit) kernel.block(this.#request.call, Math.floor(definition.context.serverClock.now()), false);
    else this.#run.leave(this.#request.call);
  }

  get #tookMs(): number {
    return this.#run.definition.context.env.clock.monotonic() - this.#startedAt;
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
        const timers: Disposable[] = [];
        this.#limit = (ms, errorOf) => {
          timers.push(after(context.env, ms, () => onEnd(reject, errorOf())));
        };
        const onEnd = (settle: (value: unknown) => void, value: unknown): void => {
          this.#limit = undefined;
          for (const timer of timers.splice(0)) timer[Symbol.dispose]();
          settle(value);
        };
        this.#limit(this.#runMaxMs, () => this.#timeOut());
        Promise.resolve(context.handlers.run(this, (invoke) => this.#perform(invoke))).then(
          (value) => onEnd(resolve, value),
          (error: unknown) => onEnd(reject, error),
        );
      });
    if (!STEP.isObserved) return work();
    const { call, attempt } = this.#request;
    const traced: OperationCall<'workflow.step'> = {
      engine: context.backend.name,
      name: this.name,
      id: this.#run.id,
      step: call.name,
      type: call.type,
      attempt,
    };
    return STEP.trace(traced, () =>
      work().catch((error: unknown) => {
        if (this.#interruption !== undefined && this.#interruption.kind !== 'timeout') traced.isInterrupted = true;
        throw error;
      }),
    );
  }

  #timeOut(): EngineError {
    const message = `${this.#description} ran for longer than its runMaxMs of ${this.#runMaxMs} ms`;
    const error = new EngineError('timed-out', message);
    this.interrupt('timeout', error);
    return error;
  }

  async #perform(invoke: Invoke): Promise<unknown> {
    // If the claim has expired, another worker may already have run and recorded this step.
    this.#run.checkClaim();
    if (this.#interruption !== undefined) throw this.#interruption.reason;
    const callback = (this.#isCompensation ? this.#task.compensate : this.#task.work)!;
    // Skip the `around` hook for a step that only sends the reply to a workflow request: it runs no application code.
    const describe = this.#task.type === 'reply' ? undefined : () => this.#describe();
    if (this.#task.type === 'transaction') return invoke(describe, () => this.#transact(callback));
    return this.#checked(
      await invoke(describe, async () => {
        const result = await awaitOutcome(this.#run.definition.context.env, 'the step', await callback(this.#view()));
        if (this.#chunks !== undefined) await this.#chunks.drain();
        return result;
      }),
    );
  }

  #describe(): StoredWork {
    const [{ id, caller }, { call, attempt }] = [this.#run, this.#request];
    const work = { kind: 'workflow', name: this.name, id, step: call.name, attempt, context: caller.context } as const;
    return this.#isCompensation ? { ...work, isCompensation: true } : work;
  }

  #view(): object {
    const { call, attempt, result } = this.#request;
    const { data } = this.#run;
    const signal = (): AbortSignal => this.#signal;
    const epoch = this.#epoch;
    // The key is computed on demand, because a hash costs more than a trivial step, and most steps never read it.
    let hashed: string | undefined;
    const key = (): string => (hashed ??= stepKeyOf(this.name, data, call, epoch));
    return {
      attempt,
      get key() {
        return key();
      },
      emit: call.type === 'step' ? this.#emitter(key) : undefined,
      ...(this.#isCompensation && { undoes: this.#undone, result: storable('the result', result) }),
      get signal() {
        return signal();
      },
    };
  }

  #emitter(key: () => string): (value: unknown) => void {
    let emit: ((value: unknown) => void) | undefined;
    const store = (value: unknown): void => {
      if (this.#hasEnded || this.#run.isOver) return;
      this.#hasEmitted = true;
      emit ??= this.#run.output.open({ call: this.#request.call, key: key(), attempt: this.#request.attempt });
      emit(value);
    };
    const { output } = this.#run.definition;
    if (output === undefined) return store;
    const chunks = new CheckedChunks(output, store);
    this.#chunks = chunks;
    return (value) => void (this.#hasEnded || chunks.add(value));
  }

  /** Identifies the work that a compensation undoes: the step's idempotency key, or the child's run id. */
  get #undone(): string {
    const { type } = this.#task;
    const call = { ...this.#request.call, type };
    return type === 'child'
      ? keyOf(this.name, this.#run.id, call, this.#epoch)
      : stepKeyOf(this.name, this.#run.data, call, this.#epoch);
  }

  /** The epoch of the call. A compensation has the epoch of the call that it undoes. */
  get #epoch(): number {
    return this.#run.journal.epochOf({ ...this.#request.call, type: this.#task.type });
  }

  /**
   * Returns a copy of the callback's result for the journal, or undefined for a compensation. Throws if the result
   * cannot be stored. The step then fails without a retry, because a retry would fail in the same way.
   */
  #checked(result: unknown): unknown {
    if (result === undefined) return undefined;
    if (this.#isCompensation) return undefined;
    return storable(`the result of ${this.#description}`, result);
  }

  async #transact(work: (tx: unknown, view: object) => unknown): Promise<void> {
    const { definition, store, journal, ttlMs } = this.#run;
    const { env, backend } = definition.context;
    const { transactions, syncTransactions } = backend;
    if (syncTransactions !== undefined) {
      const reservation = await this.#reserve();
      return syncTransactions.run((tx) => {
        const result = callSynchronously('the callback of wf.transaction()', work, tx, this.#view());
        const write = reservation.writeOf(this.#done(this.#checked(result)));
        if (!syncTransactions.within(tx).queues.append(store.queue, write)) throw claimLost();
      }, this.#signal);
    }
    using slot = await acquireTransactionSlot(env, backend.meters?.pool, Instant.add(this.#startedAt, this.#runMaxMs));
    if (slot === undefined)
      throw new EngineError('timed-out', 'no connection became free for the transaction', { reason: 'overloaded' });
    if (this.#interruption !== undefined) throw this.#interruption.reason;
    const attempt = async (tx: unknown, recordsBefore: number): Promise<void> => {
      const value = this.#checked(
        await slot.run(async () =>
          awaitOutcome(this.#run.definition.context.env, 'the step', await work(tx, this.#view())),
        ),
      );
      const write = (await this.#reserve()).writeOf(this.#done(value));
      if (await store.port.appendWithin!(tx, store.queue, write, ttlMs)) return;
      if (journal.records === recordsBefore) throw claimLost();
      // The journal or the inbox has grown since the transaction began. At `repeatable read`, its snapshot lacks the
      // new records, so the store refuses the write. Report a conflict, so that the transaction is retried.
      const message = 'the run has changed since the transaction began';
      throw new EngineError('unavailable', message, { reason: 'serialization-failure', outcome: 'not-applied' });
    };
    const send = async (number: number): Promise<void> => {
      await this.#run.prepareTransaction(number > 1);
      const { records } = journal;
      await transactions!.run((tx) => attempt(tx, records));
    };
    await retry(env, send, {
      delayMs: 0,
      retryIf: (error, count) => this.#repeats(error, count),
    });
  }

  /**
   * Whether to retry a failed transaction immediately, because `error` is a conflict with a concurrent write. If so,
   * this method also releases the journal position that the transaction had reserved. At `repeatable read`, even a
   * signal sent to the run during the transaction can cause a conflict.
   */
  #repeats(error: unknown, conflicts: number): boolean {
    if (this.#interruption !== undefined || conflicts > CONFLICTS_MAX || !isConflict(this.#run.definition, error))
      return false;
    this.#reservation?.end();
    this.#reservation = undefined;
    return true;
  }

  async #reserve(): Promise<Reservation> {
    // A transaction's callback can keep running after its attempt has timed out. It must not reserve a journal position
    // in that case, because the run may have been suspended meanwhile.
    if (this.#hasEnded) throw this.#interruption!.reason;
    const reservation = await this.#run.reserve(this.#request.call);
    if (this.#hasEnded) {
      // The attempt has timed out, and its failure has been recorded.
      reservation.end();
      throw this.#interruption!.reason;
    }
    this.#reservation = reservation;
    return reservation;
  }

  #entry(event: WorkflowCallEvent<ErrorDetails>): CallEntry {
    const { serverClock } = this.#run.definition.context;
    const tookMs = Math.round(this.#tookMs);
    const entry = {
      call: this.#request.call,
      atMs: Math.floor(serverClock.now()),
      tookMs,
      ...event,
      ...(this.#task.isCleanup && { isCleanup: true as const }),
    };
    return this.#run.progress.stepReports > this.#reportsBefore ? { ...entry, hasReported: true } : entry;
  }

  #done(value: unknown): CallEntry {
    return this.#entry({ kind: 'done', value });
  }

  #failure(thrown: unknown): CallEntry {
    const [{ definition }, work] = [this.#run, this.#describe()];
    const isCancelled = this.#interruption?.kind === 'cancelled';
    const event = eventAfter({ definition, work, task: this.#task, request: this.#request, isCancelled }, thrown);
    recordStep(this.#run, this.#request, this.#tookMs, event);
    return this.#entry(event);
  }
}
