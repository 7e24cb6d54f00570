/**
 * One claim of a run: resumes or replays its function, and drives the kernel until the run waits, finishes or is stuck.
 * One loop looks at the current state, performs the next action, and repeats.
 */
import { EarliestTimer, WakeableWait } from '@quorate/env/async';
import { Instant, offAbort, onAbort } from '@quorate/patterns/base';
import type { WorkflowCallId, WorkflowProgress, WorkflowReplay } from '@quorate/patterns/workflow';
import type { JournalWrite } from '../../../ports/journal-store.ts';
import type { QueueOutcome } from '../../../ports/queue-store.ts';
import type { ErrorDetails } from '../../../runtime/errors/error-details.ts';
import { microtasksDrained } from '../../../runtime/process/microtasks.ts';
import { type HeldJob, RELEASE } from '../../queue/worker/attempt.ts';
import type { Definition } from '../definition/options.ts';
import type { WorkflowFunction } from '../definition/scope.ts';
import type { CallEntry, Entry, RunData } from '../storage/format/run.ts';
import { type RunStore, RunStores } from '../storage/run-store.ts';
import { Children } from './children/children.ts';
import { checkParent, earlyRelease } from './children/family-writes.ts';
import { type Effect, type ExecutingRun, executeEffects } from './effects.ts';
import { stuckOutcome } from './endings.ts';
import { errorOutcome } from './error-outcome.ts';
import { EventSearches } from './events/searches.ts';
import type { Wakers } from './events/wakers.ts';
import { type Defect, type Delivery, deliveriesOf, FunctionHost } from './function/function-host.ts';
import type { RunProgress } from './function/progress.ts';
import { endRun } from './handover.ts';
import { claimLost, Journal, type Reservation } from './journal/journal.ts';
import { checkLimits, oversizedOutcome } from './journal/journal-limits.ts';
import { ListsAtClaim } from './journal/lists-at-claim.ts';
import { checkerOf, startFunction } from './opening.ts';
import { OutputWriter } from './output/writer.ts';
import { PendingWork } from './pending-work.ts';
import type { RunCache } from './run-cache.ts';
import { StepGate } from './steps/step-gate.ts';
import { SHORT_WAIT_MS, suspend, waitsBegunBy } from './suspension.ts';
import { unknownPatchOutcome } from './unknown-patch.ts';

/**
 * How long `leave()` postpones an attempt of a step: long enough that it cannot start under the present claim. The
 * run's next claim starts the attempt without waiting for this time.
 */
const LEFT_MS = 86_400_000;
/** After this many deliveries of outcomes to the function, the activation yields so that other work can run. */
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

/** The result of one pass of `Activation`'s loop: the outcome that ends the claim, or undefined to continue. */
type Next = QueueOutcome | Promise<QueueOutcome | undefined> | undefined;
type Progress<Kind> = WorkflowProgress<ErrorDetails> & { readonly kind: Kind };

export class Activation implements ExecutingRun {
  readonly definition: Definition;
  readonly store: RunStore;
  readonly id: string;
  readonly jobId: string;
  readonly claimId: string;
  readonly ttlMs: number;
  readonly data: RunData;
  readonly listsAtClaim: ListsAtClaim;
  readonly children: Children;
  readonly work: PendingWork;
  isOver = false;
  journal!: Journal;
  host!: FunctionHost;
  readonly #worker: WorkerState;
  readonly #claim: HeldJob;
  readonly #pause: WakeableWait;
  /** Consecutive steps wait for the same poll, so they share this timer. */
  readonly #pollTimer: EarliestTimer;
  /** The monotonic time at which the loop's present wait ends. Infinity if it has none. */
  #pollAt: number = Number.POSITIVE_INFINITY;
  /**
   * How many records of the inbox the run had read at its last suspension. Infinity if the run was not in this worker's
   * cache.
   */
  #seenBefore: number = Number.POSITIVE_INFINITY;
  #deliveries = 0;
  /**
   * Set once the function has received the outcomes that were already in the journal when this claim began. Until then,
   * the function is being replayed, so the loop does not save its progress.
   */
  #hasCaughtUp = false;
  #hasUnknownPatch = false;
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
    this.#pollTimer = new EarliestTimer(this.definition.context.env, this.#wake);
    this.work = new PendingWork(this, this.#wake);
    this.children = new Children(this);
  }

  readonly describe: HeldJob['describe'] = () => this.#claim.describe();

  get caller(): HeldJob['caller'] {
    return this.#claim.caller;
  }

  get orderedKey(): string | undefined {
    return this.data.isOrdered && this.#claim.job.key;
  }

  get kernel(): WorkflowReplay<ErrorDetails> {
    return this.host.kernel;
  }

  get progress(): RunProgress {
    return this.host.progress;
  }

  get output(): OutputWriter {
    this.#output ??= new OutputWriter(this, (promise) => this.work.track(promise));
    return this.#output;
  }

  outputIf(isNeeded: boolean): OutputWriter | undefined {
    return isNeeded ? this.output : this.#output;
  }

  get gate(): StepGate {
    this.#gate ??= new StepGate(this, (promise) => this.work.track(promise));
    return this.#gate;
  }

  get #searches(): EventSearches {
    const tracking = { track: this.work.track.bind(this.work), trackWrite: this.work.trackWrite.bind(this.work) };
    this.#ownSearches ??= new EventSearches(this, this.host, { ...tracking, wakers: this.#worker.wakers });
    return this.#ownSearches;
  }

  /**
   * Executes the run, and never rejects. Resolves with the outcome of the claim, or with undefined if the claim should
   * be left to expire.
   */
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
      const resuming = this.#resume();
      const isResumed = resuming !== undefined && (await resuming);
      if (!isResumed) await this.#load();
      this.kernel.markEarlier();
      if (this.journal.follows.journal === 0) this.#claim.recordWait();
      if (this.journal.usage > 1) return oversizedOutcome(this);
      if (this.data.parent !== undefined) {
        if (this.journal.follows.journal === 0) await checkParent(this);
        const release = await earlyRelease(this);
        if (release !== undefined) return release;
      }
      // A step that was running during a crash may have left chunks in the run's output. Load the output, so that the
      // `OutputWriter` knows which steps have emitted chunks.
      if (this.#claim.job.crashes > 0) await this.output.load();
      this.host.onDefect = this.#wake;
      this.progress.onChange = () => this.#saveProgress();
      if (this.journal.events.ended.length > 0) this.#searches.removeLeftovers(this.#claim.job.crashes > 0);
      if (isResumed) this.kernel.unblock();
      if (isResumed && this.#claim.job.crashes > 0) this.progress.repeat();
      if (!isResumed) await startFunction(this, this.host, run, this.#claim.job.crashes > 0);
      const outcome = await this.#loop();
      if (!this.#hasUnknownPatch) this.#claim.history.setRetried(this.#nowMs, this.journal.summary.retriedError);
      if (this.#output !== undefined)
        await this.#output.close(
          this.kernel.end?.kind === 'failed' || this.journal.messages.cancellation !== undefined,
        );
      return outcome;
    } catch (error) {
      return errorOutcome(this, this.#claim, error, this.#worker.pollMs);
    } finally {
      this.#interrupt(false, undefined);
      this.#pollTimer.clear();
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
    const written = 'call' in entry && entry.call.type === 'waitFor' ? this.#writeOfWait(entry) : this.#write(entry);
    this.work.trackWrite(written);
    if (entry.kind === 'abandoned' && this.host.taskOf(entry.call)?.limits)
      this.work.track(this.gate.abandon(entry.call));
    // `confirm` tells the output writer how a step has ended. Usually that matters only if this claim has a writer. The
    // exception is a step that was abandoned between two attempts, whose `abandoned` entry has no `tookMs`. Such a step
    // may have emitted chunks under an earlier claim, so the writer is created if necessary.
    if ('call' in entry && entry.call.type === 'step')
      this.outputIf(entry.kind === 'abandoned' && entry.tookMs === undefined)?.confirm(entry, written);
    return written;
  }

  #write(entry: Entry): Promise<void> {
    return this.journal.append(entry, this.host.restart !== undefined);
  }

  #writeOfWait(entry: CallEntry): Promise<void> {
    return this.#searches.append(entry, () => this.#write(entry));
  }

  attempted(entry: CallEntry): void {
    this.host.kernel.attempted(entry);
  }

  leave(call: WorkflowCallId): void {
    this.kernel.block(call, this.#nowMs + LEFT_MS, false);
  }

  reserve(call: WorkflowCallId): Promise<Reservation> {
    if (this.isOver) return Promise.reject(claimLost());
    this.host.kernel.committing(call, this.#nowMs);
    this.#wake();
    return new Promise((resolve) => this.work.commits.push(resolve));
  }

  #saveProgress(): void {
    this.#claim.progress = this.progress.take(this.definition.context.values) ?? this.#claim.progress;
  }

  readonly #wake = (): void => this.#pause.wake();

  /**
   * Whether the test sandbox releases the run after every record, so that tests exercise the replay of its function.
   */
  get #repeats(): boolean {
    return this.definition.context.sandbox?.repeats === true;
  }

  get #nowMs(): number {
    return Math.floor(this.definition.context.serverClock.now());
  }

  /**
   * Resumes the suspended function that this worker has cached. Returns undefined if the cache has none. Resolves
   * with false if the stored run no longer matches it.
   */
  #resume(): Promise<boolean> | undefined {
    const kept = this.#worker.cache.take(this.jobId);
    if (kept?.data !== this.#claim.job.data) return undefined;
    this.host = kept.host;
    this.journal = kept.journal;
    this.#seenBefore = kept.journal.seen;
    return kept.journal.resume(this);
  }

  #load(): Promise<void> {
    const { definition, store } = this;
    this.host = new FunctionHost(definition.context.env, checkerOf(definition, store));
    // A child records in its journal that its function has returned. Otherwise a later cancellation could change the
    // outcome that the child has already reported to its parent.
    this.host.kernel.recordsReturn = this.data.parent !== undefined;
    this.journal = new Journal(this, this.host.kernel);
    return this.journal.load((calls) => checkParent(this).then(() => this.output.forget(calls)));
  }

  /**
   * Interrupts the running steps, so that the claim can end.
   *
   * @param isGraceful Whether to wait for those steps, and to record the ones that still succeed.
   */
  #interrupt(isGraceful: boolean, reason: unknown): void {
    if (isGraceful) this.work.halt ??= () => RELEASE;
    else {
      this.isOver = true;
      for (const resolve of this.work.commits.splice(0)) resolve(Promise.reject(claimLost()));
    }
    for (const step of this.work.steps.values()) step.interrupt('stopped', reason ?? claimLost());
    if (!isGraceful && reason !== undefined) this.work.failure ??= { error: reason };
    this.#wake();
  }

  async #loop(): Promise<QueueOutcome> {
    const { kernel } = this.host;
    // The inbox is read at most once between two decisions of the kernel. Otherwise a constant stream of signals would
    // keep the loop reading, and the run could not advance.
    for (let hasRefreshed = false; ;) {
      if (this.work.failure !== undefined) throw this.work.failure.error;
      if (this.work.writes > 0) await this.#pause.until(Infinity);
      else if (this.journal.isStale && !hasRefreshed) {
        await this.journal.refresh();
        hasRefreshed = true;
      } else {
        hasRefreshed = false;
        const isIdle = this.work.inFlight === 0 && !kernel.hasAttempts;
        const next = this.#advance(kernel.next(this.#nowMs), isIdle);
        const outcome = next && (await next);
        if (outcome !== undefined) return outcome;
        if (this.#pollAt < Infinity) this.#pollIfDue();
      }
    }
  }

  #advance(progress: WorkflowProgress<ErrorDetails>, isIdle: boolean): Next {
    if (progress.kind === 'stuck') return progress.isPause ? this.#paused(progress) : this.stuck(progress);
    const deliveries = deliveriesOf(progress);
    this.#hasCaughtUp ||= deliveries === undefined;
    if (this.#hasCaughtUp) this.#saveProgress();
    // The function gets a new outcome first. Otherwise it would see every outcome only with `wf.isReplaying`.
    if (this.#repeats && isIdle && this.journal.hasWritten && deliveries === undefined) return RELEASE;
    if (progress.kind === 'finished') return isIdle ? this.#finish(progress) : this.#waitUntil(undefined);
    if (deliveries !== undefined) return this.#deliver(deliveries);
    checkLimits(this);
    if (this.work.halt !== undefined && isIdle) return this.work.halt();
    if (progress.kind === 'effects' && progress.effects[0]?.kind === 'search')
      return this.#searches.search(progress.effects[0]);
    if (progress.kind === 'effects')
      return isIdle ? this.#beginWaits(progress.effects) : this.#execute(progress.effects);
    if (progress.untilMs !== undefined && progress.untilMs <= this.#nowMs) this.journal.isStale = true;
    if (this.journal.isStale) return undefined;
    return isIdle && progress.kind === 'waiting' ? this.#suspend(progress.untilMs) : this.#waitUntil(progress.untilMs);
  }

  #execute(effects: readonly Effect[]): Next {
    executeEffects(this, effects, this.#worker.draining);
    // A synchronous step has ended by now. Give the others beside it a moment, so that quick ones share its write.
    return this.kernel.hasAttempts && this.work.steps.size > 0
      ? (microtasksDrained() as Promise<undefined>)
      : undefined;
  }

  #deliver(deliveries: readonly Delivery[]): Promise<undefined> {
    const endsSlice = ++this.#deliveries % DELIVERIES_PER_SLICE === 0;
    if (endsSlice || this.work.steps.size > 0) return this.#deliverLater(deliveries, endsSlice);
    return this.host.deliver(deliveries);
  }

  async #deliverLater(deliveries: readonly Delivery[], endsSlice: boolean): Promise<undefined> {
    const { context, name } = this.definition;
    if (endsSlice)
      await context.handlers.run(
        { feature: 'workflow', name, isAtLeastOnce: false, asyncContext: 'current' },
        () => {},
      );
    // Let the pending promise callbacks of running steps finish first. If one ran during the function's turn, its `wf`
    // calls would be mistaken for calls of the function.
    if (this.work.steps.size > 0) await microtasksDrained();
    await this.host.deliver(deliveries);
  }

  /**
   * Waits until the loop is woken, `untilMs` has come, or the inbox is due to be polled for messages from other
   * processes. Polls happen at multiples of `pollMs`, so that all runs of a worker share one request.
   */
  #waitUntil(untilMs: number | undefined): Next {
    const { env, serverClock } = this.definition.context;
    const { pollMs } = this.#worker;
    const now = env.clock.monotonic();
    const dueAt = untilMs === undefined ? Infinity : now + Math.ceil(untilMs - serverClock.now());
    const at = this.work.halt === undefined ? Math.min(dueAt, (Math.floor(now / pollMs) + 1) * pollMs) : dueAt;
    this.#pollAt = at;
    if (at <= now) return undefined;
    if (at < Infinity) this.#pollTimer.arm(Instant.of(at));
    return this.#pause.until(Infinity) as Promise<undefined>;
  }

  /** Call this after `#waitUntil`. If its time has come, the inbox is read, and long steps record their start. */
  #pollIfDue(): void {
    const isDue = this.definition.context.env.clock.monotonic() >= this.#pollAt;
    this.#pollAt = Infinity;
    if (!isDue) return;
    this.journal.isStale = true;
    for (const step of this.work.steps.values()) step.announce(this.#worker.pollMs);
  }

  /**
   * Executes the kernel's effects. Call it only when no other work is in flight. If the effects only begin sleeps and
   * receives, the run can usually be suspended immediately. In that case, the request that releases the job also stores
   * the journal entries of those calls, which saves a write.
   */
  #beginWaits(effects: readonly Effect[]): Next {
    const { journal, kernel } = this;
    const isPlain = !kernel.hasChildren && !journal.isStale && journal.continued === undefined && !this.#repeats;
    const entries = isPlain ? waitsBegunBy(effects) : undefined;
    const unsent = entries && journal.anticipate(entries);
    if (unsent === undefined) return this.#execute(effects);
    const next = kernel.next(this.#nowMs);
    checkLimits(this);
    const isResting = next.kind === 'waiting' && (next.untilMs ?? Infinity) > this.#nowMs + SHORT_WAIT_MS;
    if (isResting && this.work.halt === undefined) return this.#suspend(next.untilMs, unsent);
    this.work.trackWrite(journal.send(unsent));
    return next.kind === 'effects' ? this.#advance(next, false) : undefined;
  }

  #suspend(untilMs: number | undefined, unsent?: JournalWrite): Promise<QueueOutcome> {
    this.#gate?.close();
    const run = { data: this.#claim.job.data, host: this.host, journal: this.journal, children: this.children };
    return suspend(this, { ...run, cache: this.#worker.cache, seenBefore: this.#seenBefore, untilMs, unsent });
  }

  #finish(finished: Progress<'finished'>): Promise<QueueOutcome> {
    return endRun(this, this.host, finished, (parent, outcome) =>
      this.children.report(parent, outcome, this.#worker.keepMs),
    );
  }

  /**
   * Makes the run stuck after its function has failed under `whenFailed: 'stuck'`. It first appends a `paused` entry,
   * which records the failure for a later redrive. That entry must be the last in the journal, so it is appended again
   * if a call in flight has recorded something meanwhile.
   */
  async #paused(defect: Defect): Promise<QueueOutcome> {
    while (this.journal.lastKind !== 'paused' || this.work.writes > 0)
      await this.append({ kind: 'paused', error: defect.error!, causes: defect.causes, atMs: this.#nowMs });
    return this.stuck(defect);
  }

  stuck(defect: Defect): QueueOutcome {
    this.#hasUnknownPatch = defect.unknownPatch !== undefined;
    if (this.#hasUnknownPatch) return unknownPatchOutcome(this, this.#claim, defect);
    return { ...stuckOutcome(this, defect), follows: this.journal?.follows };
  }
}
