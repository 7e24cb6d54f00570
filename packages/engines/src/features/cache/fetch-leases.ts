/**
 * Who fetches a value has a lease of its name. Where that can be made longer and shorter, it then lasts for as long as the value is fresh: so the engine's clock says when the
 * next one fetches. Elsewhere it is given back, and the age of the value says so.
 */

import type { AcquireResult, Fence, LeaseStore } from '../../ports/backend.ts';
import { type EngineEnv, sleepUnlessAborted, withTimeout } from '../../runtime/async/time.ts';
import type { Context } from '../../runtime/context.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../runtime/intercept.ts';
import { clampDuration } from '../../runtime/validation/arguments.ts';
import { PendingReleases } from '../lock/pending-releases.ts';

/** Who fetches. */
export interface Filler extends Fence {
  readonly attempt: string;
}

/** So long a cache waits for an answer. */
export const ENGINE_MS = 2000;
/** Of a lease whose time is fixed: all engines that have such allow it. */
const FIXED_MS = 10_000;
const RENEW_PART = 3;
const AGAIN_MS = 200;

export class FetchLeases {
  readonly #env: EngineEnv;
  readonly #leases: LeaseStore;
  /** The same without a time limit. */
  readonly #patient: LeaseStore;
  readonly #loadMs: number;
  readonly #ttlMinMs: number;
  #goesByAge: boolean;

  readonly #pending: PendingReleases;

  /** `shortestMs`: for which nobody is to fetch. */
  constructor(context: Context<unknown>, loadMs: number, shortestMs: number) {
    const { env } = context;
    const { guarantees, leases } = context.backend;
    this.#pending = context.state(PendingReleases);
    this.#env = env;
    this.#leases = withTimeouts(env, leases, ENGINE_MS);
    this.#patient = leases;
    this.#loadMs = clampDuration(loadMs);
    this.#ttlMinMs = guarantees.ttlMinMs;
    this.#goesByAge = leases.isTimeFixed === true || guarantees.ttlMinMs > shortestMs;
  }

  get goesByAge(): boolean {
    return this.#goesByAge;
  }

  /** For so long one who dies while he fetches keeps others waiting. */
  get ttlMs(): number {
    return Math.max(this.#ttlMinMs, this.#goesByAge ? Math.min(this.#loadMs, FIXED_MS) : this.#loadMs);
  }

  /** The same for one who only forgets. Where times are fixed, another may cost a connection. */
  get briefMs(): number {
    return this.#goesByAge ? this.ttlMs : Math.min(this.ttlMs, ENGINE_MS);
  }

  /** Until another has fetched in place of one who has died. Consul ends his lease after twice its time, and elsewhere he may just have renewed it. */
  get takeoverMs(): number {
    const loadMs = this.#loadMs;
    return 2 * Math.max(loadMs, this.ttlMs) + (this.#goesByAge ? loadMs : Math.ceil(loadMs / RENEW_PART));
  }

  /** When it rejects, what the engine gives all the same is given back, however late. */
  async acquire(
    name: string,
    attempt: string,
    closing: AbortSignal,
    ttlMs: number = this.ttlMs,
  ): Promise<AcquireResult> {
    const [env, leases] = [this.#env, this.#patient];
    const taking = leases.acquire({ name, attempt, ttlMs, waits: false, mayOverlap: true });
    try {
      const taken = await withTimeout(env, ENGINE_MS, `request for ${name}`, () => taking);
      this.#pending.retry();
      return taken;
    } catch (error) {
      const giveBack = async (mayBeGiven: boolean): Promise<void> => {
        const release = { name, attempt, until: env.clock.monotonic() + 2 * ttlMs };
        await (mayBeGiven ? this.leave(release, closing) : this.#pending.release(release));
      };
      void taking.then(
        ({ kind }) => giveBack(kind === 'taken'),
        (cause: unknown) => giveBack(cause instanceof EngineError && cause.outcome === 'unknown'),
      );
      throw error;
    }
  }

  /** Keeps the lease while `work` goes on. */
  async during<T>({ name, token }: Filler, work: Promise<T>): Promise<T> {
    const { ttlMs } = this;
    // Also a lease of just `loadMs` is renewed: that the load has timed out is written under it.
    const isNearlyEnough = ttlMs >= this.#loadMs;
    const everyMs = isNearlyEnough ? ttlMs - ttlMs / RENEW_PART : ttlMs / RENEW_PART;
    const forMs = this.#goesByAge ? ttlMs : Math.max(this.#ttlMinMs, everyMs);
    const ended = new AbortController();
    const renewing = async (): Promise<void> => {
      for (;;) {
        await sleepUnlessAborted(this.#env, everyMs, ended.signal);
        if (ended.signal.aborted || !(await this.#leases.renew(name, token, forMs).catch(() => true))) return;
      }
    };
    const renewed = renewing();
    try {
      return await work;
    } finally {
      ended.abort();
      // A renewal must not come after `end`.
      await renewed;
    }
  }

  /** He has nothing to give: others would wait for it. Goes on trying for as long as the lease may last, and owes it then: an engine that restarts may begin its time anew. */
  async leave({ name, attempt }: Omit<Filler, 'token'>, closing: AbortSignal): Promise<void> {
    const until = this.#env.clock.monotonic() + this.ttlMs;
    do {
      try {
        await this.#leases.release(name, attempt);
        return;
      } catch {
        await sleepUnlessAborted(this.#env, AGAIN_MS, closing);
      }
    } while (!closing.aborted && this.#env.clock.monotonic() < until);
    this.#pending.add({ name, attempt, until: until + this.ttlMs });
  }

  /** He has done: for so long nobody is to fetch. */
  async end({ name, token, attempt }: Filler, forMs: number): Promise<void> {
    const ttlMs = Math.max(Math.ceil(clampDuration(forMs)), this.#ttlMinMs, 1);
    const end = (): Promise<boolean> =>
      this.#goesByAge ? this.#leases.release(name, attempt) : this.#leases.renew(name, token, ttlMs);
    try {
      await end();
    } catch (error) {
      if (!(error instanceof EngineError && ['unsupported', 'unavailable'].includes(error.code))) throw error;
      // An engine that has not said that it cannot.
      this.#goesByAge ||= error.code === 'unsupported';
      await end();
    }
  }
}
