import { type Instant, offAbort, onAbort, WallTime } from '@quorate/patterns/base';
import {
  Snowflake,
  TWITTER_LAYOUT,
  WorkerIdLease,
  type WorkerIdLeaseEffect,
  type WorkerIdLeaseInput,
} from '@quorate/patterns/ids';
import { type EngineEnv, sleepUnlessAborted } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError, invalid, messageOf, shown } from '../../runtime/errors/engine-error.ts';
import type { Shutdown } from '../../runtime/shutdown.ts';
import type { StopOptions } from '../../runtime/stop-signal.ts';
import { checkName } from '../../runtime/validation/arguments.ts';
import type { Warnings } from '../../runtime/warnings.ts';
import { ttlOn } from '../lock/ttl.ts';
import type { AcquireOptions } from '../lock/wait-limit.ts';
import { WorkerIdStore } from './worker-id-store.ts';

/** Options of `shared.ids()`. */
export interface IdsOptions extends StopOptions {
  /** Maximum number of concurrent generators, from 1 to 1,024. Must be the same in all processes. Default 1,024. */
  readonly processesMax?: number;
  /**
   * Lease duration of the worker id, in milliseconds. Ids can be generated for half of this time while the backend is
   * unreachable. Default 30,000.
   */
  readonly ttlMs?: number;
}

const PROCESSES_MAX = 2 ** TWITTER_LAYOUT.workerBits;
/**
 * A clock outside the range that ids can represent is wrong. Reserving its time would spoil the worker id for the next
 * holder.
 */
const EPOCH_MS = TWITTER_LAYOUT.epochMs;
const END_MS = EPOCH_MS + 2 ** TWITTER_LAYOUT.timeBits;
/** Time is reserved this far beyond the end of the lease. Each millisecond provides 4,096 ids. */
const AHEAD_MS = 1000;
/** The delay between requests to a backend that is not responding. */
const RETRY_MS = 1000;

/**
 * Generates unique 64-bit Snowflake ids as decimal strings. Each process leases a worker id, so generating an id needs
 * no request. Create it with `shared.ids()`.
 *
 * If all worker ids are in use, `shared.ids()` waits, with a `QUORATE_IDS` warning. After `shared.close()` alone, the
 * worker id stays valid until its lease expires, so that unfinished requests can still generate ids.
 */
export class Ids implements AsyncDisposable {
  /** The name within which the ids are unique. */
  readonly name: string;
  readonly #env: EngineEnv;
  readonly #lease: WorkerIdLease;
  readonly #numbers: WorkerIdStore;
  readonly #shutdown: Shutdown;
  readonly #warnings: Warnings;
  readonly #processesMax: number;
  #generator: { readonly snowflake: Snowflake; readonly token: number } | undefined;
  #timer: Disposable | undefined;
  #hasEnded = false;
  /** Why this process has no worker id, if known. */
  #problem: unknown;
  readonly #releases = new Set<Promise<void>>();
  /**
   * When the coordinator closes, renewals stop, but work that is finishing may use the worker id until it expires. A
   * generator that is still starting has no such work, and closes immediately.
   */
  readonly #stopAsking = {
    handleEvent: (): void => (this.#generator === undefined ? void this.close() : this.#timer?.[Symbol.dispose]()),
  };
  /** Aborts to wake the callers that are waiting for a worker id. */
  #change = new AbortController();
  #claimedAt = Number.NEGATIVE_INFINITY;
  #claiming: Promise<void> | undefined;

  /**
   * Resolves with a worker id. Retries while the backend is unreachable or all worker ids are in use.
   * @internal
   */
  static async open<Tx>(context: Context<Tx>, name: string, options: IdsOptions = {}): Promise<Ids> {
    const ids = new Ids(context as unknown as Context<unknown>, name, options);
    try {
      await ids.#begin();
      return ids;
    } catch (error) {
      await ids.close();
      throw error;
    }
  }

  private constructor(
    context: Context<unknown>,
    name: string,
    { processesMax = PROCESSES_MAX, ttlMs: requestedMs }: IdsOptions,
  ) {
    if (!Number.isInteger(processesMax) || processesMax < 1 || processesMax > PROCESSES_MAX)
      throw invalid(`processesMax must be an integer from 1 to ${PROCESSES_MAX}, not ${shown(processesMax)}`);
    const { env, backend, shutdown } = context;
    const ttlMs = ttlOn(backend, requestedMs, 30_000);
    this.name = checkName(name);
    this.#env = env;
    this.#shutdown = shutdown;
    this.#warnings = context.warnings;
    this.#processesMax = processesMax;
    this.#numbers = new WorkerIdStore(context, name, ttlMs);
    this.#lease = new WorkerIdLease({
      workers: processesMax,
      first: env.random.stream('engine numbers').below(processesMax),
      ttlMs,
      reserveMs: ttlMs + AHEAD_MS,
      retryMs: Math.min(RETRY_MS, ttlMs / 10),
    });
  }

  /** The worker id of this process, or undefined while it has none. */
  get worker(): number | undefined {
    return this.#lease.grant(this.#env.clock.monotonic())?.worker;
  }

  /**
   * Returns an id greater than all that this generator has returned. Throws an `EngineError` if it has no valid worker
   * id, usually because the backend has been unreachable for more than half of `ttlMs`.
   */
  next(): string {
    if (this.#hasEnded) throw new EngineError('closed', `${this.name}: the id generator is closed`);
    const { clock } = this.#env;
    const generator = this.#generator;
    const grant = this.#lease.grant(clock.monotonic());
    if (generator === undefined || grant === undefined || !this.#hasNumber) {
      const cause = this.#problem;
      const why = cause === undefined ? 'its lease was not renewed in time, or the backend lost it' : messageOf(cause);
      const message = `${this.name}: this process has lost its worker id and has no new one yet: ${why}`;
      throw new EngineError('unavailable', message, { outcome: 'not-applied', cause });
    }
    // If the clock was corrected past the reserved time, ids lag behind it until the next renewal, and leave room for
    // more.
    const id = generator.snowflake.next(WallTime.of(Math.min(this.#time, grant.notAfter - AHEAD_MS / 2)));
    if (id.kind === 'id') return id.toString();
    const message = `${this.name}: the ids reserved until the next renewal are used up, at more than four million per second: try again shortly`;
    throw new EngineError('unavailable', message, { outcome: 'not-applied', retryAfterMs: id.ms });
  }

  /**
   * Resolves when `next()` can generate an id. That is immediately, unless the worker id has to be leased again after a
   * process pause or an outage. Rejects on permanent errors.
   */
  async ready(options: AcquireOptions = {}): Promise<void> {
    for (let before = this.#problem; this.#hasEnded || !this.#hasNumber;) {
      if (this.#hasEnded) throw new EngineError('closed', `${this.name}: the id generator is closed`);
      for (const signal of [options.signal, this.#shutdown.closing]) signal?.throwIfAborted();
      const problem = this.#problem;
      // A lease that was lost during a process pause is acquired again.
      const isRetried = problem instanceof EngineError && (problem.retryable || problem.code === 'lease-lost');
      if (problem !== undefined && problem !== before && !isRetried) throw problem;
      before = problem;
      await sleepUnlessAborted(this.#env, RETRY_MS, options.signal, this.#shutdown.closing, this.#change.signal);
    }
  }

  /**
   * The wall clock, unless earlier ids are ahead of it: either the clock was set back, or the previous holder's clock
   * was ahead. Generating an id never waits for the clock.
   */
  get #time(): WallTime {
    const { clock } = this.#env;
    const wall = clock.wall();
    const before = this.#lease.grant(clock.monotonic())?.notBefore ?? 0;
    return WallTime.of(
      Math.max(wall < EPOCH_MS || wall >= END_MS ? EPOCH_MS : wall, before, this.#generator?.snowflake.usedUntil ?? 0),
    );
  }

  /** Releases the worker id. Idempotent. */
  async close(): Promise<void> {
    if (!this.#hasEnded) {
      this.#hasEnded = true;
      this.#changed();
      offAbort(this.#shutdown.closing, this.#stopAsking);
      this.#timer?.[Symbol.dispose]();
      this.#step({ kind: 'stop', used: this.#generator?.snowflake.usedUntil ?? WallTime.of(0) });
      // If `close` interrupts the start, the start does not wait for the backend. The coordinator does, briefly.
      if (this.#generator === undefined && this.#shutdown.closing.aborted)
        void this.#shutdown.track(this.#numbers.withdraw(this.#claiming));
      else this.#giveBack(this.#numbers.withdraw());
    }
    await Promise.all(this.#releases);
  }

  /** Calls `close()`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #begin(): Promise<void> {
    this.#shutdown.closing.throwIfAborted();
    onAbort(this.#shutdown.closing, this.#stopAsking);
    this.#step({ kind: 'start', wall: this.#time });
    await this.ready();
  }

  get #hasNumber(): boolean {
    const token = this.#lease.grant(this.#env.clock.monotonic())?.fencingToken;
    return token !== undefined && token === this.#generator?.token;
  }

  #changed(): void {
    this.#change.abort();
    this.#change = new AbortController();
  }

  #step(input: WorkerIdLeaseInput): void {
    const { clock, timers } = this.#env;
    const effects: WorkerIdLeaseEffect[] = [];
    const now = clock.monotonic();
    this.#lease.step(input, now, effects);
    for (const effect of effects) this.#run(effect, now);
    this.#follow();
    this.#timer?.[Symbol.dispose]();
    const { deadline } = this.#lease;
    if (deadline === undefined || this.#hasEnded || this.#shutdown.closing.aborted) return;
    this.#timer = timers.at(deadline, () => this.#step({ kind: 'tick', wall: this.#time }));
  }

  /** Creates or extends the generator for the current grant. */
  #follow(): void {
    const grant = this.#lease.grant(this.#env.clock.monotonic());
    if (grant === undefined) return;
    const { worker, fencingToken, notBefore, notAfter } = grant;
    if (this.#generator?.token === fencingToken) return this.#generator.snowflake.reserve(notAfter);
    const last = Math.max(notBefore ?? 0, this.#generator?.snowflake.usedUntil ?? 0);
    // All the reserved time is used. The next renewal reserves more.
    if (last >= notAfter) return;
    const snowflake = new Snowflake({
      worker,
      clock: { kind: 'borrow', maxMs: Number.POSITIVE_INFINITY },
      notAfter,
      ...(last > 0 && { notBefore: WallTime.of(last) }),
    });
    this.#generator = { snowflake, token: fencingToken };
    this.#problem = undefined;
    this.#changed();
  }

  /** Executes an effect. The kernel identifies its requests by `sentAt`, the time of the step. */
  #run(effect: WorkerIdLeaseEffect, sentAt: Instant): void {
    switch (effect.kind) {
      case 'claim': {
        const { worker, ttlMs, reservedUntil } = effect;
        this.#claimedAt = sentAt;
        this.#claiming = this.#numbers.claim(worker, '', ttlMs, reservedUntil).then(
          (claimed) =>
            this.#answered(
              claimed === undefined
                ? { kind: 'taken', worker, wall: this.#time }
                : { kind: 'claimed', worker, ...claimed, sentAt },
            ),
          (error: unknown) => this.#failed(error, sentAt),
        );
        return;
      }
      case 'renew': {
        const { worker, fencingToken, reservedUntil } = effect;
        this.#numbers.renew(worker, fencingToken, reservedUntil).then(
          (isAlive) =>
            this.#answered(isAlive ? { kind: 'renewed', fencingToken, sentAt } : { kind: 'lost', fencingToken }),
          (error: unknown) => {
            const isLost = error instanceof EngineError && error.code === 'lease-lost';
            if (isLost) this.#answered({ kind: 'lost', fencingToken });
            else this.#failed(error, sentAt);
          },
        );
        return;
      }
      case 'release': {
        const { worker, fencingToken, reservedUntil } = effect;
        return this.#giveBack(this.#numbers.release(worker, fencingToken, reservedUntil));
      }
      case 'lose':
        return this.#numbers.forget(effect.worker);
      case 'exhausted':
        this.#problem = new EngineError('unavailable', `${this.name}: all ${this.#processesMax} worker ids are in use`);
        this.#warnings.once('QUORATE_IDS', `${messageOf(this.#problem)}; this process is waiting for one`);
    }
  }

  /** If the release fails, the worker id becomes free when its lease expires. */
  #giveBack(releasing: Promise<void>): void {
    const release = this.#shutdown.track(releasing).catch(() => {});
    this.#releases.add(release);
    void release.then(() => this.#releases.delete(release));
  }

  #answered(input: WorkerIdLeaseInput): void {
    // After closing, only a late grant matters: the kernel then releases it.
    if (!this.#hasEnded || input.kind === 'claimed') this.#step(input);
  }

  #failed(error: unknown, sentAt: Instant): void {
    // The kernel would attribute the error of an earlier request to its current claim, and release that claim's grant.
    if (this.#hasEnded || sentAt < this.#claimedAt) return;
    this.#problem = error;
    this.#changed();
    this.#step({ kind: 'error' });
  }
}
