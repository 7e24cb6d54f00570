/** The loop that exchanges finished jobs for new ones. It has one request in flight, so batches form by themselves. */

import { WakeableWait } from '@quorate/env/async';
import { type Instant, reasonOf } from '@quorate/patterns/base';
import type { QueueClaimRequest, QueueExchange, QueueOutcome } from '../../ports/queue-store.ts';
import { PendingSet } from '../../runtime/async/pending-set.ts';
import { backoff, retry } from '../../runtime/async/retry.ts';
import { withTimeout } from '../../runtime/async/time.ts';
import { followWakeups } from '../../runtime/async/wakeups.ts';
import type { Context } from '../../runtime/context.ts';
import { isOutage } from '../../runtime/errors/classify.ts';
import type { Holding } from '../../runtime/holdings.ts';
import { REQUEST_TIMEOUT_MS } from '../../runtime/intercept.ts';
import { randomId } from '../../runtime/random-id.ts';
import { Attempt, type WorkerConfig } from './attempt.ts';
import { ClaimedJobs } from './claimed-jobs.ts';
import { Results } from './results.ts';

/** A running worker, from {@link Queue.work}. */
export interface QueueWorker extends AsyncDisposable {
  /**
   * Stops claiming jobs, and resolves when the running ones have finished. Their signals do not abort. Do not await it
   * inside a handler. `shared.close()` stops all workers.
   */
  stop(): Promise<void>;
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

/** Old finished jobs are deleted at this interval. */
const CLEANUP_MS = 10_000;
/** The pause if maintenance has achieved nothing, because the due jobs are locked by a transaction. */
const CONTENDED_MS = 25;
/** While prefetched jobs are left, settlements wait this long for them. */
const GATHER_MS = 10;
/** The limits of the settlements in one request. */
const SETTLEMENTS_MAX = 1000;
const RESULTS_MAX_LENGTH = 4 * 2 ** 20;

/**
 * - `working`: claims and runs jobs.
 * - `draining`: finishes the jobs that are running.
 * - `stopped`: sends no more requests.
 */
type Phase = 'working' | 'draining' | 'stopped';

type Ended<Tx> = readonly [Attempt<Tx>, QueueOutcome];

export class Worker<Tx> implements QueueWorker {
  readonly #config: WorkerConfig<Tx>;
  readonly #jobs: ClaimedJobs<Tx>;
  readonly #stopped = new AbortController();
  readonly #done: Promise<void>;
  #phase: Phase = 'working';
  /** When to look for jobs, to call `maintain` for due jobs, and to call it for old ones. */
  #claimAt: number = Number.NEGATIVE_INFINITY;
  #maintainAt: number = Number.POSITIVE_INFINITY;
  #cleanUpAt: number = Number.NEGATIVE_INFINITY;
  /** True from a `maintain` until the next exchange. */
  #hasJustMaintained = false;
  #maintainedAt: number = Number.NEGATIVE_INFINITY;
  /** While the worker is idle, the wait loop looks for jobs and for old ones on its behalf. */
  #jobsWatch: Disposable | undefined;
  #retentionWatch: Disposable | undefined;
  readonly #pause: WakeableWait;

  constructor(config: WorkerConfig<Tx>) {
    this.#config = config;
    this.#pause = new WakeableWait(config.context.env);
    this.#jobs = new ClaimedJobs(config, () => this.#pause.wake());
    const { context, name } = config;
    // As a holding, the worker is interrupted by `close()` and SIGTERM, and is released when their time is up.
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
    void this.#listen();
    this.#done = this.#loop().finally(() => {
      this.#phase = 'stopped';
      this.#jobs.clear();
      this.#stopped.abort();
      this.#jobsWatch?.[Symbol.dispose]();
      this.#retentionWatch?.[Symbol.dispose]();
      workers.delete(this);
      context.holdings.delete(holding);
    });
  }

  stop(): Promise<void> {
    this.#drain();
    return this.#done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  #drain(): void {
    if (this.#phase === 'working') this.#phase = 'draining';
    this.#jobs.returnPrefetched();
    this.#pause.wake();
  }

  get #now(): Instant {
    return this.#config.context.env.clock.monotonic();
  }

  get #wantsJobs(): boolean {
    return this.#phase === 'working' && this.#jobs.room > 0;
  }

  async #loop(): Promise<void> {
    const { closed } = this.#config.context.shutdown;
    // No handler may run before `work()` has returned.
    await undefined;
    while (!closed.aborted && (this.#phase === 'working' || !this.#jobs.isEmpty)) {
      // Otherwise every other request would carry only the few jobs that ended first.
      if (this.#jobs.ended.size > 0 && this.#jobs.hasPrefetched)
        await this.#pauseUntil(this.#now + GATHER_MS, () => !this.#jobs.hasPrefetched);
      // Settlements go before maintenance, which would take a finished job with an expired claim for a crash.
      if (this.#jobs.ended.size > 0 || (this.#wantsJobs && this.#now >= this.#claimAt)) await this.#exchange();
      if (this.#now >= this.#nextMaintenance) await this.#maintain();
      if (this.#jobs.ended.size === 0 && (this.#phase === 'working' || !this.#jobs.isEmpty))
        await this.#pauseUntil(Math.min(this.#nextMaintenance, this.#wantsJobs ? this.#claimAt : Infinity));
    }
  }

  get #nextMaintenance(): number {
    return this.#phase === 'working' ? Math.min(this.#maintainAt, this.#cleanUpAt) : Number.POSITIVE_INFINITY;
  }

  /** @param isOver Whether a wake-up ends the pause. */
  async #pauseUntil(at: number, isOver: () => boolean = () => true): Promise<void> {
    if (at > this.#now) await this.#pause.until(at, isOver);
  }

  async #exchange(): Promise<void> {
    const { context, name, store, settings } = this.#config;
    const ended = this.#nextSettlements();
    const settlements = ended.map(([attempt, outcome]) => ({ ...attempt.claim, ...outcome }));
    const claim = this.#claimRequest(ended.length === this.#jobs.ended.size);
    let [sentAt, isRepeat] = [this.#now, false];
    const firstSentAt = sentAt;
    const send = (number: number): Promise<QueueExchange> => {
      [sentAt, isRepeat] = [this.#now, number > 1];
      // A wake-up that arrives during the request moves this forward again.
      this.#claimAt = Number.POSITIVE_INFINITY;
      this.#jobsWatch?.[Symbol.dispose]();
      return this.#request(() => store.exchange(name, settlements, claim && { ...claim, isRepeat }));
    };
    const response = await retry(context.env, send, {
      delayMs: backoff(context.env, { baseMs: 50, capMs: 1000, jitter: { kind: 'equal' } }),
      // A stopping worker gives up when its claims have expired, or at once if it has nothing to report.
      retryIf: () => this.#phase === 'working' || (ended.length > 0 && this.#now - firstSentAt < settings.ttlMs),
      signals: [context.shutdown.closed],
    }).catch(() => undefined);
    const results = context.state(Results);
    for (const [attempt] of ended) {
      this.#jobs.ended.delete(attempt);
      results.notify(attempt.job.id);
    }
    if (response === undefined) return;
    if (ended.length > 0) this.#cleanUpSoon();
    // A repeated settlement is also rejected if the first one was applied.
    if (!isRepeat) this.#warnOfRejected(ended, response.rejected);
    const { jobs, dueInMs = Number.POSITIVE_INFINITY } = response;
    // Settlements can make jobs claimable that the same request did not see.
    const mayHaveMore = jobs.length > 0 || ended.some(([, { kind }]) => kind !== 'complete') || claim === undefined;
    if (mayHaveMore) this.#claimAt = Number.NEGATIVE_INFINITY;
    else {
      const options = { pollMs: settings.pollMs, backsOff: settings.backsOff, since: sentAt };
      this.#jobsWatch = context.waitLoop.watch({ kind: 'queue', name }, options, this.#lookForJobs);
    }
    const pauseMs = this.#hasJustMaintained && jobs.length + ended.length === 0 ? CONTENDED_MS : 0;
    this.#maintainAt = this.#now + Math.max(dueInMs, pauseMs);
    this.#hasJustMaintained = false;
    const attempts = jobs.map((job) => new Attempt(this.#config, job, claim!.claimId, sentAt));
    this.#jobs.add(attempts, this.#phase === 'working');
  }

  #nextSettlements(): Ended<Tx>[] {
    const byJob = new Map<string, Ended<Tx>>();
    let length = 0;
    for (const entry of this.#jobs.ended) {
      const [{ job }, outcome] = entry;
      if (byJob.size === SETTLEMENTS_MAX || length > RESULTS_MAX_LENGTH || byJob.has(job.id)) break;
      byJob.set(job.id, entry);
      if (outcome.kind === 'complete') length += outcome.result?.length ?? 0;
    }
    return [...byJob.values()];
  }

  /** @param settlesAll False if settlements are left over. They must not pile up, so nothing is claimed. */
  #claimRequest(settlesAll: boolean): Omit<QueueClaimRequest, 'isRepeat'> | undefined {
    if (!this.#wantsJobs || !settlesAll) return undefined;
    const { context, settings } = this.#config;
    const { room, hasSuspect } = this.#jobs;
    const acceptsSuspect = !hasSuspect && context.suspects.admitsClaim();
    return { claimId: randomId(context.env), limit: room, ttlMs: settings.ttlMs, acceptsSuspect };
  }

  #warnOfRejected(ended: readonly Ended<Tx>[], rejected: readonly string[]): void {
    const { context, name } = this.#config;
    const ids = new Set(rejected);
    const [late] =
      ended.find(([each, { kind }]) => ids.has(each.job.id) && kind !== 'release' && !each.mayBeCompleted) ?? [];
    if (late === undefined) return;
    const message = `job ${late.job.id} of queue ${name} ended after its claim had expired, so it may run twice: raise ttlMs if handlers block the event loop`;
    context.warnings.emit('QUORATE_QUEUE', message);
  }

  async #maintain(): Promise<void> {
    const { name, store, settings } = this.#config;
    const { keepMs, keepDeadMs } = settings;
    try {
      const hasMore = await this.#request(() => store.maintain(name, { keepMs, keepDeadMs }));
      this.#maintainedAt = this.#now;
      this.#cleanUpAt = hasMore ? this.#now : Number.POSITIVE_INFINITY;
      this.#watchRetention();
      // The next exchange reports when more is due.
      this.#maintainAt = Number.POSITIVE_INFINITY;
      this.#claimAt = Number.NEGATIVE_INFINITY;
      this.#hasJustMaintained = true;
    } catch {
      this.#maintainAt = this.#cleanUpAt = this.#now + settings.pollMs;
    }
  }

  /** A busy worker deletes old jobs without asking whether there are any. */
  #cleanUpSoon(): void {
    this.#retentionWatch?.[Symbol.dispose]();
    this.#cleanUpAt = Math.min(this.#cleanUpAt, this.#maintainedAt + CLEANUP_MS);
  }

  #watchRetention(): void {
    const { context, name, settings } = this.#config;
    const query = { kind: 'retention', name, keepMs: settings.keepMs, keepDeadMs: settings.keepDeadMs } as const;
    this.#retentionWatch?.[Symbol.dispose]();
    this.#retentionWatch = context.waitLoop.watch(query, { pollMs: CLEANUP_MS }, () => {
      this.#cleanUpAt = Number.NEGATIVE_INFINITY;
      this.#pause.wake();
    });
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
      // The health monitor reports outages.
      if (!isOutage(error))
        context.warnings.once('QUORATE_QUEUE', `the worker of queue ${name} keeps retrying: ${reasonOf(error)}`, {
          error,
        });
      throw error;
    }
  }

  #listen(): Promise<void> {
    const { context, name, store, settings } = this.#config;
    const { signal } = this.#stopped;
    return followWakeups(context.env, {
      open: () => store.wakeups?.(name, signal),
      onWakeup: this.#lookForJobs,
      retryMs: settings.pollMs,
      signal,
    });
  }
}
