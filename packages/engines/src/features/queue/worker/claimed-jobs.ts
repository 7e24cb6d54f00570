/**
 * The jobs that one worker has claimed. Each moves through these stages, and its claim is renewed in all of them:
 *
 *     prefetched → running → ended (its settlement is unconfirmed) → forgotten
 *
 * A job that may be crashing its workers is `isolating` instead of prefetched, until its `Trial` lets it start.
 *
 * One timer checks the deadlines of all jobs, so a short job needs neither its own timer nor a renewal.
 */

import { after } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import { type QueueOutcome, SUSPECT_CRASHES } from '../../../ports/queue-store.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { Suspects } from '../../../runtime/handlers/suspects.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import type { QueueBatchHandler } from '../job.ts';
import { cancellation } from '../results.ts';
import { type Attempt, type OutcomeHandler, RELEASE, type WorkerConfig } from './attempt.ts';
import { Batch } from './batch.ts';
import { hasCrashedAlone, needsIsolation, noteAfter } from './crashes.ts';
import { crashFailureOf, failureOf } from './outcomes.ts';
import { Prefetch } from './prefetch.ts';
import { Trial } from './trial.ts';

const TICK_MAX_MS = 100;
/** A prefetched job that has not started after this time is released, because another worker may be idle. */
const PREFETCHED_MAX_MS = 500;
/** The share of `ttlMs` by which `#headStartMs` delays a suspect. */
const HEAD_START_SHARE = 1 / 50;

/** One call of the handler. It counts towards `concurrentMax` until all its jobs have ended. */
interface Call {
  jobsLeft: number;
  /** The permission from `Suspects.tryEnter` to run this call. Disposing of it tells `Suspects` that the call ended. */
  readonly permission: Disposable | undefined;
}

export class ClaimedJobs<Tx> {
  /**
   * The attempts that have an `outcome`, in the order of their ends. The worker sends the first ones to the store, and
   * calls `forget` once the store has confirmed them.
   */
  readonly ended: Attempt<Tx>[] = [];
  readonly #prefetched = new Set<Attempt<Tx>>();
  /**
   * A single iterator over `#prefetched`, which is reused and never advanced past the end. A new iterator for each job
   * would have to skip the set's deleted entries again.
   */
  readonly #nextPrefetched = this.#prefetched.values();
  readonly #isolating = new Set<Attempt<Tx>>();
  readonly #running = new Map<Attempt<Tx>, Call>();
  readonly #prefetch: Prefetch;
  readonly #config: WorkerConfig<Tx>;
  readonly #suspects: Suspects;
  readonly #onChange: () => void;
  readonly #onRoom: () => void;
  readonly #tickMs: number;
  /**
   * How long the worker treats a claim as valid after a renewal. It is slightly less than `ttlMs`, so that a handler is
   * interrupted before another worker can claim its job.
   */
  readonly #validMs: number;
  #timer: Disposable | undefined;
  #calls = 0;
  #isRenewing = false;
  /** When this worker last started a suspect. */
  #suspectAt: number = Number.NEGATIVE_INFINITY;
  /** It lasts until the store has confirmed the outcome of its attempt. */
  #trial: Trial<Tx> | undefined;
  /** Set while the job of `#trial` waits for a running call to end, because `concurrentMax` is reached. */
  #onFreeSlot: (() => void) | undefined;
  readonly #interrupter: Disposable | undefined;
  /** True while the worker must claim no jobs, because this process is running a suspect in isolation. */
  #isHeldBack = false;

  /**
   * @param onChange Called when a job has ended, unless others have ended too and more are about to start.
   * @param onRoom Called when jobs may start that could not before.
   */
  constructor(config: WorkerConfig<Tx>, onChange: () => void, onRoom: () => void) {
    this.#onRoom = onRoom;
    this.#config = config;
    this.#suspects = Suspects.of(config.context.env);
    this.#prefetch = new Prefetch(config.context.memory.readAhead);
    this.#onChange = onChange;
    this.#tickMs = Math.min(TICK_MAX_MS, config.settings.ttlMs / 20);
    this.#validMs = config.settings.ttlMs - 2 * this.#tickMs;
    if (config.settings.isInternal) return;
    this.#interrupter = this.#suspects.onIsolation((reason) => {
      // Interrupting a trial could make two suspects interrupt each other forever.
      for (const attempt of this.#running.keys())
        if (attempt !== this.#trial?.attempt) attempt.interrupt('shutdown', reason);
    });
  }

  get isEmpty(): boolean {
    return this.#prefetched.size + this.#isolating.size + this.#running.size + this.ended.length === 0;
  }

  get runningCount(): number {
    return this.#running.size;
  }

  get hasPrefetched(): boolean {
    return this.#prefetched.size > 0;
  }

  /** How many more jobs to claim. */
  get room(): number {
    const { concurrentMax, sizeMax, queueConcurrentMax } = this.#config.settings;
    if (this.#isHeldBack || this.#onFreeSlot !== undefined) return 0;
    // Nothing is prefetched with `queueConcurrentMax`. A prefetched job would count towards that limit without running,
    // while another worker could run it.
    const callsAhead =
      queueConcurrentMax !== undefined ? 0 : Math.floor(this.#prefetch.size(concurrentMax * sizeMax) / sizeMax);
    return (concurrentMax - this.#calls + callsAhead) * sizeMax - this.#prefetched.size;
  }

  /** How many more jobs could start immediately. */
  get freeSlots(): number {
    const { concurrentMax, sizeMax } = this.#config.settings;
    return Math.min(this.room, (concurrentMax - this.#calls) * sizeMax - this.#prefetched.size);
  }

  add(attempts: readonly Attempt<Tx>[], mayStart: boolean): void {
    const now = this.#now;
    for (let at = 0; at < attempts.length; at++) {
      const attempt = attempts[at]!;
      attempt.since = attempt.receivedAt = now;
      this.#prefetched.add(attempt);
    }
    const crashed = this.#config.settings.isInternal ? [] : attempts.filter(({ job }) => job.crashes > 0);
    if (mayStart && crashed.length > 0) this.#screen(crashed);
    if (mayStart) this.#startJobs();
    else this.returnPrefetched();
    this.#watch();
  }

  /** Releases the claims of all jobs that have not started. */
  returnPrefetched(): void {
    for (const attempt of [...this.#prefetched, ...this.#isolating]) this.#end(attempt, RELEASE);
  }

  /** Forgets the first `count` attempts of `ended`. */
  forget(count: number): void {
    const trialAt = this.#trial === undefined ? -1 : this.ended.indexOf(this.#trial.attempt);
    this.ended.splice(0, count);
    if (trialAt >= 0 && trialAt < count) this.#endTrial();
  }

  /** Asks the running handlers to stop. */
  interrupt(reason: unknown): void {
    for (const attempt of this.#running.keys()) attempt.interrupt('shutdown', reason);
  }

  /** Releases the claims of the running jobs, without waiting for their handlers. */
  returnRunning(): void {
    for (const attempt of this.#running.keys()) this.#end(attempt, RELEASE);
  }

  /** Forgets all jobs and stops the timer. Any remaining claims are not released, so they expire. */
  clear(): void {
    for (const { permission } of this.#running.values()) permission?.[Symbol.dispose]();
    for (const stage of [this.#prefetched, this.#isolating, this.#running]) stage.clear();
    this.ended.length = 0;
    this.#endTrial();
    this.#interrupter?.[Symbol.dispose]();
    this.#calls = 0;
    this.#timer?.[Symbol.dispose]();
  }

  get #now(): Instant {
    return this.#config.context.env.clock.monotonic();
  }

  /**
   * Handles newly claimed jobs that have crashed before. It dead-letters those that are known to crash their workers.
   * It then begins the trial of a job that needs isolation, or puts that job off if the process has another trial.
   */
  #screen(crashed: readonly Attempt<Tx>[]): void {
    const { settings } = this.#config;
    for (const each of crashed)
      if (hasCrashedAlone(each.job, each.history.isolation)) this.#end(each, crashFailureOf(each));
    // This process may be about to crash, and a crash counts against every claimed job. A job that is only prefetched
    // could therefore wrongly become a suspect. So if more jobs are claimed than can start now, release all that have
    // not started, and reset the prefetch size.
    if (this.#prefetched.size > (settings.concurrentMax - this.#calls) * settings.sizeMax) {
      this.#prefetch.reset();
      for (const attempt of this.#prefetched) this.#end(attempt, RELEASE);
    }
    for (const attempt of crashed) {
      if (!needsIsolation(attempt.job, attempt.history.isolation) || !this.#prefetched.has(attempt)) continue;
      const reservation = this.#suspects.tryOpenTrial();
      // Without the delay, this job would be claimed again immediately, and would block the suspects behind it.
      if (reservation === undefined) this.#end(attempt, { kind: 'release', delayMs: Math.ceil(settings.ttlMs / 2) });
      else void this.#try(new Trial(attempt, reservation, () => this.#renewNow(attempt)));
    }
  }

  /** Dead-letters the job of a trial, or starts it in isolation. Never rejects. */
  async #try(trial: Trial<Tx>): Promise<void> {
    const { attempt } = trial;
    this.#trial = trial;
    this.#prefetched.delete(attempt);
    this.#isolating.add(attempt);
    const verdict = await trial.prepare(() => this.#freeSlot());
    if (!this.#isolating.has(attempt)) return;
    if (verdict === 'culprit') return this.#end(attempt, crashFailureOf(attempt));
    attempt.since = this.#now;
    if (this.#hasExpired(attempt)) return this.#end(attempt, RELEASE);
    this.#onFreeSlot = undefined;
    this.#isolating.delete(attempt);
    this.#start([attempt], undefined);
    this.#onRoom();
  }

  /** Resolves when the handler can be called once more. No other job starts until the job of the trial has. */
  #freeSlot(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#onFreeSlot = resolve;
    if (this.#calls < this.#config.settings.concurrentMax) resolve();
    return promise;
  }

  /** Stores the history of `attempt`, after any renewal that is in flight. */
  async #renewNow(attempt: Attempt<Tx>): Promise<void> {
    await attempt.renewal;
    attempt.renewal = this.#extend([attempt], this.#now);
    await attempt.renewal;
  }

  #endTrial(): void {
    const trial = this.#trial;
    if (trial === undefined) return;
    this.#trial = undefined;
    this.#onFreeSlot?.();
    this.#onFreeSlot = undefined;
    trial[Symbol.dispose]();
    this.#onRetry();
  }

  readonly #onRetry = (): void => {
    this.#isHeldBack = false;
    this.#onRoom();
  };

  #startJobs(): void {
    const { settings } = this.#config;
    while (this.#calls < settings.concurrentMax && this.#prefetched.size > 0 && this.#onFreeSlot === undefined) {
      const attempts = this.#takePrefetched();
      if (attempts === undefined) continue;
      if (settings.isInternal) {
        this.#start(attempts, undefined);
        continue;
      }
      let crashes = 0;
      for (let at = 0; at < attempts.length; at++) crashes = Math.max(crashes, attempts[at]!.job.crashes);
      const permission = this.#suspects.tryEnter(crashes, settings.ttlMs, this.#onRetry);
      if (permission !== undefined)
        this.#start(attempts, permission, crashes < SUSPECT_CRASHES ? 0 : this.#headStartMs());
      else {
        // The process may not start these jobs now, because it is running a suspect. Release them: another worker may
        // be able to run them, and a crash of this process would count against them.
        for (const attempt of attempts) this.#end(attempt, RELEASE);
        this.#isHeldBack ||= crashes < SUSPECT_CRASHES;
      }
    }
  }

  /**
   * The claims of one crash expire together, so all workers of the process claim their suspects at the same moment. The
   * first suspect waits until the others are released, or each of its crashes would count against them too.
   */
  #headStartMs(): number {
    const { ttlMs } = this.#config.settings;
    const isFirst = this.#now - this.#suspectAt > ttlMs / 2;
    this.#suspectAt = this.#now;
    return isFirst ? HEAD_START_SHARE * ttlMs : 0;
  }

  /** Whether the claim may have expired, as after a pause of this process. Another worker may then have the job. */
  #hasExpired({ renewedAt }: Attempt<Tx>, now: Instant = this.#now): boolean {
    return now - renewedAt >= this.#validMs;
  }

  /** Returns up to `sizeMax` prefetched jobs for one call of the handler. Releases any whose claim may have expired. */
  #takePrefetched(): Attempt<Tx>[] | undefined {
    // A literal has the exact size, whereas the first `push` to an empty array reserves 17 elements.
    let attempts: Attempt<Tx>[] | undefined;
    const now = this.#now;
    while ((attempts?.length ?? 0) < Math.min(this.#config.settings.sizeMax, this.#prefetched.size)) {
      const attempt = this.#nextPrefetched.next().value!;
      attempt.since = now;
      if (this.#hasExpired(attempt, now)) this.#end(attempt, RELEASE);
      else if (attempts === undefined) attempts = [attempt];
      else attempts.push(attempt);
    }
    return attempts;
  }

  #start(attempts: readonly Attempt<Tx>[], permission: Disposable | undefined, delayMs = 0): void {
    const call: Call = { jobsLeft: attempts.length, permission };
    this.#calls++;
    for (let at = 0; at < attempts.length; at++) {
      this.#prefetched.delete(attempts[at]!);
      this.#running.set(attempts[at]!, call);
    }
    if (delayMs === 0) this.#call(attempts);
    else this.#callAfter(delayMs, attempts);
  }

  #callAfter(delayMs: number, attempts: readonly Attempt<Tx>[]): void {
    after(this.#config.context.env, delayMs, () => this.#call(attempts.filter((each) => this.#running.has(each))));
  }

  #call(attempts: readonly Attempt<Tx>[]): void {
    const { handler } = this.#config;
    if (attempts.length === 0) return;
    if (handler.kind === 'single') attempts[0]!.run(handler.run, this.#finish);
    else if (handler.kind === 'batch') this.#callBatch(handler.run, attempts);
    else this.#callInternal(handler.run, attempts[0]!);
  }

  #callBatch(handler: QueueBatchHandler<unknown, unknown, Tx>, attempts: readonly Attempt<Tx>[]): void {
    const batch = new Batch(this.#config, handler, attempts);
    for (const [position, attempt] of attempts.entries())
      attempt.run(
        (job) => batch.join(position, job),
        (_, outcome) => {
          batch.leave(position);
          this.#finish(attempt, outcome);
        },
      );
  }

  #callInternal(handler: OutcomeHandler, attempt: Attempt<Tx>): void {
    const ending = this.#config.settings.isInternal ? handler(attempt) : attempt.runToOutcome(handler);
    void ending.then((outcome) => this.#finish(attempt, outcome));
  }

  readonly #finish = (attempt: Attempt<Tx>, outcome: QueueOutcome | undefined): void => {
    attempt.tookMs ??= this.#now - attempt.since;
    // A job that has crashed before must not raise the prefetch size. The next jobs in the queue probably come from the
    // same crash, and if they were prefetched, another crash would count against them before they start.
    if (attempt.job.crashes === 0) this.#prefetch.finished(attempt.tookMs, attempt.job.data.length);
    this.#end(attempt, outcome);
    this.#startJobs();
  };

  /**
   * Moves an attempt to `ended`, or forgets it if `outcome` is undefined, so that its claim expires. Later calls for
   * the attempt do nothing, because a handler can still return after a timeout or a shutdown has ended its attempt.
   */
  #end(attempt: Attempt<Tx>, outcome: QueueOutcome | undefined): void {
    const call = this.#running.get(attempt);
    if (!this.#running.delete(attempt) && !this.#prefetched.delete(attempt) && !this.#isolating.delete(attempt)) return;
    if (call !== undefined && --call.jobsLeft === 0) {
      this.#calls--;
      call.permission?.[Symbol.dispose]();
      this.#onFreeSlot?.();
    }
    if (attempt === this.#trial?.attempt) this.#trial.end(outcome);
    attempt.outcome = outcome;
    if (outcome !== undefined) this.ended.push(attempt);
    else if (attempt === this.#trial?.attempt) this.#endTrial();
    // The worker has already been told of an earlier end, and waits for the prefetched jobs to start.
    if (this.ended.length <= 1 || this.#prefetched.size === 0) this.#onChange();
  }

  #watch(): void {
    if (this.isEmpty) return;
    this.#timer ??= this.#config.context.env.timers.at(Instant.add(this.#now, this.#tickMs), () => {
      this.#timer = undefined;
      this.#checkDeadlines();
      if (!this.#isRenewing) this.#renew();
      this.#watch();
    });
  }

  #checkDeadlines(): void {
    const now = this.#now;
    for (const attempt of this.#prefetched) {
      if (now - attempt.since < PREFETCHED_MAX_MS) break;
      this.#prefetch.reset();
      this.#end(attempt, RELEASE);
    }
    for (const attempt of this.#running.keys()) {
      if (this.#hasExpired(attempt, now)) this.#lose(attempt);
      if (attempt.job.crashes > 0) this.#noteIfLong(attempt, now);
      if (now - attempt.since < attempt.runMaxMs) continue;
      const error = new EngineError('timed-out', `the job ran for longer than its runMaxMs of ${attempt.runMaxMs} ms`);
      attempt.tookMs = now - attempt.since;
      attempt.interrupt('timeout', error);
      this.#end(attempt, failureOf(attempt, error));
    }
    this.#startJobs();
  }

  #noteIfLong({ job, history, since }: Attempt<Tx>, now: Instant): void {
    const { settings } = this.#config;
    const note = settings.isInternal ? undefined : noteAfter(job, history.isolation, now - since, settings.ttlMs);
    if (note !== undefined) history.isolation = note;
  }

  #lose(attempt: Attempt<Tx>): void {
    if (attempt.mayBeCompleted) return;
    const message = `the claim on job ${attempt.id} of queue ${this.#config.name} was not renewed in time`;
    attempt.interrupt('lost', new EngineError('lease-lost', message));
    if (this.#prefetched.has(attempt) || this.#isolating.has(attempt)) this.#end(attempt, RELEASE);
  }

  #renew(): void {
    const { settings } = this.#config;
    const sentAt = this.#now;
    const intervalMs = settings.ttlMs / 3;
    const all = [...this.#prefetched, ...this.#isolating, ...this.#running.keys(), ...this.ended];
    const isDue = all.some(({ renewedAt }) => sentAt - renewedAt >= intervalMs);
    // Once any claim is due for renewal, those that will be due soon are renewed with it, to save requests.
    const due = all.filter((each) => each.hasReport || (isDue && sentAt - each.renewedAt >= intervalMs / 2));
    if (due.length === 0) return;
    // If this worker lost a claim and claimed the same job again, `all` has two attempts for that job. Only the later
    // one can be renewed.
    const latest = new Map(all.toSorted((a, b) => a.renewedAt - b.renewedAt).map((each) => [each.job.id, each]));
    const attempts = due.filter((each) => latest.get(each.job.id) === each && !each.isLost && each.pin !== 'pinning');
    if (attempts.length === 0) return;
    for (const attempt of attempts) if (this.#running.has(attempt)) attempt.history.recordWorker();
    const renewal = this.#extend(attempts, sentAt);
    for (const attempt of attempts) attempt.renewal = renewal;
  }

  /** Renews the claims of `attempts` in one request, and interrupts those that are lost or cancelled. Never rejects. */
  async #extend(attempts: readonly Attempt<Tx>[], sentAt: Instant): Promise<void> {
    const { context, name, store, settings } = this.#config;
    const claims = attempts.map(({ claim }) => claim);
    this.#isRenewing = true;
    try {
      const extend = (): ReturnType<typeof store.extend> => store.extend(name, claims, settings.ttlMs);
      const response = await withTimeout(context.env, Math.min(settings.ttlMs / 3, REQUEST_TIMEOUT_MS), name, extend);
      const [lost, cancelled] = [new Set(response.lost), new Set(response.cancelled)];
      for (const [index, attempt] of attempts.entries()) {
        attempt.confirm(claims[index]!);
        attempt.isLost = lost.has(attempt.job.id);
        if (attempt.isLost) this.#lose(attempt);
        else attempt.renewedAt = sentAt;
        if (cancelled.has(attempt.job.id)) attempt.interrupt('cancelled', cancellation(name, attempt.id));
      }
    } catch {
      // The next tick tries again. The health monitor reports outages, and the worker's own requests report other
      // errors.
    } finally {
      this.#isRenewing = false;
    }
  }
}
