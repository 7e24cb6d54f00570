/**
 * The jobs that one worker has claimed. Each moves through these stages, and its claim is renewed in all of them:
 *
 *     prefetched → running → ended (its settlement is unconfirmed) → forgotten
 *
 * One timer watches all of them, so a short job costs neither a timer nor a renewal.
 */
import { Instant } from '@quorate/patterns/base';
import { type QueueOutcome, SUSPECT_CRASHES } from '../../ports/queue-store.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { type Attempt, RELEASE, type WorkerConfig } from './attempt.ts';
import { Batch } from './batch.ts';
import { Prefetch } from './prefetch.ts';
import { cancellation } from './results.ts';

const TICK_MAX_MS = 100;
/** A prefetched job that has not started after this time is returned, because another worker may be idle. */
const PREFETCHED_MAX_MS = 500;

/** One call of the handler. It counts towards `concurrentMax` until all its jobs have ended. */
interface Call {
  jobsLeft: number;
}

export class ClaimedJobs<Tx> {
  /** The worker sends these outcomes, and deletes each when the store has confirmed it. */
  readonly ended: Map<Attempt<Tx>, QueueOutcome> = new Map();
  readonly #prefetched = new Set<Attempt<Tx>>();
  /** It is never exhausted. A new iterator would pass over the deleted entries again for each job. */
  readonly #nextPrefetched = this.#prefetched.values();
  readonly #running = new Map<Attempt<Tx>, Call>();
  readonly #prefetch = new Prefetch();
  readonly #config: WorkerConfig<Tx>;
  readonly #onChange: () => void;
  readonly #tickMs: number;
  /** How long a claim is trusted. The margin lets a handler be interrupted before another worker can get its job. */
  readonly #validMs: number;
  #timer: Disposable | undefined;
  #calls = 0;
  #isRenewing = false;

  /** @param onChange Called when a job has ended. */
  constructor(config: WorkerConfig<Tx>, onChange: () => void) {
    this.#config = config;
    this.#onChange = onChange;
    this.#tickMs = Math.min(TICK_MAX_MS, config.settings.ttlMs / 20);
    this.#validMs = config.settings.ttlMs - 2 * this.#tickMs;
  }

  get isEmpty(): boolean {
    return this.#prefetched.size + this.#running.size + this.ended.size === 0;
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
    // A prefetched job would count towards the limit of the queue while another worker could run it.
    const callsAhead =
      queueConcurrentMax !== undefined ? 0 : Math.floor(this.#prefetch.size(concurrentMax * sizeMax) / sizeMax);
    return (concurrentMax - this.#calls + callsAhead) * sizeMax - this.#prefetched.size;
  }

  /** A worker holds one suspect at a time, so that the next crash counts against no other suspect. */
  get hasSuspect(): boolean {
    return [...this.#running.keys(), ...this.#prefetched].some(({ job }) => job.crashes >= SUSPECT_CRASHES);
  }

  add(attempts: readonly Attempt<Tx>[], mayStart: boolean): void {
    const now = this.#now;
    for (const attempt of attempts) {
      attempt.since = now;
      this.#prefetched.add(attempt);
      if (attempt.job.crashes < SUSPECT_CRASHES || this.#config.settings.isInternal) continue;
      attempt.suspectTurn = this.#config.context.suspects.tryEnter(attempt.job.crashes);
      // A crash counts against every claimed job, so a suspect must not wait here for its turn.
      if (attempt.suspectTurn === undefined) this.#end(attempt, RELEASE);
    }
    if (mayStart) this.#startJobs();
    else this.returnPrefetched();
    this.#watch();
  }

  returnPrefetched(): void {
    for (const attempt of this.#prefetched) this.#end(attempt, RELEASE);
  }

  /** Asks the running handlers to stop. */
  interrupt(reason: unknown): void {
    for (const attempt of this.#running.keys()) attempt.interrupt('shutdown', reason);
  }

  /** Returns the running jobs without waiting for their handlers. */
  returnRunning(): void {
    for (const attempt of this.#running.keys()) this.#end(attempt, RELEASE);
  }

  /** Leaves any remaining claims to expire. */
  clear(): void {
    for (const attempt of [...this.#prefetched, ...this.#running.keys()]) attempt.suspectTurn?.[Symbol.dispose]();
    for (const stage of [this.#prefetched, this.#running, this.ended]) stage.clear();
    this.#calls = 0;
    this.#timer?.[Symbol.dispose]();
  }

  get #now(): Instant {
    return this.#config.context.env.clock.monotonic();
  }

  #startJobs(): void {
    while (this.#calls < this.#config.settings.concurrentMax && this.#prefetched.size > 0) {
      const attempts = this.#takePrefetched();
      if (attempts.length > 0) this.#start(attempts);
    }
  }

  /** Returns the jobs for one call of the handler. */
  #takePrefetched(): Attempt<Tx>[] {
    const attempts: Attempt<Tx>[] = [];
    const now = this.#now;
    while (attempts.length < Math.min(this.#config.settings.sizeMax, this.#prefetched.size)) {
      const attempt = this.#nextPrefetched.next().value!;
      attempt.since = now;
      // After a pause of this process, another worker may already have the job.
      if (now - attempt.renewedAt >= this.#validMs) this.#end(attempt, RELEASE);
      else attempts.push(attempt);
    }
    return attempts;
  }

  #start(attempts: readonly Attempt<Tx>[]): void {
    const { handler, settings } = this.#config;
    const call: Call = { jobsLeft: attempts.length };
    this.#calls++;
    for (const attempt of attempts) {
      this.#prefetched.delete(attempt);
      this.#running.set(attempt, call);
    }
    if (handler.kind !== 'batch') {
      const attempt = attempts[0]!;
      const ending =
        handler.kind === 'single'
          ? attempt.run(handler.run)
          : settings.isInternal
            ? handler.run(attempt)
            : attempt.runToOutcome(handler.run);
      void ending.then((outcome) => this.#finish(attempt, outcome));
      return;
    }
    const batch = new Batch(this.#config, handler.run, attempts.length);
    for (const [position, attempt] of attempts.entries())
      void attempt
        .run((job) => batch.join(position, job))
        .then((outcome) => {
          batch.leave(position);
          this.#finish(attempt, outcome);
        });
  }

  #finish(attempt: Attempt<Tx>, outcome: QueueOutcome | undefined): void {
    this.#prefetch.finished(this.#now - attempt.since, attempt.job.data.length);
    this.#end(attempt, outcome);
    this.#startJobs();
  }

  /** Only the first outcome counts. A handler can still return after a timeout or a shutdown has ended its attempt. */
  #end(attempt: Attempt<Tx>, outcome: QueueOutcome | undefined): void {
    const call = this.#running.get(attempt);
    if (!this.#running.delete(attempt) && !this.#prefetched.delete(attempt)) return;
    attempt.suspectTurn?.[Symbol.dispose]();
    if (call !== undefined && --call.jobsLeft === 0) this.#calls--;
    if (outcome !== undefined) this.ended.set(attempt, outcome);
    this.#onChange();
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
      if (now - attempt.renewedAt >= this.#validMs) this.#lose(attempt);
      if (now - attempt.since < attempt.runMaxMs) continue;
      const error = new EngineError('timed-out', `the job ran for longer than its runMaxMs of ${attempt.runMaxMs} ms`);
      attempt.interrupt('timeout', error);
      this.#end(attempt, attempt.failure(error));
    }
    this.#startJobs();
  }

  #lose(attempt: Attempt<Tx>): void {
    if (attempt.mayBeCompleted) return;
    const message = `the claim on job ${attempt.id} of queue ${this.#config.name} was not renewed in time`;
    attempt.interrupt('lost', new EngineError('lease-lost', message));
    if (this.#prefetched.has(attempt)) this.#end(attempt, RELEASE);
  }

  #renew(): void {
    const { settings } = this.#config;
    const sentAt = this.#now;
    const intervalMs = settings.ttlMs / 3;
    const all = [...this.#prefetched, ...this.#running.keys(), ...this.ended.keys()];
    const isDue = all.some(({ renewedAt }) => sentAt - renewedAt >= intervalMs);
    // Claims that will be due soon go along, so that they are renewed in batches.
    const due = all.filter((each) => each.hasReport || (isDue && sentAt - each.renewedAt >= intervalMs / 2));
    if (due.length === 0) return;
    // A job that was lost and claimed again has two attempts here. Only the later one can be renewed.
    const latest = new Map(all.toSorted((a, b) => a.renewedAt - b.renewedAt).map((each) => [each.job.id, each]));
    const attempts = due.filter((each) => latest.get(each.job.id) === each && !each.isLost && each.pin !== 'pinning');
    if (attempts.length === 0) return;
    const renewal = this.#extend(attempts, sentAt, intervalMs);
    for (const attempt of attempts) attempt.renewal = renewal;
  }

  /** Never rejects. */
  async #extend(attempts: readonly Attempt<Tx>[], sentAt: Instant, intervalMs: number): Promise<void> {
    const { context, name, store, settings } = this.#config;
    const claims = attempts.map(({ claim }) => claim);
    this.#isRenewing = true;
    try {
      const extend = (): ReturnType<typeof store.extend> => store.extend(name, claims, settings.ttlMs);
      const response = await withTimeout(context.env, Math.min(intervalMs, REQUEST_TIMEOUT_MS), name, extend);
      const [lost, cancelled] = [new Set(response.lost), new Set(response.cancelled)];
      for (const [index, attempt] of attempts.entries()) {
        attempt.confirm(claims[index]!);
        attempt.isLost = lost.has(attempt.job.id);
        if (attempt.isLost) this.#lose(attempt);
        else attempt.renewedAt = sentAt;
        if (cancelled.has(attempt.job.id)) attempt.interrupt('cancelled', cancellation(name, attempt.id));
      }
    } catch {
      // The next tick tries again. The health monitor reports outages, and the worker reports refusals.
    } finally {
      this.#isRenewing = false;
    }
  }
}
