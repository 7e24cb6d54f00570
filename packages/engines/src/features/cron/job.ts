import { type Instant, offAbort, onAbort } from '@quorate/patterns/base';
import { Backoff } from '@quorate/patterns/resilience';
import { Coalescer } from '../../runtime/async/coalescer.ts';
import { orAborted } from '../../runtime/async/or-aborted.ts';
import { sleep, sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { requestedDelayMs } from '../../runtime/errors/classify.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import type { ConcurrencyLimiter } from '../../runtime/limiter/concurrency-limiter.ts';
import { boundOption, checkAbove, checkFunction, checkName } from '../../runtime/validation/arguments.ts';
import { awaitAll, warnIfUnfinished } from '../../runtime/validation/results.ts';
import { Lock } from '../lock/lock.ts';
import type { LockHandle } from '../lock/lock-handle.ts';
import { outsideAll, runWithin } from '../lock/scopes.ts';
import { ttlOn } from '../lock/ttl.ts';
import { atMost } from './at-most.ts';
import { type Calendar, calendarOf, warnIfOver } from './calendar.ts';
import { historyOf, JOBS, type JobRun, runOf } from './history.ts';
import { JobBook, type Page } from './job-book.ts';
import {
  askFor,
  type Claim,
  claim,
  dueAt,
  type End,
  ended,
  finish,
  hasBegunSince,
  type JobRecord,
  type JobRules,
  type KeptRun,
  LATE_MS,
  register,
  reserve,
  withoutOrphan,
  withPause,
} from './job-record.ts';
import { observed, observeFailure } from './observed-runs.ts';
import { checked, type JobContext, type JobHandler, type JobOptions } from './options.ts';
import { isStopped, warn } from './run-failure.ts';
import { awaitRun } from './run-waits.ts';
import { Running } from './running.ts';
import { tellEnd } from './tell-end.ts';
import { AGAIN, AHEAD_MS, FRESH_MS, LOOK_MS, OTHERS_TURN_MAX_MS, OTHERS_TURN_MS, TELLING_MS } from './timing.ts';

export type { JobContext, JobHandler, JobOptions } from './options.ts';

/** `now`: when it was claimed, `at` that instant. */
type Begun<Tx> = Claim & { readonly held: LockHandle<Tx>; readonly now: number; readonly at: Instant };

/** `now`: the engine's time, as heard `at` that instant. */
type Seen = { readonly page: Page; readonly now: number; readonly at: Instant };

/** A scheduled job. Each run happens on one instance, and runs do not overlap. Create it with `shared.job()`. */
export class Job<Tx = never> implements AsyncDisposable {
  /** The name of the job. */
  readonly name: string;
  readonly #context: Context<Tx>;
  readonly #work: JobHandler<Tx>;
  #rules: JobRules;
  readonly #backoff: Backoff;
  readonly #capMs: number;
  readonly #lock: Lock<Tx>;
  readonly #ttlMs: number;
  readonly #book: JobBook<Tx>;
  readonly #runMaxMs: number | undefined;
  readonly #room: ConcurrencyLimiter;
  readonly #onError: (error: unknown, run?: JobRun) => void;
  readonly #stop = new AbortController();
  /** Aborts when there may be something to do before the next look. */
  #news = new AbortController();
  readonly #askings = new Coalescer<boolean>();
  /** On a pool, `pause` and `resume` could overtake each other. The last one counts. */
  readonly #pausings = new Coalescer<void>();
  #isToPause: true | undefined;
  #ended: Promise<void> = Promise.resolve();
  /** Under which `work` runs at this moment. */
  #running: LockHandle<Tx> | undefined;
  /** How long looks have taken that have failed since the last that has not: who stands in line has missed nothing. */
  #waitedMs = 0;
  #hasWarned = false;
  /** The token of a run whose end need not be waited for: it was this instance's, or has been waited for. */
  #silentRun: string | undefined;
  /** The record, read shortly before it was to be due. */
  #ahead: { readonly page: Page; readonly at: Instant } | undefined;

  private constructor(
    context: Context<Tx>,
    name: string,
    calendar: Calendar,
    options: JobOptions,
    work: JobHandler<Tx>,
  ) {
    const { missed, attemptsMax, historyMax, baseMs, capMs, runningMax } = checked(options);
    this.#room = context.state(Running).roomFor(runningMax);
    this.name = name;
    this.#context = context;
    this.#work = work;
    this.#rules = { calendar, missed, attemptsMax, historyMax };
    this.#backoff = new Backoff({ baseMs, capMs: Math.max(baseMs, capMs), jitter: { kind: 'none' } });
    this.#capMs = capMs;
    this.#lock = new Lock(context, JOBS + name, options);
    this.#ttlMs = ttlOn(context.backend, options.ttlMs);
    this.#book = new JobBook(context, name, options.timeoutMs ?? 5000);
    this.#runMaxMs = options.runMaxMs === undefined ? undefined : checkAbove('runMaxMs', options.runMaxMs, 0);
    this.#onError = boundOption(options, 'onError') ?? ((error) => warn(name, error));
  }

  /** Registers the job, retrying while the backend is unreachable. Rejects on permanent errors. @internal */
  static async start<Tx>(
    context: Context<Tx>,
    name: string,
    options: JobOptions,
    work: JobHandler<Tx>,
  ): Promise<Job<Tx>> {
    checkFunction('work', work);
    const job = new Job(context, checkName(name), await calendarOf(options), options, work);
    const makeKnown = async (): Promise<void> => {
      const now = await job.#book.now();
      await job.#book.change((record) => register(record, job.#rules, now));
      job.#rules = { ...job.#rules, since: now };
      warnIfOver(name, job.#rules.calendar, now);
    };
    const { closing, closed } = context.shutdown;
    const known = job.#insist(() => context.state(Running).pace.run(makeKnown), { signal: closing });
    await orAborted(known, closed);
    context.state(Running).noteSchedule(name, job.#rules.calendar.text, job.#stop.signal);
    job.#ended = outsideAll(() => job.#follow());
    return job;
  }

  /** Returns the recent runs on all instances, newest first. */
  async history(): Promise<readonly JobRun[]> {
    return historyOf((await this.#book.inTurn(() => this.#book.read())).record);
  }

  /**
   * Requests an extra run, on this instance or within a minute on another, and does not wait for it. Returns false if
   * the job is running. A pending retry starts immediately instead. A scheduled time that is already due replaces the
   * extra run if an instance has skipped it before, or with `missed: 'none'`.
   */
  runNow(): Promise<boolean> {
    return this.#askings.join(this.name, () => this.#book.inTurn(() => this.#askForRun()));
  }

  async #askForRun(): Promise<boolean> {
    const now = await this.#book.now();
    await this.#endOrphan(now);
    let asked: KeptRun | undefined;
    await this.#book.change((record) => {
      const known = register(record, this.#rules, now);
      // A write that was sent twice is refused the second time, though it has had its effect.
      if (asked !== undefined && hasBegunSince(known, asked)) return record;
      const changed = askFor(known, this.#rules, now);
      asked = changed === known ? undefined : changed.runs.at(-1);
      return changed;
    });
    this.#news.abort();
    return asked !== undefined;
  }

  /** While it is paused nobody takes over, so a run whose process has died would seem to go on. */
  async #endOrphan(now: number): Promise<void> {
    const { record } = await this.#book.read();
    if (record?.isPaused !== true || record.runs.at(-1)?.outcome !== 'running' || this.#running !== undefined) return;
    const held = await this.#lock.tryAcquire();
    if (held === undefined) return;
    try {
      await this.#book.change((found) => found && withoutOrphan(found, this.#rules, now), held);
    } finally {
      await held[Symbol.asyncDispose]();
    }
  }

  /** Pauses the schedule on all instances. A run in progress continues, and `runNow()` still works. */
  async pause(): Promise<void> {
    await this.#setPaused(true);
  }

  /** Resumes the schedule, on other instances within a minute. `missed` applies to the times that have passed. */
  async resume(): Promise<void> {
    await this.#setPaused(undefined);
    this.#news.abort();
  }

  async #setPaused(isPaused: true | undefined): Promise<void> {
    this.#isToPause = isPaused;
    const set = async (): Promise<void> => {
      const wanted = this.#isToPause;
      const now = await this.#book.now();
      // Also when it is so already: the opposite may have timed out, and still be on its way.
      await this.#book.change((record) => withPause(register(record, this.#rules, now), wanted, now));
    };
    await this.#pausings.join(this.name, () => this.#book.inTurn(set));
  }

  /**
   * Stops running the job on this instance. Aborts the signal of a run in progress and waits for it to end. It does not
   * wait when called from that run, which then continues, or from a job that the run is itself stopping.
   */
  async stop(): Promise<void> {
    this.#stop.abort(new EngineError('closed', `job ${this.name} was stopped on this instance`));
    await (this.#running === undefined ? this.#ended : awaitRun(this.#running, this.#ended));
  }

  /** Calls `stop()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  get #isOver(): boolean {
    return this.#stop.signal.aborted || this.#context.shutdown.closing.aborted;
  }

  async #follow(): Promise<void> {
    let failures = 0;
    while (!this.#isOver) {
      let pauseMs: number;
      if (this.#news.signal.aborted) this.#ahead = undefined;
      this.#news = new AbortController();
      try {
        pauseMs = await this.#look(failures > 0);
        failures = 0;
      } catch (error) {
        if (this.#isOver) return;
        const passes = error instanceof EngineError && (error.retryable || error.code === 'lease-lost');
        if (!passes) this.#report(error);
        failures += 1;
        pauseMs = passes ? this.#pauseAfter(failures) : LOOK_MS;
      }
      await this.#wait(pauseMs).catch(() => {});
    }
  }

  /** Does what is due, and gives the time after which to look again. */
  async #look(wasAway: boolean): Promise<number> {
    const { env, shutdown } = this.#context;
    const running = this.#context.state(Running);
    const since = env.clock.monotonic() - this.#waitedMs;
    let room: Disposable | undefined;
    let held: LockHandle<Tx> | undefined;
    try {
      const { dueInMs, othersMs, seen } = await running.pace.run(() => this.#whenDue());
      this.#waitedMs = 0;
      if (seen === undefined) return Math.min(dueInMs > 2 * AHEAD_MS ? dueInMs - AHEAD_MS : dueInMs, LOOK_MS);
      if (wasAway && this.#waitsForEnd(seen.page)) return Math.min(TELLING_MS, this.#ttlMs);
      const lookedAt = env.clock.monotonic();
      const permit = this.#room.enter({ signals: [this.#stop.signal, shutdown.closing] });
      // Without it, it is only not safe from others.
      if (permit.decided !== undefined && this.#rules.missed === 'none')
        await running.pace.run(() => this.#reserve(since)).catch(() => {});
      await permit.decided;
      room = permit.isGranted ? permit : undefined;
      const begun = await running.pace.run(async () => {
        held = this.#isOver || running.isEnding ? undefined : await this.#lock.tryAcquire();
        return held && this.#claim(held, since, seen);
      });
      this.#silentRun = begun?.run?.token;
      if (begun === undefined) return Math.max(0, othersMs - (env.clock.monotonic() - lookedAt));
      running.runs.add(begun);
      await this.#runClaimed(begun).finally(() => running.runs.delete(begun));
      return 0;
    } catch (error) {
      // Else it has waited for the engine alone.
      if (room !== undefined || running.count > 0) this.#waitedMs = env.clock.monotonic() - since;
      throw error;
    } finally {
      await held?.[Symbol.asyncDispose]();
      room?.[Symbol.dispose]();
    }
  }

  /** A run may have ended while the engine was away, and its lease too: its instance gets one chance to say so, or it would be done again. */
  #waitsForEnd({ record }: Page): boolean {
    const run = record?.runs.at(-1);
    if (run?.outcome !== 'running' || run.token === this.#silentRun) return false;
    this.#silentRun = run.token;
    return true;
  }

  async #reserve(cameAt: number): Promise<void> {
    if (this.#isOver) return;
    const now = await this.#book.now();
    const waitedMs = this.#context.env.clock.monotonic() - cameAt;
    await this.#book.change((record) => record && reserve(record, this.#rules, now, waitedMs));
  }

  /** `othersMs`: after which to look again when another runs it. `seen`: when it is due. */
  async #whenDue(): Promise<{ readonly dueInMs: number; readonly othersMs: number; readonly seen?: Seen }> {
    if (this.#isOver || this.#context.state(Running).isEnding) return { dueInMs: LOOK_MS, othersMs: 0 };
    const { clock } = this.#context.env;
    const now = await this.#book.now();
    const at = clock.monotonic();
    const ahead = this.#ahead !== undefined && at - this.#ahead.at < 3 * AHEAD_MS ? this.#ahead : undefined;
    this.#ahead = undefined;
    const page = ahead?.page ?? (await this.#book.read());
    const { record } = page;
    if (record === undefined) {
      // Somebody has removed it.
      await this.#book.change((found) => register(found, this.#rules, now));
      return this.#whenDue();
    }
    this.#checkTime(record, now);
    const due = dueAt(record, this.#rules, now) ?? Number.POSITIVE_INFINITY;
    if (due <= now) return { dueInMs: 0, othersMs: this.#othersTurnMs(now), seen: { page, now, at } };
    if (due - now <= 2 * AHEAD_MS) {
      this.#ahead = ahead ?? { page, at };
      // The calendar remembers it.
      this.#rules.calendar.next(due);
    }
    return { dueInMs: Math.max(1, due - now - (clock.monotonic() - at)), othersMs: 0 };
  }

  /** Should whoever runs it vanish, its lease ends within `ttlMs`. Should he have done it and stopped, the next time is for somebody else. */
  #othersTurnMs(now: number): number {
    const next = this.#rules.calendar.next(now) ?? Number.POSITIVE_INFINITY;
    // What he has left half done is to be over by then, or that time is missed.
    const parts = this.#rules.missed === 'none' ? 2 : 1;
    return Math.min(this.#ttlMs, OTHERS_TURN_MAX_MS, Math.max(OTHERS_TURN_MS, (next - now) / parts));
  }

  /** To run again what was run for times to come would break the promise, and to say nothing would hide why it does not run. */
  #checkTime({ doneUntil }: JobRecord, now: number): void {
    if (doneUntil < now + LATE_MS || this.#hasWarned) return;
    this.#hasWarned = true;
    const until = new Date(doneUntil).toISOString();
    const message = `job ${this.name} is recorded as run until ${until}, which is in the future: a clock was wrong. It resumes at that time, or when you delete the record ${JOBS}${this.name}`;
    this.#report(new EngineError('refused', message));
  }

  /** `cameAt`: when this instance was there for it. */
  async #claim(held: LockHandle<Tx>, cameAt: number, seen: Seen): Promise<Begun<Tx>> {
    const { clock } = this.#context.env;
    const token = String(held.token);
    const ageMs = clock.monotonic() - seen.at;
    const now = ageMs < FRESH_MS ? seen.now + ageMs : await this.#book.now();
    const at = clock.monotonic();
    let claimed!: Claim;
    // Whether the engine has it must be known: otherwise the run would count as one that vanished.
    await this.#insist(async () => {
      // Once: a write that is refused may take longer than is waited for, each time.
      const guess = claimed === undefined ? seen.page : undefined;
      await this.#book.change(
        (record) => {
          // That may have been written, and the answer lost.
          const givenUp =
            claimed?.givenUp && record?.runs.find(({ outcome, endedAt }) => outcome === 'failed' && endedAt === now);
          claimed = {
            ...(givenUp && { givenUp }),
            ...claim(register(record, this.#rules, now), this.#rules, now, token, at - cameAt),
          };
          return claimed.record;
        },
        held,
        guess,
      );
    }, held);
    return { ...claimed, held, now, at };
  }

  async #runClaimed({ run, givenUp, held, now, at }: Begun<Tx>): Promise<void> {
    const { clock } = this.#context.env;
    if (givenUp !== undefined) this.#giveUp(givenUp);
    if (run === undefined) return;
    const end = await this.#context.runCallback(() => this.#end(run, held));
    if (end === undefined) return;
    const endedAt = now + clock.monotonic() - at;
    try {
      await this.#writeEnd(held, end, endedAt);
    } finally {
      if (end.kind === 'failed') this.#report(end.error, ended(run, end, endedAt, this.#rules.attemptsMax));
    }
  }

  /** Needs no lease: whoever takes over changes the record, and only that counts. Who is ending tries for as long as a lease lasts, if the work was done. */
  async #writeEnd(held: LockHandle<Tx>, end: End, endedAt: number): Promise<void> {
    const { env } = this.#context;
    const until = env.clock.monotonic() + (end.kind === 'done' ? this.#ttlMs : 0);
    await tellEnd(this.#context, {
      write: () =>
        this.#book.change((record) => record && finish(record, String(held.token), end, endedAt, this.#rules)),
      pauseMs: (failures) => this.#pauseAfter(failures),
      isLate: () => this.#isOver && env.clock.monotonic() > until,
      givenUp: (cause) => {
        const message = `job ${this.name} completed, but may run again because its result could not be recorded: ${cause.message}`;
        if (end.kind === 'done') this.#report(new EngineError(cause.code, message, { reason: cause.reason, cause }));
      },
    });
  }

  /** Its process has vanished, and could not count the failure. */
  #giveUp(run: KeptRun): void {
    const error = new Error(run.error);
    const call = {
      engine: this.#context.backend.name,
      name: this.name,
      scheduledAt: new Date(run.scheduledAt),
      attempt: run.attempts,
    };
    observeFailure(call, error);
    this.#report(error, run);
  }

  /** It would be begun again and again, and nobody would know why. */
  #warnOfPool(reason: unknown): void {
    const { backend } = this.#context;
    const running = this.#context.state(Running);
    const isLost = reason instanceof EngineError && reason.code === 'lease-lost';
    if (!isLost || backend.leases.unavailableReason === undefined || running.hasWarned) return;
    running.hasWarned = true;
    const message = `job ${this.name} lost its lease because the pool had no free connection to renew it, and may run again: set runningMax below the pool size, or use a separate pool for postgres() or mysql()`;
    process.emitWarning(message, { code: 'QUORATE_POOL' });
  }

  /** Undefined: the lease was lost, and somebody else runs it again. */
  async #end({ scheduledAt, attempts }: KeptRun, held: LockHandle<Tx>): Promise<End | undefined> {
    const { signal } = held;
    held.checkExpiry();
    // Listeners that come after the event hear nothing.
    if (this.#isOver || this.#context.state(Running).isEnding || signal.aborted) return { kind: 'not-begun' };
    const interrupt = { handleEvent: () => held.interrupt(this.#stop.signal.reason) };
    const lost = { handleEvent: () => this.#warnOfPool(signal.reason) };
    onAbort(this.#stop.signal, interrupt);
    onAbort(signal, lost);
    this.#running = held;
    this.#context.state(Running).count += 1;
    try {
      await this.#do({ scheduledAt: new Date(scheduledAt), attempt: attempts, signal, held });
      return { kind: 'done' };
    } catch (error) {
      if (isStopped(signal) && !this.#isOver) return undefined;
      const askedMs = Math.ceil(requestedDelayMs(error, this.#capMs));
      if (this.#isInterrupted(signal)) return { kind: 'interrupted', retryAfterMs: askedMs };
      const pauseMs = this.#backoff.delayMs(attempts, 0, () => 0);
      return { kind: 'failed', error, retryAfterMs: Math.max(pauseMs, askedMs) };
    } finally {
      this.#running = undefined;
      this.#context.state(Running).count -= 1;
      offAbort(this.#stop.signal, interrupt);
      offAbort(signal, lost);
    }
  }

  async #do(turn: JobContext<Tx>): Promise<void> {
    const { env } = this.#context;
    const run = (): Promise<unknown> =>
      runWithin(this.#context, turn.held, async () =>
        warnIfUnfinished('a job', await awaitAll(await this.#work(turn))),
      );
    const maxMs = this.#runMaxMs;
    const work = (): Promise<unknown> => {
      if (maxMs === undefined) return run();
      const late = new EngineError('timed-out', `job ${this.name} exceeded its runMaxMs of ${maxMs}`);
      return atMost(env, turn.held, { maxMs, graceMs: this.#ttlMs, late }, run);
    };
    const { scheduledAt, attempt } = turn;
    const call = { engine: this.#context.backend.name, name: this.name, scheduledAt, attempt };
    await observed(call, work, () => this.#isInterrupted(turn.signal));
  }

  /** Who was told to stop has not failed, and another begins anew: but not what may be begun only once. */
  #isInterrupted(signal: AbortSignal): boolean {
    return isStopped(signal) && this.#isOver && this.#rules.attemptsMax > 1;
  }

  /** Until it succeeds, fails for good, or `term` is over: a lease is not when its holder is asked to stop. A process that is ending tries for a moment more. */
  async #insist(work: () => Promise<void>, term: { signal: AbortSignal; hasEnded?: boolean }): Promise<void> {
    const { signal } = term;
    const isLate = (): boolean => term.hasEnded ?? signal.aborted;
    for (let failures = 1; ; failures++) {
      try {
        return await work();
      } catch (error) {
        const isFinal = !(error instanceof EngineError && error.retryable);
        if (isFinal || isLate() || (this.#isOver && failures > 3)) throw error;
      }
      await sleepUnlessAborted(this.#context.env, this.#pauseAfter(failures), signal.aborted ? undefined : signal);
      if (isLate()) signal.throwIfAborted();
    }
  }

  #pauseAfter(failures: number): number {
    const random = this.#context.env.random.stream('engine pauses');
    return AGAIN.delayMs(failures, 0, () => random.float());
  }

  #wait(ms: number): Promise<void> {
    return sleep(this.#context.env, ms, this.#stop.signal, this.#context.shutdown.closing, this.#news.signal);
  }

  #report(error: unknown, run?: KeptRun): void {
    const failed = (thrown: unknown): void => warn(this.name, thrown);
    try {
      Promise.resolve(this.#onError(error, run && runOf(run))).catch(failed);
    } catch (thrown) {
      failed(thrown);
    }
  }
}
