/**
 * One claim of a run: resumes or replays its function, and drives the kernel until the run waits, finishes or is stuck.
 * One level-triggered loop looks at the state and does the next thing.
 */
import { WakeableWait } from '@quorate/env/async';
import { offAbort, onAbort, reasonOf } from '@quorate/patterns/base';
import {
  type WorkflowCallId,
  type WorkflowEffect,
  type WorkflowProgress,
  type WorkflowReplay,
  workflowCallKey,
} from '@quorate/patterns/workflow';
import type { JournalWrite } from '../../../ports/journal-store.ts';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import { isCallbackFailure } from '../../../runtime/errors/classify.ts';
import { isEngineError } from '../../../runtime/errors/engine-error.ts';
import { type ErrorDetails, errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import { type HeldJob, RELEASE } from '../../queue/attempt.ts';
import { EventSearches } from '../events/searches.ts';
import type { Wakers } from '../events/wakers.ts';
import type { Definition } from '../options.ts';
import { OutputWriter } from '../output/writer.ts';
import type { WorkflowFunction } from '../scope.ts';
import type { CallEntry, Entry, RunData } from '../storage/format.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';
import { Children, KeyDeadlock, type ParentRun } from './children.ts';
import { callbackOutcome, postponedOutcome, stuckOutcome } from './endings.ts';
import { checkParent, earlyRelease, Orphaned, OrphanInTheWay, orphanOutcome } from './family-writes.ts';
import {
  cancellationOf,
  type Defect,
  type Delivery,
  FunctionHost,
  isDelivery,
  type StepRequest,
} from './function-host.ts';
import { endRun } from './handover.ts';
import { claimLost, Journal, type Reservation } from './journal.ts';
import { recordKept, spawnsLast } from './kept-calls.ts';
import { ListsAtClaim } from './lists-at-claim.ts';
import { Terminated } from './messages.ts';
import { checkerOf, startFunction } from './opening.ts';
import { isLasting, Postponed } from './persist.ts';
import type { RunProgress } from './progress.ts';
import type { RunCache } from './run-cache.ts';
import { StepGate } from './step-gate.ts';
import { StepAttempt, type StepRun } from './steps.ts';
import { SHORT_WAIT_MS, suspend, waitsBegunBy } from './suspension.ts';

/** Longer than any claim that is ending. */
const LEFT_MS = 86_400_000;
/** A replay lets other work run after this many outcomes. */
const DELIVERIES_PER_SLICE = 200;

/** What the activations of one worker share. */
export interface WorkerState {
  readonly definition: Definition;
  readonly store: RunStore;
  readonly cache: RunCache;
  readonly wakers: Wakers;
  readonly ttlMs: number;
  readonly pollMs: number;
  readonly keepMs: number;
  /** Aborts when the worker stops claiming. Its runs then start no further step, and go back to the queue. */
  readonly draining: AbortSignal;
}

type Effect = WorkflowEffect<ErrorDetails>;
/** An outcome, if the claim should end. */
type Next = QueueOutcome | Promise<QueueOutcome | undefined> | undefined;
type Progress<Kind> = WorkflowProgress<ErrorDetails> & { readonly kind: Kind };

export class Activation implements StepRun, ParentRun {
  readonly definition: Definition;
  readonly store: RunStore;
  readonly id: string;
  readonly jobId: string;
  readonly claimId: string;
  readonly ttlMs: number;
  readonly data: RunData;
  readonly listsAtClaim: ListsAtClaim;
  isOver = false;
  journal!: Journal;
  #host!: FunctionHost;
  readonly #worker: WorkerState;
  readonly #claim: HeldJob;
  readonly #children: Children;
  readonly #pause: WakeableWait;
  readonly #steps = new Map<string, StepAttempt>();
  /** The transactions that are waiting for their place in the journal, in the order of their `commit` effects. */
  readonly #commits: ((reservation: Promise<Reservation>) => void)[] = [];
  /** The number of steps, writes and messages in flight. */
  #inFlight = 0;
  /** The number of entries and transactions that are being written. The kernel must see them before it decides. */
  #writes = 0;
  /** Set if any of that has failed, or the claim has ended. */
  #failure: { readonly error: unknown } | undefined;
  /** Set once the run must start nothing more. The claim ends with it when nothing is in flight. */
  #halt: (() => QueueOutcome) | undefined;
  /** How many records of the inbox the run had read when it was suspended, if that is known. */
  #seenBefore: number = Number.POSITIVE_INFINITY;
  #deliveries = 0;
  /** Set once the function has seen the journal that earlier claims have written. */
  #hasCaughtUp = false;
  #gate: StepGate | undefined;
  #output: OutputWriter | undefined;
  #ownSearches: EventSearches | undefined;

  constructor(worker: WorkerState, claim: HeldJob, data: RunData) {
    this.definition = worker.definition;
    this.store = worker.store;
    this.id = data.id;
    this.jobId = claim.job.id;
    this.claimId = claim.claimId;
    this.ttlMs = worker.ttlMs;
    this.data = data;
    this.listsAtClaim = new ListsAtClaim(this.definition.context, claim);
    this.#worker = worker;
    this.#claim = claim;
    this.#pause = new WakeableWait(this.definition.context.env);
    this.#children = new Children(this);
  }

  get caller(): HeldJob['caller'] {
    return this.#claim.caller;
  }

  get orderedKey(): string | undefined {
    return this.data.isOrdered && this.#claim.job.key;
  }

  get kernel(): WorkflowReplay<ErrorDetails> {
    return this.#host.kernel;
  }

  get progress(): RunProgress {
    return this.#host.progress;
  }

  get output(): OutputWriter {
    this.#output ??= new OutputWriter(this, (work) => this.#track(work));
    return this.#output;
  }

  outputIf(isNeeded: boolean): OutputWriter | undefined {
    return isNeeded ? this.output : this.#output;
  }

  get gate(): StepGate {
    this.#gate ??= new StepGate(this, (work) => this.#track(work));
    return this.#gate;
  }

  get #searches(): EventSearches {
    const tracking = { track: this.#track.bind(this), trackWrite: this.#trackWrite.bind(this) };
    this.#ownSearches ??= new EventSearches(this, this.#host, { ...tracking, wakers: this.#worker.wakers });
    return this.#ownSearches;
  }

  /** Never rejects. Resolves with undefined if the claim should be left to expire. */
  async run(run: WorkflowFunction<never, unknown, unknown>): Promise<QueueOutcome | undefined> {
    const { context } = this.definition;
    const { listeners } = context.state(RunStores);
    const onMessage = (): void => {
      this.listsAtClaim.discard();
      if (this.journal !== undefined) this.journal.isStale = true;
      this.#wake();
    };
    const onDrain = { handleEvent: this.#wake };
    listeners.set(this.jobId, onMessage);
    onAbort(this.#worker.draining, onDrain);
    this.#claim.onInterrupt = (kind, reason) => this.#interrupt(kind === 'shutdown', reason);
    try {
      await context.serverClock.refresh();
      const isResumed = await this.#resume();
      if (!isResumed) await this.#load();
      if (this.journal.follows.journal === 0) this.#claim.recordWait();
      if (this.journal.usage > 1) return this.#oversized();
      if (this.data.parent !== undefined) {
        if (this.journal.follows.journal === 0) await checkParent(this);
        const release = await earlyRelease(this);
        if (release !== undefined) return release;
      }
      // An attempt that has crashed may have left chunks behind.
      if (this.#claim.job.crashes > 0) await this.output.load();
      this.#host.onDefect = this.#wake;
      this.progress.onChange = () => this.#saveProgress();
      if (this.journal.events.ended.length > 0) this.#searches.removeLeftovers(this.#claim.job.crashes > 0);
      if (isResumed) this.kernel.unblock();
      if (!isResumed) await startFunction(this, this.#host, run, this.#claim.job.crashes > 0);
      const outcome = await this.#loop();
      this.#claim.history.setRetried(this.#nowMs, this.journal.summary.retriedError);
      if (this.#output !== undefined)
        await this.#output.close(
          this.kernel.end?.kind === 'failed' || this.journal.messages.cancellation !== undefined,
        );
      return outcome;
    } catch (error) {
      if (error instanceof Orphaned) return orphanOutcome(this);
      if (error instanceof OrphanInTheWay) return { kind: 'release', delayMs: this.#worker.pollMs, yieldsSlot: true };
      if (error instanceof Terminated) return { kind: 'fail', error: 'terminate() has not finished: call it again' };
      // The error of a cancellation is a refusal too, and must not be taken for the refusal of an oversized write.
      if (this.#claim.interruption === 'cancelled') return RELEASE;
      if (error instanceof Postponed) return postponedOutcome(this, error);
      if (isCallbackFailure(error))
        return { ...callbackOutcome(this, this.#claim.job, error), follows: this.journal?.follows };
      const isHandedBack = this.#failure?.error === error || context.shutdown.closing.aborted;
      if (isLasting(error) || error instanceof KeyDeadlock || !(isHandedBack || isEngineError(error)))
        return this.#stuck({ why: reasonOf(error), error: errorDetailsOf(error) });
      return this.#claim.interruption === 'lost' ? undefined : RELEASE;
    } finally {
      this.#interrupt(false, undefined);
      this.#gate?.close();
      offAbort(this.#worker.draining, onDrain);
      if (listeners.get(this.jobId) === onMessage) listeners.delete(this.jobId);
    }
  }

  checkClaim(): void {
    if (this.definition.context.env.clock.monotonic() - this.#claim.renewedAt >= this.ttlMs)
      this.#interrupt(false, claimLost());
  }

  prepareTransaction(hasConflicted: boolean): Promise<void> {
    return this.journal.persist(() => this.#claim.prepareTransaction(hasConflicted));
  }

  append(entry: Entry): Promise<void> {
    const write = (): Promise<void> => this.journal.append(entry, this.#host.restart !== undefined);
    const written = 'call' in entry && entry.call.type === 'waitFor' ? this.#searches.append(entry, write) : write();
    this.#trackWrite(written);
    if (entry.kind === 'abandoned' && this.#host.taskOf(entry.call)?.limits) this.#track(this.gate.abandon(entry.call));
    // A step that is given up between its attempts may have emitted chunks under an earlier claim.
    if ('call' in entry && entry.call.type === 'step')
      this.outputIf(entry.kind === 'abandoned' && entry.tookMs === undefined)?.confirm(entry, written);
    return written;
  }

  attempted(entry: CallEntry): void {
    this.#host.kernel.attempted(entry);
  }

  leave(call: WorkflowCallId): void {
    this.kernel.block(call, this.#nowMs + LEFT_MS, false);
  }

  reserve(call: WorkflowCallId): Promise<Reservation> {
    if (this.isOver) return Promise.reject(claimLost());
    this.#host.kernel.committing(call, this.#nowMs);
    this.#wake();
    return new Promise((resolve) => this.#commits.push(resolve));
  }

  #saveProgress(): void {
    this.#claim.progress = this.progress.take(this.definition.context.values) ?? this.#claim.progress;
  }

  readonly #wake = (): void => this.#pause.wake();

  /** Whether the function is dropped after every record, so that a test exercises its replay. */
  get #repeats(): boolean {
    return this.definition.context.sandbox?.repeats === true;
  }

  get #nowMs(): number {
    return Math.floor(this.definition.context.serverClock.now());
  }

  /** Continues with the function that this worker has kept, if it still matches what is stored. */
  async #resume(): Promise<boolean> {
    const kept = this.#worker.cache.take(this.jobId);
    if (kept?.data !== this.#claim.job.data) return false;
    this.#host = kept.host;
    this.journal = kept.journal;
    this.#seenBefore = kept.journal.seen;
    return kept.journal.resume(this);
  }

  #load(): Promise<void> {
    const { definition, store } = this;
    this.#host = new FunctionHost(definition.context.env, checkerOf(definition, store));
    // A child records its return. Otherwise a cancellation could change the outcome that its parent has been told.
    this.#host.kernel.recordsReturn = this.data.parent !== undefined;
    this.journal = new Journal(this, this.#host.kernel);
    return this.journal.load((calls) => checkParent(this).then(() => this.output.forget(calls)));
  }

  /** @param isGraceful Whether the steps that still succeed are recorded. */
  #interrupt(isGraceful: boolean, reason: unknown): void {
    if (isGraceful) this.#halt ??= () => RELEASE;
    else {
      this.isOver = true;
      for (const resolve of this.#commits.splice(0)) resolve(Promise.reject(claimLost()));
    }
    for (const step of this.#steps.values()) step.interrupt('stopped', reason ?? claimLost());
    if (!isGraceful && reason !== undefined) this.#failure ??= { error: reason };
    this.#wake();
  }

  async #loop(): Promise<QueueOutcome> {
    const { kernel } = this.#host;
    // One read between two decisions is enough. More would let a stream of signals hold up the run.
    for (let hasRefreshed = false; ;) {
      if (this.#failure !== undefined) throw this.#failure.error;
      if (this.#writes > 0) await this.#pause.until(Infinity);
      else if (this.journal.isStale && !hasRefreshed) {
        await this.journal.refresh();
        hasRefreshed = true;
      } else {
        hasRefreshed = false;
        const isIdle = this.#inFlight === 0 && !kernel.hasAttempts;
        const outcome = await this.#advance(kernel.next(this.#nowMs), isIdle);
        if (outcome !== undefined) return outcome;
      }
    }
  }

  #advance(progress: WorkflowProgress<ErrorDetails>, isIdle: boolean): Next {
    if (progress.kind === 'stuck') return progress.isPause ? this.#paused(progress) : this.#stuck(progress);
    if (this.#repeats && isIdle && this.journal.hasWritten) return RELEASE;
    const deliveries = progress.kind === 'effects' ? progress.effects.filter(isDelivery) : [];
    this.#hasCaughtUp ||= deliveries.length === 0;
    if (this.#hasCaughtUp) this.#saveProgress();
    if (progress.kind === 'finished') return isIdle ? this.#finish(progress) : this.#waitUntil(undefined);
    if (deliveries.length > 0) return this.#deliver(deliveries);
    this.#checkLimits();
    if (this.#halt !== undefined && isIdle) return this.#halt();
    if (progress.kind === 'effects' && progress.effects[0]?.kind === 'search')
      return this.#searches.search(progress.effects[0]);
    if (progress.kind === 'effects')
      return isIdle ? this.#beginWaits(progress.effects) : void this.#act(progress.effects);
    if (progress.untilMs !== undefined && progress.untilMs <= this.#nowMs) this.journal.isStale = true;
    if (this.journal.isStale) return undefined;
    return isIdle && progress.kind === 'waiting' ? this.#suspend(progress.untilMs) : this.#waitUntil(progress.untilMs);
  }

  async #deliver(deliveries: readonly Delivery[]): Promise<undefined> {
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
    if (this.#worker.draining.aborted && effects.some(({ kind }) => kind === 'run')) this.#halt ??= () => RELEASE;
    const spawns = [];
    for (const effect of this.journal.continued === undefined ? effects : spawnsLast(effects)) {
      if (this.journal.continued !== undefined && recordKept(this, this.journal.continued, effect)) continue;
      if (effect.kind === 'record') void this.append(effect.entry);
      else if (effect.kind === 'commit') this.#commits.shift()!(this.#reserveNow());
      else if (effect.kind === 'interrupt') {
        const step = this.#steps.get(workflowCallKey(effect.call));
        step?.interrupt('cancelled', cancellationOf(effect.call, effect.error));
        if (effect.isDetached) step?.detach();
      } else if (this.#halt !== undefined) {
        if (effect.kind === 'run') this.leave(effect.call);
      } else if (effect.kind === 'cancel') this.#track(this.#children.cancel(effect));
      else if (effect.kind === 'spawn') spawns.push({ ...effect, spec: this.#host.taskOf(effect.call).child! });
      else if (effect.kind === 'run') this.#attempt(effect);
    }
    if (spawns.length > 0) this.#track(this.#children.start(spawns));
  }

  #attempt(request: StepRequest): void {
    const key = workflowCallKey(request.call);
    const task = this.#host.taskOf(request.call);
    const step = new StepAttempt(this, task, request);
    this.#steps.set(key, step);
    this.#track(
      task.inContext!(() => step.run()),
      () => this.#steps.get(key) === step && this.#steps.delete(key),
    );
  }

  async #reserveNow(): Promise<Reservation> {
    this.#writes++;
    const reservation = await this.journal.reserve();
    const { end } = reservation;
    // The callers end each reservation once.
    reservation.end = () => {
      end();
      this.#writes--;
      this.#wake();
    };
    return reservation;
  }

  #track(work: Promise<unknown>, onEnd?: () => void): void {
    this.#inFlight++;
    const end = (): void => {
      this.#inFlight--;
      onEnd?.();
      this.#wake();
    };
    work.then(end, (error: unknown) => {
      if (error instanceof Postponed) this.#halt ??= () => postponedOutcome(this, error);
      else this.#failure ??= { error };
      end();
    });
  }

  #trackWrite(written: Promise<void>): void {
    this.#writes++;
    this.#track(written, () => this.#writes--);
  }

  #checkLimits(): void {
    const { context, name } = this.definition;
    if (this.journal.usage > 1) this.#halt ??= () => this.#oversized();
    else if (this.journal.usage > 0.5) {
      const message = `run ${this.id} of workflow ${name} has used half of its ${this.#limit}: call wf.restart(), split it into child workflows, or return smaller results`;
      context.warnings.once('QUORATE_WORKFLOW', message, { key: `limit ${name}/${this.id}` });
    }
  }

  get #limit(): string {
    const { entriesMax, sizeMaxBytes } = this.definition;
    const isCount = this.journal.count / entriesMax >= this.journal.sizeBytes / sizeMaxBytes;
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
  async #waitUntil(untilMs: number | undefined): Promise<undefined> {
    const { env, serverClock } = this.definition.context;
    const { pollMs } = this.#worker;
    const now = env.clock.monotonic();
    const dueAt = untilMs === undefined ? Infinity : now + Math.ceil(untilMs - serverClock.now());
    const at = this.#halt === undefined ? Math.min(dueAt, (Math.floor(now / pollMs) + 1) * pollMs) : dueAt;
    if (at > now) await this.#pause.until(at);
    if (env.clock.monotonic() < at) return;
    this.journal.isStale = true;
    for (const step of this.#steps.values()) step.announce(pollMs);
  }

  /** Usually the run has nothing more to do, and its settlement carries the entries. */
  #beginWaits(effects: readonly Effect[]): Next {
    const { journal, kernel } = this;
    const isPlain = !kernel.hasChildren && !journal.isStale && journal.continued === undefined && !this.#repeats;
    const entries = isPlain ? waitsBegunBy(effects) : undefined;
    const unsent = entries && journal.anticipate(entries);
    if (unsent === undefined) return void this.#act(effects);
    const next = kernel.next(this.#nowMs);
    this.#checkLimits();
    const isResting = next.kind === 'waiting' && (next.untilMs ?? Infinity) > this.#nowMs + SHORT_WAIT_MS;
    if (isResting && this.#halt === undefined) return this.#suspend(next.untilMs, unsent);
    this.#trackWrite(journal.send(unsent));
    return next.kind === 'effects' ? this.#advance(next, false) : undefined;
  }

  #suspend(untilMs: number | undefined, unsent?: JournalWrite): Promise<QueueOutcome> {
    this.#gate?.close();
    const run = { data: this.#claim.job.data, host: this.#host, journal: this.journal, children: this.#children };
    return suspend(this, { ...run, cache: this.#worker.cache, seenBefore: this.#seenBefore, untilMs, unsent });
  }

  #finish(finished: Progress<'finished'>): Promise<QueueOutcome> {
    return endRun(this, this.#host, finished, (parent, outcome) =>
      this.#children.report(parent, outcome, this.#worker.keepMs),
    );
  }

  /**
   * The entry tells a redrive that the run has stopped at a failure, and at which. It must be the last one, although
   * the calls in flight may record something while it is being written.
   */
  async #paused(defect: Defect): Promise<QueueOutcome> {
    while (this.journal.lastKind !== 'paused' || this.#writes > 0)
      await this.append({ kind: 'paused', error: defect.error!, causes: defect.causes, atMs: this.#nowMs });
    return this.#stuck(defect);
  }

  #stuck(defect: Defect): QueueOutcome {
    return { ...stuckOutcome(this, defect), follows: this.journal?.follows };
  }
}
