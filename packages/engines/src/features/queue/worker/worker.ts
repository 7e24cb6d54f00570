/**
 * The loop that exchanges finished jobs for new ones. It keeps one request in flight. The jobs that finish meanwhile
 * are settled together by the next request.
 */

import { WakeableWait } from '@quorate/env/async';
import { type Instant, reasonOf } from '@quorate/patterns/base';
import type { ClaimedQueueJob, QueueClaim, QueueClaimRequest, QueueExchange } from '../../../ports/queue-store.ts';
import { PendingSet } from '../../../runtime/async/pending-set.ts';
import { backoff, retry } from '../../../runtime/async/retry.ts';
import { withTimeout } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { isOutage, isTransient } from '../../../runtime/errors/classify.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { Suspects } from '../../../runtime/handlers/suspects.ts';
import type { Holding } from '../../../runtime/holdings.ts';
import { REQUEST_TIMEOUT_MS } from '../../../runtime/intercept.ts';
import { ProcessDirectory } from '../../../runtime/process-directory.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { MaintenanceSchedule } from '../maintenance-schedule.ts';
import { hasJobsToWaitFor } from '../management/keyed-jobs.ts';
import { Retention } from '../management/retention.ts';
import type { QueueEmptyOptions } from '../options.ts';
import { RateLimits } from '../rate-limits.ts';
import { Results } from '../results.ts';
import { Attempt, type WorkerConfig, type WorkerState } from './attempt.ts';
import { ClaimedJobs } from './claimed-jobs.ts';
import { Hooks } from './hooks.ts';
import { JobStats } from './job-stats.ts';
import { dropLargestResult, nextSettlements, statusAfter, warnOfRejected } from './settlements.ts';
import { type ReceivedClaim, WaitingClaim } from './waiting-claim.ts';

/** A running worker, from {@link Queue.work}. */
export interface QueueWorker extends AsyncDisposable {
  /**
   * Stops claiming jobs, and resolves when the running ones and their hooks have finished. Their signals do not abort.
   * Do not await it inside a handler. Inside a hook, it waits only for the jobs. `shared.close()` stops all workers.
   */
  stop(): Promise<void>;
  /**
   * Stops as soon as this worker has no job and can claim none, and resolves then. It is for scripts and serverless
   * functions. It waits for hooks and for `queueRateLimit`. Delayed jobs, including retries and those that
   * `keyRateLimit` puts off, are left for a later run. Rejects if the backend refuses the worker.
   *
   * @example
   * await emails.work(send).stopWhenEmpty();
   */
  stopWhenEmpty(options?: QueueEmptyOptions): Promise<void>;
}

/** The workers of one coordinator. */
export class Workers {
  readonly all: PendingSet<QueueWorker> = new PendingSet();

  constructor({ shutdown }: Context<unknown>) {
    const drain = (): void => {
      for (const worker of this.all) void worker.stop();
    };
    shutdown.join({ drain, running: { jobsMs: this.all } });
  }
}

/**
 * While prefetched jobs have yet to start, settlements are held back for up to this long, so that more share a request.
 */
const GATHER_MS = 10;
/**
 * The pause after a claim that returned fewer jobs than it asked for, and so has probably emptied the queue. It lets
 * the handlers start first, so that the next request can also settle the jobs that finish quickly.
 */
const RECHECK_MS = 1;

/**
 * The phase of a worker's lifecycle.
 *
 * - `working`: claims and runs jobs.
 * - `draining`: finishes the jobs that are running.
 * - `stopped`: sends no more requests.
 */
type Phase = 'working' | 'draining' | 'stopped';

export class Worker<Tx> implements QueueWorker {
  readonly #config: WorkerConfig<Tx>;
  readonly #jobs: ClaimedJobs<Tx>;
  readonly #shared: WorkerState & { readonly stats: JobStats | undefined };
  readonly #hooks: Hooks<Tx>;
  readonly #retention: Retention;
  readonly #maintenance: MaintenanceSchedule<Tx>;
  readonly #waiting: WaitingClaim<Tx>;
  readonly #stopping = new AbortController();
  readonly #stopped = new AbortController();
  /** `#jobsDone` resolves when the worker's loop has ended, and `#done` when its hooks have ended too. */
  readonly #jobsDone: Promise<void>;
  readonly #done: Promise<void>;
  #phase: Phase = 'working';
  /** When to look for jobs. */
  #claimAt: number = Number.NEGATIVE_INFINITY;
  /** While the worker is idle, the coordinator's shared poller (`WaitLoop`) checks for new jobs on its behalf. */
  #jobsWatch: Disposable | undefined;
  #workedAt: number | undefined;
  readonly #pause: WakeableWait;
  /** The options of `stopWhenEmpty`, once it has been called. `refusal` is the error with which it will reject. */
  #emptying: (QueueEmptyOptions & { refusal?: unknown }) | undefined;

  constructor(config: WorkerConfig<Tx>) {
    this.#config = config;
    this.#pause = new WakeableWait(config.context.env);
    this.#jobs = new ClaimedJobs(config, () => this.#pause.wake(), this.#lookForJobs);
    const { context, name, settings } = config;
    this.#shared = {
      rateLimits: new RateLimits(context, name, settings),
      stats: JobStats.of(config, () => this.#jobs.runningCount > 0),
      pins: 'if-needed',
    };
    this.#retention = new Retention(context, name, settings);
    this.#maintenance = new MaintenanceSchedule(config, this.#retention, this.#pause);
    const listener = { onWakeup: this.#lookForJobs, retryMs: settings.pollMs, signal: this.#stopped.signal };
    this.#waiting = new WaitingClaim(config, listener, (received) => this.#receive(received));
    this.#hooks = new Hooks(config, () => {
      // The last hook has ended. It may have added a job, so `stopWhenEmpty` must look for jobs again.
      if (this.#emptying !== undefined) this.#lookForJobs();
    });
    // Registering a `Holding` includes the worker in the shutdown. `close()` and SIGTERM first call `interrupt`, which
    // aborts the handlers' signals. When the grace period ends, `release` returns the running jobs to the queue.
    const holding: Holding = {
      name: `the jobs of queue ${name}`,
      interrupt: (reason) => {
        this.#drain();
        this.#jobs.interrupt(reason);
      },
      release: () => {
        this.#drain();
        this.#jobs.returnRunning();
        return this.#done;
      },
    };
    const workers = context.state(Workers).all.add(this);
    context.holdings.add(holding);
    if (context.shutdown.phase !== 'open') this.#drain();
    const { concurrentMax, queueConcurrentMax, queueRateLimit, versions } = settings;
    const report = { queue: name, concurrentMax, queueConcurrentMax, queueRateLimit, versions };
    const unlist = settings.isInternal
      ? undefined
      : context.state(ProcessDirectory).addWorker(() => ({ ...report, running: this.#jobs.runningCount }));
    const end = async (): Promise<void> => {
      this.#phase = 'stopped';
      this.#jobs.clear();
      this.#stopping.abort();
      this.#stopped.abort();
      this.#jobsWatch?.[Symbol.dispose]();
      this.#maintenance[Symbol.dispose]();
      await Promise.all([unlist?.(), this.#hooks.running.emptied().then(this.#shared.stats?.end)]);
      workers.delete(this);
      context.holdings.delete(holding);
    };
    this.#jobsDone = this.#loop();
    this.#done = this.#jobsDone.then(end, (error: unknown) => end().then(() => Promise.reject(error)));
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal;
  }

  stop(): Promise<void> {
    this.#drain();
    return this.#hooks.mayBeCaller ? this.#jobsDone : this.#done;
  }

  async stopWhenEmpty(options: QueueEmptyOptions = {}): Promise<void> {
    this.#emptying ??= { ...options };
    this.#waiting.cancel();
    this.#lookForJobs();
    await this.#done;
    if ('refusal' in this.#emptying) throw this.#emptying.refusal;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #drain(): void {
    if (this.#phase === 'working') this.#phase = 'draining';
    this.#stopping.abort();
    this.#waiting.cancel();
    this.#jobs.returnPrefetched();
    this.#pause.wake();
  }

  get #now(): Instant {
    return this.#config.context.env.clock.monotonic();
  }

  get #isFinished(): boolean {
    return this.#phase !== 'working' && this.#jobs.isEmpty && this.#waiting.limit === 0;
  }

  get #wantsJobs(): boolean {
    return this.#phase === 'working' && this.#jobs.room > 0;
  }

  /**
   * When to send a request just to claim jobs. It is `Infinity` while the worker wants no jobs or still has prefetched
   * ones. In the latter case a running job will end first, and the request that settles it also claims.
   */
  get #nextClaim(): number {
    if (!this.#wantsJobs || this.#jobs.hasPrefetched) return Number.POSITIVE_INFINITY;
    return Math.max(this.#claimAt, this.#shared.rateLimits.resumesAt);
  }

  async #loop(): Promise<void> {
    const { closed } = this.#config.context.shutdown;
    // No handler may run before `work()` has returned.
    await undefined;
    while (!closed.aborted && !this.#isFinished) {
      // Before settling finished jobs, wait up to `GATHER_MS` for the prefetched jobs to start. More jobs finish
      // meanwhile, so one request settles them all.
      if (this.#jobs.ended.length > 0 && this.#jobs.hasPrefetched)
        await this.#pauseUntil(this.#now + GATHER_MS, () => !this.#jobs.hasPrefetched);
      // Send settlements before running maintenance. Otherwise, if the claim of a finished job has expired, maintenance
      // would count that as a crash.
      if (this.#jobs.ended.length > 0 || this.#now >= this.#nextClaim) await this.#exchange();
      if (this.#now >= this.#nextMaintenance) await this.#maintain();
      if (this.#jobs.ended.length > 0 || this.#isFinished) continue;
      this.#waitInServer();
      await this.#pauseUntil(Math.min(this.#nextMaintenance, this.#nextClaim));
    }
    if (this.#maintenance.owesCleanup && !closed.aborted) await this.#maintain();
  }

  get #nextMaintenance(): number {
    return this.#phase === 'working' ? this.#maintenance.nextAt : Number.POSITIVE_INFINITY;
  }

  /**
   * Pauses the worker's loop until the time `at`.
   *
   * @param isOver Called at each wake-up. The pause ends early if it returns true.
   */
  async #pauseUntil(at: number, isOver: () => boolean = () => true): Promise<void> {
    if (at > this.#now) await this.#pause.until(at, isOver);
  }

  /** Leaves a waiting claim in the server if the last claim has found no job. Returns whether it has done so. */
  #waitInServer(): boolean {
    if (!this.#waiting.isAvailable || this.#claimAt < Number.POSITIVE_INFINITY || this.#emptying) return false;
    const claim = this.#claimRequest(this.#jobs.freeSlots);
    return claim !== undefined && this.#waiting.start(claim, this.#workedAt);
  }

  /**
   * Handles the response to a waiting claim: accepts its jobs, and decides when to claim again.
   *
   * @param received Undefined if the waiting claim has failed.
   */
  #receive(received: ReceivedClaim | undefined): void {
    if (this.#phase === 'stopped') return;
    const { jobs = [], dueInMs = Number.POSITIVE_INFINITY, isDrained } = received ?? {};
    this.#maintenance.dueIn(dueInMs);
    if (jobs.length > 0) {
      this.#workedAt = this.#now;
      this.#accept(jobs, received!.request, received!.claimedAt);
      this.#claimAt = Math.min(this.#claimAt, this.#now + (jobs.length < received!.request.limit ? RECHECK_MS : 0));
    } else if (isDrained !== true || !this.#waitInServer()) this.#claimAt = Number.NEGATIVE_INFINITY;
    this.#pause.wake();
  }

  #accept(jobs: readonly ClaimedQueueJob[], { claimId }: QueueClaimRequest, claimedAt: Instant): void {
    const attempts = jobs.map((job) => new Attempt(this.#config, this.#shared, job, claimId, claimedAt));
    this.#jobs.add(attempts, this.#phase === 'working');
  }

  async #exchange(): Promise<void> {
    const { context, name, store, settings } = this.#config;
    const ended = nextSettlements(this.#jobs.ended);
    const settlements = ended.map((attempt) => attempt.settlement(attempt.outcome!));
    const isWaiting = this.#waiting.limit > 0;
    const room = isWaiting ? this.#jobs.freeSlots - this.#waiting.limit : this.#jobs.room;
    // If the settlements do not all fit into this request, it claims nothing, so that settlements cannot pile up.
    const settlesAll = ended.length === this.#jobs.ended.length;
    const claim = this.#waiting.takeUnconfirmed() ?? this.#claimRequest(settlesAll ? room : 0);
    let [sentAt, isRepeat] = [this.#now, false];
    const firstSentAt = sentAt;
    const send = (number: number): Promise<QueueExchange> => {
      [sentAt, isRepeat] = [this.#now, number > 1];
      // Cleared before the request is sent, so that a wake-up during the request schedules another claim.
      this.#claimAt = Number.POSITIVE_INFINITY;
      this.#jobsWatch?.[Symbol.dispose]();
      return this.#request(() =>
        store.exchange(name, settlements, claim && (isRepeat ? { ...claim, isRepeat } : claim)),
      );
    };
    const response = await retry(context.env, send, {
      delayMs: backoff(context.env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } }),
      retryIf: (error) => {
        if (error instanceof EngineError && error.reason === 'too-large') dropLargestResult(settlements);
        else this.#stopIfRefused(error);
        // In the phase `working`, the worker always retries. While stopping, it retries only if it has settlements to
        // store. It gives up after `ttlMs`, because their claims have expired by then.
        return this.#phase === 'working' || (ended.length > 0 && this.#now - firstSentAt < settings.ttlMs);
      },
      signals: [context.shutdown.closed],
    }).catch(() => undefined);
    this.#forget(ended, response?.rejected, isRepeat);
    if (response === undefined) return;
    if (ended.length > 0 && response.hasKeptNone !== true) this.#maintenance.cleanUpSoon(ended.length);
    // The store usually rejects a settlement because its claim has expired, which deserves a warning. But it also
    // rejects a retried settlement that the first request has already applied. So do not warn after a retry.
    if (!isRepeat) warnOfRejected(this.#config, ended, response.rejected);
    const outdated = settlements.filter(({ id, follows }) => follows !== undefined && response.rejected.includes(id));
    if (outdated.length > 0) await this.#release(outdated);
    const { jobs, dueInMs = Number.POSITIVE_INFINITY } = response;
    if (jobs.length + ended.length > 0) this.#workedAt = this.#now;
    // A settlement other than `complete` can make jobs claimable. The claim in the same request may have missed them.
    const mayHaveFreed = settlements.some(({ kind }) => kind !== 'complete');
    const isDrained = response.isDrained === true && this.#emptying === undefined;
    const hasNotLooked = claim === undefined && !isWaiting;
    const mayHaveMore = outdated.length > 0 || hasNotLooked || (!isDrained && (jobs.length > 0 || mayHaveFreed));
    const isShort = !isDrained && ended.length === 0 && jobs.length > 0 && jobs.length < claim!.limit;
    if (isShort) this.#claimAt = Math.min(this.#claimAt, this.#now + RECHECK_MS);
    else if (mayHaveMore || (this.#emptying && ended.length > 0)) this.#claimAt = Number.NEGATIVE_INFINITY;
    else if (this.#emptying) await this.#stopIfEmpty(this.#emptying, dueInMs);
    else {
      // Passing `workedAt` makes `waitLoop` poll more often shortly after the worker's last job. A worker with a
      // waiting claim does not need that, because the server sends it new jobs.
      const workedAt = this.#waiting.hasStarted ? undefined : this.#workedAt;
      const options = { pollMs: settings.pollMs, backsOff: settings.backsOff, since: sentAt, workedAt };
      this.#jobsWatch = context.waitLoop.watch(
        { kind: 'queue', name, versions: settings.versions, keyQueue: settings.keyQueue },
        options,
        this.#lookForJobs,
      );
    }
    this.#maintenance.exchanged(dueInMs, jobs.length + ended.length === 0);
    if (claim !== undefined) this.#accept(jobs, claim, sentAt);
  }

  /**
   * Forgets the jobs in `ended` after the request that carried their settlements. Notifies the callers of `result()`.
   * If the request has succeeded, it also updates the statistics and calls the hooks.
   *
   * @param rejected The ids of the jobs whose settlements the store has rejected. Undefined if the request has failed.
   */
  #forget(ended: readonly Attempt<Tx>[], rejected: readonly string[] | undefined, isRepeat: boolean): void {
    const results = this.#config.context.state(Results);
    const [rejectedIds, now] = [new Set(rejected), this.#now];
    this.#jobs.forget(ended.length);
    for (let at = 0; at < ended.length; at++) {
      const attempt = ended[at]!;
      const outcome = attempt.outcome!;
      const isApplied = rejected !== undefined && !rejectedIds.has(attempt.job.id);
      if (results.hasWaiters) results.notify(attempt.job.id, isApplied ? statusAfter(attempt, outcome) : undefined);
      if (rejected === undefined) continue;
      this.#shared.stats?.settled(attempt, outcome, isApplied ? 'applied' : isRepeat ? 'repeated' : 'rejected', now);
      this.#hooks.settled(attempt, outcome, isApplied);
    }
  }

  /**
   * Stops the worker for `stopWhenEmpty`, after a claim has found no job. The worker continues if it still has jobs,
   * hooks or a waiting claim, if a wake-up arrived during the claim, or if maintenance is due or has never run. With
   * `includeDelayed`, it also continues while the queue has jobs to wait for.
   */
  async #stopIfEmpty({ includeDelayed }: QueueEmptyOptions, dueInMs: number): Promise<void> {
    const { name, store, settings } = this.#config;
    const isIdle = this.#jobs.isEmpty && dueInMs > 0 && this.#claimAt > this.#now && this.#maintenance.hasMaintained;
    this.#claimAt = Math.min(this.#claimAt, this.#now + settings.pollMs);
    if (!isIdle || this.#hooks.running.size > 0 || this.#waiting.limit > 0) return;
    if (includeDelayed === true) {
      const hasWork = await hasJobsToWaitFor({ name, store, request: (send) => this.#request(send) }).catch(() => true);
      if (hasWork) return;
    }
    this.#drain();
  }

  /**
   * Stops the worker on a permanent error if `stopWhenEmpty` is waiting, which then rejects with that error. Any other
   * worker keeps retrying.
   */
  #stopIfRefused(error: unknown): void {
    if (this.#emptying === undefined || isTransient(error)) return;
    this.#emptying.refusal ??= error;
    this.#drain();
  }

  #claimRequest(room: number): QueueClaimRequest | undefined {
    const { resumesAt, claimMax } = this.#shared.rateLimits;
    if (this.#phase !== 'working' || room <= 0 || this.#now < resumesAt) return undefined;
    const { context, settings } = this.#config;
    const acceptsSuspect = settings.isInternal ?? Suspects.of(context.env).isFree;
    const { ttlMs, queueConcurrentMax: runningMax, versions, keyQueue } = settings;
    const limit = Math.min(room, claimMax);
    const claimId = randomId(context.env);
    return { claimId, isRepeat: false, limit, ttlMs, acceptsSuspect, runningMax, versions, keyQueue };
  }

  /**
   * Releases the jobs of workflow runs whose settlement the store has rejected. The store rejects a run's settlement if
   * the lengths of the journal and the inbox do not fit those in its `follows` field. Such a job stays claimed, so it
   * needs this release. If the release fails too, the claim is left to expire.
   */
  async #release(claims: readonly QueueClaim[]): Promise<void> {
    const { name, store } = this.#config;
    const releases = claims.map(({ id, claimId }) => ({ id, claimId, kind: 'release', delayMs: 0 }) as const);
    await this.#request(() => store.exchange(name, releases)).catch(() => {});
  }

  async #maintain(): Promise<void> {
    const { name, store } = this.#config;
    await this.#retention.refresh();
    try {
      const hasMore = await this.#retention.enforce(
        (retention) => this.#request(() => store.maintain(name, retention)),
        this.#phase !== 'working',
      );
      this.#maintenance.maintained(hasMore, this.#phase === 'working');
      this.#claimAt = Number.NEGATIVE_INFINITY;
    } catch (error) {
      this.#stopIfRefused(error);
      this.#maintenance.failed();
    }
  }

  readonly #lookForJobs = (): void => {
    this.#claimAt = Number.NEGATIVE_INFINITY;
    this.#pause.wake();
  };

  async #request<T>(send: () => Promise<T>): Promise<T> {
    const { context, name } = this.#config;
    try {
      return await withTimeout(context.env, REQUEST_TIMEOUT_MS, `request for queue ${name}`, send);
    } catch (error) {
      // Outages cause no warning here, because the health monitor reports them.
      if (!isOutage(error))
        context.warnings.once('QUORATE_QUEUE', `the worker of queue ${name} keeps retrying: ${reasonOf(error)}`, {
          error,
        });
      throw error;
    }
  }
}
