/**
 * One claim of a run: loads its journal, replays its function, and drives the kernel until the run waits, finishes or
 * is stuck. One level-triggered loop looks at the state and does the next thing.
 */
import { WakeableWait } from '@quorate/env/async';
import { offAbort, onAbort, reasonOf } from '@quorate/patterns/base';
import { type WorkflowEffect, type WorkflowProgress, workflowCallKey } from '@quorate/patterns/transactions';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { isTooLarge, LARGE_BYTES } from '../../../runtime/errors/classify.ts';
import { EngineError, invalid, isEngineError, truncate } from '../../../runtime/errors/engine-error.ts';
import { type ErrorDetails, errorDetailsOf, errorFromDetails } from '../../../runtime/errors/error-details.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import { Operation } from '../../../runtime/tracing/operation.ts';
import { clampDuration } from '../../../runtime/validation/arguments.ts';
import { isCodecFailure } from '../../../runtime/values/values.ts';
import { type HeldJob, RELEASE } from '../../queue/attempt.ts';
import { VALUE_MAX_BYTES as JOB_MAX_BYTES } from '../../queue/new-jobs.ts';
import type { Definition } from '../options.ts';
import type { WorkflowFunction } from '../scope.ts';
import { failureText, type RunData, type RunFailure } from '../storage/format.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';
import { Children } from './children.ts';
import { type Defect, describeDefect, FunctionHost, type Task } from './function-host.ts';
import { type ClaimedRun, claimLost, Journal, Terminated } from './journal.ts';
import { StepAttempt } from './steps.ts';

const END = new Operation('workflow.end');
const STUCK = new Operation('workflow.stuck');

/**
 * Resuming a run costs time in proportion to its journal. So a run stays in memory for this long per entry before it is
 * suspended, which bounds how often a parent of many children is replayed.
 */
const LINGER_PER_ENTRY_MS = 0.2;
const LINGER_MIN_MS = 10;
const LINGER_MAX_MS = 1000;
const POLLS_PER_LINGER = 8;
/** A parent checks its children this often, in case one has ended without a message. */
const CHILD_CHECK_MS = 86_400_000;
/** A replay lets other work run after this many outcomes. */
const DELIVERIES_PER_SLICE = 200;
const ERROR_MAX_LENGTH = 2000;

/** What the activations of one worker share. */
export interface WorkerState {
  readonly definition: Definition;
  readonly store: RunStore;
  readonly ttlMs: number;
  readonly pollMs: number;
  /** Aborts when the worker stops claiming. Its runs then start no further step, and go back to the queue. */
  readonly draining: AbortSignal;
}

type Effect = WorkflowEffect<ErrorDetails>;
type Progress<Kind> = WorkflowProgress<ErrorDetails> & { readonly kind: Kind };

export class Activation implements ClaimedRun {
  readonly definition: Definition;
  readonly store: RunStore;
  readonly id: string;
  readonly jobId: string;
  readonly claimId: string;
  readonly ttlMs: number;
  isOver = false;
  readonly #worker: WorkerState;
  readonly #claim: HeldJob;
  readonly #data: RunData;
  readonly #host: FunctionHost;
  readonly #journal: Journal;
  readonly #children: Children;
  readonly #pause: WakeableWait;
  readonly #steps = new Map<string, StepAttempt>();
  /** The number of steps, writes and messages in flight. */
  #inFlight = 0;
  /** Set if one of them has failed, or the claim has ended. */
  #failure: { readonly error: unknown } | undefined;
  /** Set once the run must start nothing more. The claim ends with it when nothing is in flight. */
  #halt: (() => QueueOutcome) | undefined;
  /** When the run last did something, on the monotonic clock. */
  #activeAt = 0;
  /** Set once a child has been started or cancelled. It may have ended before, and then sends no message. */
  #hasAddressedChild = false;
  #deliveries = 0;

  constructor(worker: WorkerState, claim: HeldJob, data: RunData) {
    this.definition = worker.definition;
    this.store = worker.store;
    this.id = data.id;
    this.jobId = claim.job.id;
    this.claimId = claim.claimId;
    this.ttlMs = worker.ttlMs;
    this.#worker = worker;
    this.#claim = claim;
    this.#data = data;
    this.#pause = new WakeableWait(this.definition.context.env);
    this.#host = new FunctionHost((task, name) => this.#check(task, name), this.#wake);
    this.#journal = new Journal(this, this.#host.kernel);
    this.#children = new Children(this, this.#journal);
  }

  /** Never rejects. Resolves with undefined if the claim should be left to expire. */
  async run(run: WorkflowFunction<never, unknown, unknown>): Promise<QueueOutcome | undefined> {
    const { context } = this.definition;
    const { listeners } = context.state(RunStores);
    const onMessage = (): void => {
      this.#journal.isStale = true;
      this.#wake();
    };
    const onDrain = { handleEvent: this.#wake };
    listeners.set(this.jobId, onMessage);
    onAbort(this.#worker.draining, onDrain);
    this.#claim.onInterrupt = (kind, reason) => this.#interrupt(kind === 'shutdown', reason);
    try {
      await context.serverClock.refresh();
      await this.#journal.load();
      if (this.#journal.usage > 1) return this.#oversized();
      this.#activeAt = context.env.clock.monotonic();
      await this.#host.start(run, context.values.unpack(this.#data, ['input']));
      return await this.#loop();
    } catch (error) {
      if (error instanceof Terminated) return { kind: 'fail', error: 'terminate() has not finished: call it again' };
      // The reason for a cancellation is a refusal too, and must not pass for that of an oversized write.
      if (this.#claim.interruption === 'cancelled') return RELEASE;
      const isHandedBack = this.#failure?.error === error || context.shutdown.closing.aborted;
      if (isTooLarge(error, LARGE_BYTES) || isCodecFailure(error) || !(isHandedBack || isEngineError(error)))
        return this.#stuck({ why: reasonOf(error), error: errorDetailsOf(error) });
      return this.#claim.interruption === 'lost' ? undefined : RELEASE;
    } finally {
      this.#interrupt(false, undefined);
      offAbort(this.#worker.draining, onDrain);
      if (listeners.get(this.jobId) === onMessage) listeners.delete(this.jobId);
    }
  }

  checkClaim(): void {
    if (this.definition.context.env.clock.monotonic() - this.#claim.renewedAt >= this.ttlMs)
      this.#interrupt(false, claimLost());
  }

  prepareTransaction(hasConflicted: boolean): Promise<void> {
    return this.#journal.persist(() => this.#claim.prepareTransaction(hasConflicted));
  }

  readonly #wake = (): void => this.#pause.wake();

  /** @param isGraceful Whether the steps that still succeed are recorded. */
  #interrupt(isGraceful: boolean, reason: unknown): void {
    if (isGraceful) this.#halt ??= () => RELEASE;
    else this.isOver = true;
    for (const step of this.#steps.values()) step.interrupt('stopped', reason ?? claimLost());
    if (!isGraceful && reason !== undefined) this.#failure ??= { error: reason };
    this.#wake();
  }

  #check({ type, child }: Task, name: string): void {
    const { backend, warnings } = this.definition.context;
    if (type === 'receive' && this.#host.kernel.isReceiving(name)) {
      // Whether anything still awaits the earlier promise cannot be known, so this is not a defect.
      const message = `run ${this.id} of workflow ${this.definition.name} calls receive "${name}" while an earlier one is still waiting, and that one takes the next signal even if it has lost a Promise.race: use timeoutMs, or reuse its promise`;
      warnings.once('QUORATE_WORKFLOW', message, { key: `receive ${this.definition.name}/${name}` });
    }
    if (child !== undefined) this.#children.check(child, this.#data.isOrdered && this.#claim.job.key);
    const isAsync = backend.transactions !== undefined && this.store.port.appendWithin !== undefined;
    if (type === 'transaction' && !isAsync && backend.syncTransactions === undefined)
      throw new EngineError('unsupported', `${backend.name} has no transactions: use wf.step()`);
  }

  async #loop(): Promise<QueueOutcome> {
    const { env, serverClock } = this.definition.context;
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (this.#host.defect !== undefined) return this.#stuck(this.#host.defect);
      const progress = this.#host.kernel.next(Math.floor(serverClock.now()));
      if (progress.kind === 'effects') {
        const turn = this.#perform(progress.effects);
        if (turn !== undefined) await turn;
        this.#activeAt = env.clock.monotonic();
      } else if (progress.kind === 'stuck') return this.#stuck(progress);
      else if (this.#journal.isStale && progress.kind !== 'finished' && this.#halt === undefined) await this.#refresh();
      else if (this.#inFlight > 0) await this.#waitUntil('untilMs' in progress ? progress.untilMs : undefined);
      else if (progress.kind === 'finished') return this.#finish(progress);
      else if (this.#halt !== undefined) return this.#halt();
      else if (await this.#linger(progress.untilMs)) return this.#suspend(progress.untilMs);
    }
  }

  async #refresh(): Promise<void> {
    await this.#journal.refresh();
    this.#checkLimits();
  }

  /** Returns a promise if the function has a turn. */
  #perform(effects: readonly Effect[]): Promise<void> | undefined {
    const deliveries = effects.filter((effect) => effect.kind === 'deliver');
    if (deliveries.length < effects.length) this.#act(effects);
    return deliveries.length === 0 ? undefined : this.#deliver(deliveries);
  }

  async #deliver(deliveries: readonly (Effect & { readonly kind: 'deliver' })[]): Promise<void> {
    const { context, name } = this.definition;
    if (++this.#deliveries % DELIVERIES_PER_SLICE === 0)
      await context.handlers.run(
        { feature: 'workflow', name, isAtLeastOnce: false, asyncContext: 'current' },
        () => {},
      );
    // Otherwise a step could continue during the turn, and its calls would pass for those of the function.
    if (this.#steps.size > 0) await microtasksDrained();
    await this.#host.deliver(deliveries);
  }

  #act(effects: readonly Effect[]): void {
    this.#checkLimits();
    if (this.#worker.draining.aborted && effects.some(({ kind }) => kind === 'run')) this.#halt ??= () => RELEASE;
    const spawns = [];
    for (const effect of effects) {
      if (effect.kind === 'interrupt')
        this.#steps.get(workflowCallKey(effect.call))?.interrupt('cancelled', errorFromDetails(effect.error));
      else if (this.#halt !== undefined) continue;
      else if (effect.kind === 'record') this.#track(this.#journal.append(effect.entry));
      else if (effect.kind === 'cancel') this.#track(this.#children.cancel(effect));
      else if (effect.kind === 'spawn') spawns.push({ call: effect.call, spec: this.#host.taskOf(effect.call).child! });
      else if (effect.kind === 'run') {
        const key = workflowCallKey(effect.call);
        const step = new StepAttempt(this, this.#journal, this.#host.taskOf(effect.call), effect);
        this.#steps.set(key, step);
        this.#track(step.run(), () => this.#steps.get(key) === step && this.#steps.delete(key));
      }
    }
    this.#hasAddressedChild ||= effects.some(({ kind }) => kind === 'spawn' || kind === 'cancel');
    if (spawns.length > 0) this.#track(this.#children.start(spawns));
  }

  #track(work: Promise<unknown>, onEnd?: () => void): void {
    this.#inFlight++;
    const end = (): void => {
      this.#inFlight--;
      onEnd?.();
      this.#wake();
    };
    work.then(end, (error: unknown) => {
      this.#failure ??= { error };
      end();
    });
  }

  #checkLimits(): void {
    const { context, name } = this.definition;
    if (this.#journal.usage > 1) this.#halt ??= () => this.#oversized();
    else if (this.#journal.usage > 0.5) {
      const message = `run ${this.id} of workflow ${name} has used half of its ${this.#limit}: split it into child workflows, or return smaller results`;
      context.warnings.once('QUORATE_WORKFLOW', message, { key: `limit ${name}/${this.id}` });
    }
  }

  get #limit(): string {
    const { entriesMax, sizeMaxBytes } = this.definition;
    const isCount = this.#journal.count / entriesMax >= this.#journal.sizeBytes / sizeMaxBytes;
    return isCount ? `entriesMax of ${entriesMax}` : `sizeMaxBytes of ${sizeMaxBytes}`;
  }

  #oversized(): QueueOutcome {
    return this.#stuck({
      why: `its journal and signals exceed the ${this.#limit}: raise that limit, or terminate the run`,
    });
  }

  /**
   * Waits for a change. Messages from other processes are noticed by polling, at multiples of the interval, so that the
   * runs of a worker share one request.
   */
  async #waitUntil(untilMs: number | undefined, pollMs: number = this.#worker.pollMs): Promise<void> {
    const { env, serverClock } = this.definition.context;
    const now = env.clock.monotonic();
    const dueAt = untilMs === undefined ? Infinity : now + Math.ceil(untilMs - serverClock.now());
    const at = this.#halt === undefined ? Math.min(dueAt, (Math.floor(now / pollMs) + 1) * pollMs) : Infinity;
    if (at > now) await this.#pause.until(at);
    if (env.clock.monotonic() < at) return;
    this.#journal.isStale = true;
    for (const step of this.#steps.values()) {
      const announced = step.announce(pollMs);
      if (announced !== undefined) this.#track(announced);
    }
  }

  /** Returns true if the run should be suspended now. */
  async #linger(untilMs: number | undefined): Promise<boolean> {
    const { env, serverClock } = this.definition.context;
    const lingerMs = Math.min(LINGER_MAX_MS, this.#journal.count * LINGER_PER_ENTRY_MS);
    const isDueSoon = untilMs !== undefined && untilMs - serverClock.now() <= Math.max(lingerMs, LINGER_MIN_MS);
    const isRecent = lingerMs >= LINGER_MIN_MS && env.clock.monotonic() - this.#activeAt < lingerMs;
    if (this.#worker.draining.aborted || !(isDueSoon || isRecent)) return true;
    await this.#waitUntil(untilMs, Math.max(LINGER_MIN_MS, Math.ceil(lingerMs / POLLS_PER_LINGER)));
    return false;
  }

  async #suspend(untilMs: number = Number.POSITIVE_INFINITY): Promise<QueueOutcome> {
    const { children } = this.#host.kernel;
    if (this.#hasAddressedChild || !this.#journal.hasWritten) await this.#children.reconcile(children);
    const leftMs = Math.max(0, Math.ceil(untilMs - this.definition.context.serverClock.now()));
    const delayMs = clampDuration(Math.min(leftMs, children.length > 0 ? CHILD_CHECK_MS : Infinity));
    return { kind: 'release', delayMs, yieldsSlot: true, inboxSeen: this.#journal.seen };
  }

  async #finish({ outcome, isCancelled }: Progress<'finished'>): Promise<QueueOutcome> {
    const { context, name } = this.definition;
    if (this.#data.parent !== undefined) await this.#children.report(this.#data.parent, outcome);
    const error = outcome.kind === 'failed' ? outcome.error : undefined;
    if (END.isObserved) {
      const call = { engine: context.backend.name, name, id: this.id, isInterrupted: isCancelled };
      END.begin(call)(error && errorFromDetails(error));
    }
    if (outcome.kind === 'done')
      return { kind: 'complete', result: context.values.encodeResult('the result', outcome.value, JOB_MAX_BYTES) };
    if (!isCancelled) {
      const message = `run ${this.id} of workflow ${name} has failed: ${outcome.error.message}`;
      context.warnings.once('QUORATE_WORKFLOW', message, { key: `failed ${name} ${outcome.error.message}`, error });
    }
    const failure: RunFailure = { state: isCancelled ? 'cancelled' : 'failed', error: outcome.error };
    return { kind: 'complete', result: failureText(context.values, failure), isAbandoned: true };
  }

  #stuck({ why, error }: Defect): QueueOutcome {
    const { context, name } = this.definition;
    const text = truncate(describeDefect({ why, error }), ERROR_MAX_LENGTH);
    const message = `run ${this.id} of workflow ${name} is stuck until it is redriven: ${text}`;
    context.warnings.emit('QUORATE_WORKFLOW', message, error);
    if (STUCK.isObserved) STUCK.begin({ engine: context.backend.name, name, id: this.id })(invalid(message));
    return { kind: 'fail', error: context.values.encodeText(text) };
  }
}
