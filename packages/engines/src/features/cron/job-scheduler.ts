/**
 * Follows the schedule of one job on one instance. Every instance runs this loop. The job's lease and its record decide
 * which of them runs the handler.
 *
 *     sleeping ──▶ checking ──due──▶ claiming ──claimed──▶ running ──▶ recording
 *        ▲            │ not due         │ held elsewhere      │ lease lost  │
 *        └────────────┴─────────────────┴─────────────────────┴─────────────┘
 *
 * A job whose next run is minutes away is `idle` instead of `sleeping`, and leaves its polls to the wait loop.
 *
 * A failed request also leads to `sleeping`, with a backoff. Only sleeps and failures lead to `stopped`.
 */

import type { DueAnswer } from '../../ports/due-work.ts';
import { sleepUnlessAborted } from '../../runtime/async/time.ts';
import { isTransient } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { Suspects } from '../../runtime/handlers/suspects.ts';
import type { Permit } from '../../runtime/limiter/permit.ts';
import { LATE_MS } from '../calendar/missed.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { runAttempt } from './job-attempt.ts';
import type { JobDefinition } from './job-definition.ts';
import { JobGroup } from './job-group.ts';
import {
  type AttemptResult,
  crashesOf,
  dueAt,
  JOB_PREFIX,
  register,
  reserve,
  type StoredRun,
  withResult,
} from './job-record.ts';
import type { Snapshot } from './job-store.ts';
import { type ClaimedRun, claimRun, isFresh, type Recent, recordResult, type ServerTime } from './job-writes.ts';

/** The record is read this long before a run, which also makes the pool open its connections. */
const PREFETCH_MS = 1000;
/** The longest sleep. Clocks can be adjusted and machines can be suspended, and other processes change the record. */
const POLL_MS = 60_000;
/** This long before a run, a job stops relying on the estimate of the server's time. It exceeds one sleep. */
const IDLE_MARGIN_MS = 2 * POLL_MS;
/** The bounds of the wait after another instance has got the lease. Its run may fail or be interrupted early. */
const RECHECK_MIN_MS = 1000;
const RECHECK_MAX_MS = 10_000;
/** The time allowed after an outage for another instance's request to time out and for its client to reconnect. */
const RECONNECT_MS = 8000;

/** What a pass through the states inherits from the consecutive passes that failed before it. */
interface Failures {
  readonly count: number;
  /** The time that they spent waiting behind this instance's other jobs, which does not make a run missed. */
  readonly queuedMs: number;
}

const NO_FAILURES: Failures = { count: 0, queuedMs: 0 };

/** One pass from `checking` back to `sleeping`. */
interface Pass extends Failures {
  readonly queuedSince: number;
}

/** What is held from the claim of an attempt until its result is recorded. */
interface Holding<Tx> {
  readonly pass: Pass;
  readonly held: LockHandle<Tx>;
  readonly slot: Permit;
}

interface Due extends ServerTime {
  readonly snapshot: Snapshot;
}

type State<Tx> =
  | { readonly kind: 'sleeping'; readonly ms: number; readonly failures: Failures; readonly prefetched?: Recent }
  /** Sleeping until the server's time is `until`, unless the record changes. */
  | { readonly kind: 'idle'; readonly until: number; readonly revision: bigint }
  | { readonly kind: 'checking'; readonly pass: Pass; readonly prefetched: Recent | undefined }
  /** Waiting for a `concurrentMax` slot, then acquiring the lease and writing the claim. */
  | { readonly kind: 'claiming'; readonly pass: Pass; readonly due: Due }
  | ({ readonly kind: 'running'; readonly claimed: ClaimedRun } & Holding<Tx>)
  | ({
      readonly kind: 'recording';
      readonly run: StoredRun;
      readonly result: AttemptResult;
      readonly endedAt: number;
      readonly written: Recent;
    } & Holding<Tx>)
  | { readonly kind: 'stopped' };

type In<Tx, Kind> = Extract<State<Tx>, { readonly kind: Kind }>;

const sleeping = (ms: number) => ({ kind: 'sleeping', ms, failures: NO_FAILURES }) as const;

export class JobScheduler<Tx> {
  readonly #job: JobDefinition<Tx>;
  readonly #group: JobGroup;
  /** From `Suspects.enter`. It is held from before the claim of a run until its result is recorded. */
  #permission: Disposable | undefined;
  #state: State<Tx>;
  /** Aborted by `wake()`, and replaced at the start of each pass. */
  #wake = new AbortController();
  /** The token of a running attempt that needs no grace after an outage: it is our own, or has had its grace. */
  #tokenWithoutGrace: string | undefined;

  constructor(job: JobDefinition<Tx>) {
    this.#job = job;
    this.#group = job.context.state(JobGroup);
    this.#state = sleeping(0);
  }

  /** The lease under which the handler is running now. */
  get runningUnder(): LockHandle<Tx> | undefined {
    return this.#state.kind === 'running' ? this.#state.held : undefined;
  }

  /** Ends the current or the next sleep, because this process has changed the record. */
  wake(): void {
    this.#wake.abort();
  }

  /** Resolves when the job is stopped or the coordinator closes. Never rejects. */
  async run(): Promise<void> {
    this.#state = this.#startPass(NO_FAILURES);
    for (let state = this.#state; state.kind !== 'stopped'; state = this.#state) this.#state = await this.#next(state);
  }

  #next(state: Exclude<State<Tx>, { readonly kind: 'stopped' }>): Promise<State<Tx>> {
    switch (state.kind) {
      case 'sleeping':
        return this.#sleep(state);
      case 'idle':
        return this.#idle(state);
      case 'checking':
        return this.#check(state);
      case 'claiming':
        return this.#claim(state);
      case 'running':
        return this.#runHandler(state);
      case 'recording':
        return this.#record(state);
    }
  }

  async #sleep({ ms, failures, prefetched }: In<Tx, 'sleeping'>): Promise<State<Tx>> {
    const { context, stopped } = this.#job;
    await sleepUnlessAborted(context.env, ms, stopped, context.shutdown.closing, this.#wake.signal);
    return this.#startPass(failures, this.#wake.signal.aborted ? undefined : prefetched);
  }

  /** The wait loop watches the records of all jobs in one request, and they share their reads of the server's clock. */
  async #idle({ until, revision }: In<Tx, 'idle'>): Promise<State<Tx>> {
    const { context, name, stopped } = this.#job;
    const { env, serverClock, shutdown, waitLoop } = context;
    const signals = [stopped, shutdown.closing, this.#wake.signal];
    const isDue = ({ records }: DueAnswer): boolean => records?.[0]?.revision !== revision;
    const query = { kind: 'records', prefix: JOB_PREFIX + name, limit: 1 } as const;
    const watch = waitLoop.watch(query, { pollMs: POLL_MS, isDue }, () => this.wake());
    while (serverClock.now() < until) {
      await sleepUnlessAborted(env, POLL_MS, ...signals);
      if (signals.some(({ aborted }) => aborted)) break;
      await serverClock.refresh();
    }
    watch[Symbol.dispose]();
    return this.#startPass(NO_FAILURES);
  }

  #startPass(failures: Failures, prefetched?: Recent): State<Tx> {
    if (this.#job.isStopping) return { kind: 'stopped' };
    this.#wake = new AbortController();
    const queuedSince = this.#job.context.env.clock.monotonic() - failures.queuedMs;
    return { kind: 'checking', pass: { ...failures, queuedSince }, prefetched };
  }

  async #check({ pass, prefetched }: In<Tx, 'checking'>): Promise<State<Tx>> {
    try {
      return await this.#group.requests.run(() => this.#readSchedule(pass, prefetched));
    } catch (error) {
      return this.#failed(error, pass, false);
    }
  }

  async #readSchedule(pass: Pass, earlier: Recent | undefined): Promise<State<Tx>> {
    const job = this.#job;
    if (!job.mayStart) return sleeping(POLL_MS);
    const { rules, store } = job;
    const { clock } = job.context.env;
    const now = await store.now();
    const at = clock.monotonic();
    const read = isFresh(earlier, at) ? earlier : { snapshot: await store.read(), at };
    const { snapshot } = read;
    const { record } = snapshot;
    if (record === undefined) {
      await store.update((found) => register(found, rules, now));
      return this.#readSchedule(pass, undefined);
    }
    if (record.doneUntil >= now + LATE_MS) job.reporter.recordedInFuture(record.doneUntil);
    const due = dueAt(record, rules, now) ?? Number.POSITIVE_INFINITY;
    if (due <= now) {
      if (pass.count > 0 && this.#grantsGrace(record.runs.at(-1)))
        return sleeping(Math.min(RECONNECT_MS, job.settings.ttlMs));
      return { kind: 'claiming', pass: { ...pass, queuedMs: 0 }, due: { snapshot, now, at } };
    }
    if (due - now > 2 * IDLE_MARGIN_MS && job.context.waitLoop.isShared)
      return { kind: 'idle', until: due - IDLE_MARGIN_MS, revision: snapshot.revision };
    const isImminent = due - now <= 2 * PREFETCH_MS;
    // The calendar caches this, so that the slow cron library is not called between the due time and the start.
    if (isImminent) rules.calendar.next(due);
    const dueInMs = Math.max(1, due - now - (clock.monotonic() - at));
    const ms = Math.min(dueInMs > 2 * PREFETCH_MS ? dueInMs - PREFETCH_MS : dueInMs, POLL_MS);
    return { ...sleeping(ms), ...(isImminent && { prefetched: read }) };
  }

  /**
   * A run may have completed during an outage in which its lease expired. Its instance gets one chance to record that
   * before this one repeats the run.
   */
  #grantsGrace(run: StoredRun | undefined): boolean {
    if (run?.outcome !== 'running' || run.token === this.#tokenWithoutGrace) return false;
    this.#tokenWithoutGrace = run.token;
    return true;
  }

  async #claim({ pass, due }: In<Tx, 'claiming'>): Promise<State<Tx>> {
    const job = this.#job;
    const { env, shutdown } = job.context;
    const suspects = Suspects.of(env);
    const { requests } = this.#group;
    const recheckAt = env.clock.monotonic() + this.#recheckMs(due.now);
    const slot = this.#group.slotsFor(job.settings.concurrentMax).enter({ signals: [job.stopped, shutdown.closing] });
    if (slot.decided !== undefined) {
      // If this fails, the only risk is that another instance marks the run as missed.
      if (job.rules.missed === 'none') await requests.run(() => this.#reserve(pass)).catch(() => {});
      await slot.decided;
    }
    let held: LockHandle<Tx> | undefined;
    let next: State<Tx>;
    try {
      const claimed = await requests.run(async () => {
        held = job.mayStart ? await job.lock.tryAcquire() : undefined;
        if (held === undefined) return undefined;
        // Only the lease proves that the run has lost its instance. If no attempt is left, no handler will run.
        const crashes = crashesOf(due.snapshot.record);
        if (crashes < job.rules.attemptsMax)
          this.#permission = await suspects.enter(
            crashes,
            job.settings.ttlMs,
            job.stopped,
            shutdown.draining,
            held.signal,
          );
        return claimRun(job, held, due, pass.queuedSince);
      });
      this.#tokenWithoutGrace = claimed?.run?.token;
      if (claimed !== undefined) {
        this.#group.attempts.add(held!);
        return { kind: 'running', pass, held: held!, slot, claimed };
      }
      next = sleeping(Math.max(0, recheckAt - env.clock.monotonic()));
    } catch (error) {
      next = this.#failed(error, pass, slot.isGranted);
    }
    await this.#release(held, slot);
    return next;
  }

  /**
   * When to check again if another instance has the lease. If it crashes, the lease expires within the TTL. If it
   * finishes and shuts down, the next scheduled time needs another instance.
   */
  #recheckMs(now: number): number {
    const { rules, settings } = this.#job;
    const untilNextMs = (rules.calendar.next(now) ?? Number.POSITIVE_INFINITY) - now;
    // With `none`, an interrupted run must also be finished by the next scheduled time, or that time is missed.
    const ms = rules.missed === 'none' ? untilNextMs / 2 : untilNextMs;
    return Math.min(settings.ttlMs, RECHECK_MAX_MS, Math.max(RECHECK_MIN_MS, ms));
  }

  async #reserve({ queuedSince }: Pass): Promise<void> {
    const { context, isStopping, rules, store } = this.#job;
    if (isStopping) return;
    const now = await store.now();
    const queuedMs = context.env.clock.monotonic() - queuedSince;
    await store.update((record) => record && reserve(record, rules, now, queuedMs));
  }

  async #runHandler({ pass, held, slot, claimed }: In<Tx, 'running'>): Promise<State<Tx>> {
    const job = this.#job;
    const { run, exhausted, previous, time, written } = claimed;
    if (exhausted !== undefined) job.reporter.exhausted(exhausted);
    if (previous !== undefined) job.reporter.restarting(previous);
    const isAtLeastOnce = job.rules.attemptsMax > 1;
    const handler = { feature: 'cron', name: job.name, isAtLeastOnce, asyncContext: 'current' } as const;
    const result = run && (await job.context.handlers.run(handler, (invoke) => runAttempt(job, run, held, invoke)));
    if (run === undefined || result === undefined) {
      await this.#release(held, slot);
      return sleeping(0);
    }
    const endedAt = time.now + job.context.env.clock.monotonic() - time.at;
    return { kind: 'recording', pass, held, slot, run, result, endedAt, written };
  }

  async #record({ pass, held, slot, run, result, endedAt, written }: In<Tx, 'recording'>): Promise<State<Tx>> {
    const job = this.#job;
    const reportFailure = (): void => {
      if (result.kind === 'failed')
        job.reporter.error(result.error, withResult(run, result, endedAt, job.rules.attemptsMax));
    };
    const next = await recordResult(job, held.token, result, endedAt, written)
      .finally(reportFailure)
      .then(
        (prefetched) => ({ ...sleeping(0), ...(prefetched && { prefetched }) }),
        (error: unknown) => this.#failed(error, pass, true),
      );
    await this.#release(held, slot);
    return next;
  }

  async #release(held: LockHandle<Tx> | undefined, slot: Permit): Promise<void> {
    if (held !== undefined) this.#group.attempts.delete(held);
    await held?.[Symbol.asyncDispose]();
    slot[Symbol.dispose]();
    this.#permission?.[Symbol.dispose]();
  }

  #failed(error: unknown, pass: Pass, hadSlot: boolean): State<Tx> {
    const job = this.#job;
    if (job.isStopping) return { kind: 'stopped' };
    const mayRecover = isTransient(error) || (error instanceof EngineError && error.code === 'lease-lost');
    if (!mayRecover) job.reporter.error(error);
    // Time spent on an outage alone does count towards missing a run.
    const wasQueued = hadSlot || this.#group.handlersRunning > 0;
    const queuedMs = wasQueued ? job.context.env.clock.monotonic() - pass.queuedSince : pass.queuedMs;
    const count = pass.count + 1;
    return { kind: 'sleeping', ms: mayRecover ? job.requestDelayMs(count) : POLL_MS, failures: { count, queuedMs } };
  }
}
