/** Runs the attempts of a run's steps, transactions and compensations, and records how each has ended. */

import { after } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import {
  describeWorkflowCall,
  type WorkflowCallEvent,
  type WorkflowCallId,
  workflowCallKey,
} from '@quorate/patterns/workflow';
import { EngineError } from '../../../../runtime/errors/engine-error.ts';
import type { ErrorDetails } from '../../../../runtime/errors/error-details.ts';
import type { Caller } from '../../../../runtime/handlers/caller.ts';
import type { HandlerRun, Invoke } from '../../../../runtime/handlers/handlers.ts';
import { awaitOutcome } from '../../../../runtime/handlers/outcome.ts';
import type { StoredWork } from '../../../../runtime/handlers/work-hooks.ts';
import { Operation, type OperationCall } from '../../../../runtime/tracing/operation.ts';
import { clampDuration } from '../../../../runtime/validation/arguments.ts';
import { type CallEntry, keyOf, stepKeyOf, storable } from '../../storage/format/run.ts';
import { forwardedGetters } from '../function/forwarded-getters.ts';
import type { StepRequest, Task } from '../function/function-host.ts';
import { CheckedChunks } from '../function/outgoing-values.ts';
import type { RunProgress } from '../function/progress.ts';
import type { Journal } from '../journal/journal.ts';
import type { OutputWriter } from '../output/writer.ts';
import { eventAfter } from './step-failure.ts';
import type { Admission, GatedRun, StepGate } from './step-gate.ts';
import { recordStep } from './step-stats.ts';
import { StepTransaction, type TransactionRun } from './step-transaction.ts';

const STEP = new Operation('workflow.step');

/** A hash and an `AbortController` each cost more than a trivial step, and most steps read neither. */
const withLazyFields = /* @__PURE__ */ forwardedGetters('key', 'signal');

const RUN_MAX_MS = 900_000;
/** After a workflow function has returned, its run waits at most this long for a cancelled step to stop. */
const DETACHED_MS = 5000;

/** The state and methods of a run that a `StepAttempt` uses. */
export interface StepRun extends GatedRun, TransactionRun {
  readonly journal: Pick<Journal, 'records' | 'epochOf'>;
  readonly caller: Caller;
  readonly gate: StepGate;
  readonly output: OutputWriter;
  readonly progress: RunProgress;
  readonly work: {
    addStep(step: StepAttempt): void;
    endStep(step: StepAttempt, failure?: { readonly error: unknown }): void;
  };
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
}

/**
 * Why an attempt was interrupted.
 *
 * - `timeout`: it has exceeded `runMaxMs`. It has failed, whatever its callback does later.
 * - `cancelled`: its call was cancelled. If it fails, it is not retried.
 * - `stopped`: the claim is ending, or its permit was lost. A failure does not count, because the step runs again.
 */
type Interruption = 'timeout' | 'cancelled' | 'stopped';

type Ending = { readonly value: unknown } | { readonly error: unknown };

export class StepAttempt implements HandlerRun {
  readonly feature = 'workflow';
  readonly asyncContext = 'current';
  readonly callKey: string;
  readonly #run: StepRun;
  readonly #task: Task;
  readonly #request: StepRequest;
  readonly #startedAt: Instant;
  readonly #reportsBefore: number;
  #interruption: { readonly kind: Interruption; readonly reason: unknown } | undefined;
  #controller: AbortController | undefined;
  #transaction: StepTransaction | undefined;
  /** The timer for `runMaxMs`. Set only while the callback runs. */
  #timer: Disposable | undefined;
  #detachTimer: Disposable | undefined;
  /** Set if the attempt is traced. The trace ends before the outcome is reported. */
  #endTrace: ((ending: Ending) => void) | undefined;
  #admission: Admission | undefined;
  /** The writer of the run's output, if the claim had one when the attempt began. */
  #output: OutputWriter | undefined;
  #key: string | undefined;
  #hasEnded = false;
  #isAnnounced = false;
  #hasLostPermit = false;
  #hasEmitted = false;
  #chunks: CheckedChunks | undefined;

  constructor(run: StepRun, task: Task, request: StepRequest) {
    this.callKey = workflowCallKey(request.call);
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
    if (this.#timer === undefined) return;
    const { env } = this.#run.definition.context;
    this.#detachTimer ??= after(env, DETACHED_MS, () => this.#settle({ error: this.#interruption!.reason }));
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
   * Runs the attempt in the async context of its call, and reports its outcome to the run. There is no outcome if a
   * limit refuses the attempt, or if the attempt fails after a `stopped` interruption.
   *
   * The phases call each other instead of being awaited, so an attempt creates a promise only where it must wait.
   */
  start(): void {
    this.#run.work.addStep(this);
    this.#task.inContext!(() => {
      const { call, attempt, deferredMs } = this.#request;
      const isRetry = call.type === 'step' && (attempt > 1 || deferredMs > 0);
      const limits = this.#isCompensation ? undefined : this.#task.limits;
      this.#output = this.#run.outputIf(isRetry);
      if (isRetry || limits !== undefined) this.#prepare(isRetry, limits).catch((error) => this.#end({ error }));
      else this.#begin();
    });
  }

  async #prepare(isRetry: boolean, limits: Task['limits']): Promise<void> {
    // A retry loads the run's output first, because it must replace any chunks that an earlier attempt has emitted.
    if (isRetry) await this.#output!.load();
    if (limits === undefined) return this.#begin();
    this.#admission = await this.#run.gate.admit(limits, this.#request);
    if (this.#admission === undefined) return this.#end();
    this.#watch(this.#admission);
    if (this.#admission.error === undefined) this.#begin();
    else this.#conclude({ error: this.#admission.error });
  }

  #begin(): void {
    if (STEP.isObserved) this.#traced();
    else this.#timed();
  }

  /** Reports how the attempt has ended, once its chunks are durable. */
  #conclude(ending: Ending): void {
    this.#hasEnded = true;
    try {
      this.#admission?.end();
      const written = this.#hasEmitted ? this.#run.output.written : this.#output?.supersede(this.#request.call);
      const reported = written === undefined ? this.#report(ending) : written.then(() => this.#report(ending));
      if (reported === undefined) this.#end();
      else
        reported.then(
          () => this.#end(),
          (error: unknown) => this.#end({ error }),
        );
    } catch (error) {
      this.#end({ error });
    }
  }

  /** Returns a promise only if a transaction has failed, and the journal must show whether it has committed. */
  #report(ending: Ending): Promise<void> | undefined {
    const reservation = this.#transaction?.reservation;
    if ('value' in ending) {
      recordStep(this.#run, this.#request, this.#tookMs);
      if (reservation === undefined) this.#run.attempted(this.#done(ending.value));
      else reservation.confirm();
    } else if (this.#interruption?.kind === 'stopped' && reservation?.isUsed !== true) this.#stopped();
    else if (reservation !== undefined) return reservation.resolve(this.#failure(ending.error));
    else this.#run.attempted(this.#failure(ending.error));
    return undefined;
  }

  #end(failure?: { readonly error: unknown }): void {
    this.#transaction?.reservation?.end();
    this.#run.work.endStep(this, failure);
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

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#interruption !== undefined) this.#controller.abort(this.#interruption.reason);
    return this.#controller.signal;
  }

  /** The idempotency key. */
  get key(): string {
    this.#key ??= stepKeyOf(this.name, this.#run.data, this.#request.call, this.#epoch);
    return this.#key;
  }

  #traced(): void {
    const { call, attempt } = this.#request;
    const traced: OperationCall<'workflow.step'> = {
      engine: this.#run.definition.context.backend.name,
      name: this.name,
      id: this.#run.id,
      step: call.name,
      type: call.type,
      attempt,
    };
    const work = async (): Promise<unknown> => {
      const ending = await new Promise<Ending>((resolve) => {
        this.#endTrace = resolve;
        this.#timed();
      });
      if ('value' in ending) return ending.value;
      if (this.#interruption !== undefined && this.#interruption.kind !== 'timeout') traced.isInterrupted = true;
      throw ending.error;
    };
    STEP.trace(traced, work).then(
      (value) => this.#conclude({ value }),
      (error: unknown) => this.#conclude({ error }),
    );
  }

  #timed(): void {
    const { env, handlers } = this.#run.definition.context;
    this.#timer = after(env, this.#runMaxMs, () => this.#settle({ error: this.#timeOut() }));
    void handlers.run(this, (invoke) => this.#perform(invoke));
  }

  /** Takes the end of the callback or of its time. Only the first counts. */
  #settle(ending: Ending): void {
    if (this.#timer === undefined) return;
    this.#timer[Symbol.dispose]();
    this.#detachTimer?.[Symbol.dispose]();
    this.#timer = undefined;
    if (this.#endTrace === undefined) this.#conclude(ending);
    else this.#endTrace(ending);
  }

  #timeOut(): EngineError {
    const message = `${this.#description} ran for longer than its runMaxMs of ${this.#runMaxMs} ms`;
    const error = new EngineError('timed-out', message);
    this.interrupt('timeout', error);
    return error;
  }

  #perform(invoke: Invoke): void {
    try {
      // If the claim has expired, another worker may already have run and recorded this step.
      this.#run.checkClaim();
      if (this.#interruption !== undefined) throw this.#interruption.reason;
      // Skip the `around` hook for a step that only sends the reply to a workflow request: it runs no application code.
      const result = invoke(this.#task.type === 'reply' ? undefined : () => this.#describe(), () => this.#call());
      if (typeof result !== 'object' || result === null) this.#returned(result);
      else
        (result as Promise<unknown>).then(
          (value) => this.#returned(value),
          (error: unknown) => this.#settle({ error }),
        );
    } catch (error) {
      this.#settle({ error });
    }
  }

  /** Calls the callback. Returns its result if that is a primitive, and otherwise a promise of it. */
  #call(): unknown {
    const callback = (this.#isCompensation ? this.#task.compensate : this.#task.work)!;
    if (this.#task.type === 'transaction') return this.#transact(callback);
    const result = callback(this.#view());
    const isPrimitive = result === null || (typeof result !== 'object' && typeof result !== 'function');
    return isPrimitive && this.#chunks === undefined ? result : this.#awaited(result);
  }

  async #awaited(result: unknown): Promise<unknown> {
    const outcome = awaitOutcome(this.#run.definition.context.env, 'the step', await result);
    if (this.#chunks === undefined) return outcome;
    const value = await outcome;
    await this.#chunks.drain();
    return value;
  }

  #returned(result: unknown): void {
    try {
      this.#settle({ value: this.#checked(result) });
    } catch (error) {
      this.#settle({ error });
    }
  }

  #describe(): StoredWork {
    const [{ id, caller }, { call, attempt }] = [this.#run, this.#request];
    const work = { kind: 'workflow', name: this.name, id, step: call.name, attempt, context: caller.context } as const;
    return this.#isCompensation ? { ...work, isCompensation: true } : work;
  }

  #view(): object {
    const { call, attempt, result } = this.#request;
    const view = withLazyFields(
      { attempt, emit: call.type === 'step' ? this.#emitter() : undefined },
      this as StepAttempt,
    );
    if (!this.#isCompensation) return view;
    return Object.assign(view, { undoes: this.#undone, result: storable('the result', result) });
  }

  #emitter(): (value: unknown) => void {
    let emit: ((value: unknown) => void) | undefined;
    const store = (value: unknown): void => {
      if (this.#hasEnded || this.#run.isOver) return;
      this.#hasEmitted = true;
      emit ??= this.#run.output.open({ call: this.#request.call, key: this.key, attempt: this.#request.attempt });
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
    try {
      return storable('the result', result);
    } catch {
      // Only an error needs the description, which costs more than the copy of a small result.
      return storable(`the result of ${this.#description}`, result);
    }
  }

  #transact(work: NonNullable<Task['work']>): Promise<void> {
    this.#transaction = new StepTransaction(this.#run, {
      call: this.#request.call,
      deadline: Instant.add(this.#startedAt, this.#runMaxMs),
      work,
      view: () => this.#view(),
      checked: (result) => this.#checked(result),
      entryOf: (value) => this.#done(value),
      signal: () => this.signal,
      interruption: () => this.#interruption,
      hasEnded: () => this.#hasEnded,
    });
    return this.#transaction.run();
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
