/**
 * The instance that loads a key holds a lease of the same name. If the backend can change a lease's duration, the lease
 * then stays for as long as the value is fresh, so the server's clock decides when the next load is due. Otherwise it
 * is released, and the age of the value decides.
 */
import { renewalIntervalMs, repeat } from '@quorate/env/async';
import type { AcquireResult, Fence, LeaseStore } from '../../../ports/backend.ts';
import { retry } from '../../../runtime/async/retry.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { withTimeouts } from '../../../runtime/intercept.ts';
import { clampDuration } from '../../../runtime/validation/arguments.ts';
import { PendingReleases } from '../../lock/pending-releases.ts';
import { BACKEND_TIMEOUT_MS, type CacheSettings, LOADER_RETRY_MS } from '../settings.ts';
import { LookupBatches } from './batches.ts';

export interface LoadLease extends Fence {
  readonly attempt: string;
}

/** Every backend whose leases have a fixed duration allows this one. */
const FIXED_TTL_MS = 10_000;
const RELEASE_RETRY_MS = 200;

export class LoadLeases {
  readonly #context: Context<unknown>;
  readonly #leases: LeaseStore;
  readonly #loadMs: number;
  readonly #ttlMinMs: number;
  #goesByAge: boolean;

  constructor(context: Context<unknown>, { loadMs, freshMs }: CacheSettings) {
    const { guarantees, leases } = context.backend;
    this.#context = context;
    this.#leases = withTimeouts(context.env, leases, BACKEND_TIMEOUT_MS);
    this.#loadMs = clampDuration(loadMs);
    this.#ttlMinMs = guarantees.ttlMinMs;
    this.#goesByAge = leases.isTimeFixed === true || guarantees.ttlMinMs > Math.min(freshMs, LOADER_RETRY_MS);
  }

  /** Whether the age of a value, and not a lease, says when it is due. */
  get goesByAge(): boolean {
    return this.#goesByAge;
  }

  /** How long an instance that crashes during a load keeps the others waiting. */
  get ttlMs(): number {
    return Math.max(this.#ttlMinMs, this.#goesByAge ? Math.min(this.#loadMs, FIXED_TTL_MS) : this.#loadMs);
  }

  /** The TTL for an invalidation. Where durations are fixed, a second duration may cost another connection. */
  get briefTtlMs(): number {
    return this.#goesByAge ? this.ttlMs : Math.min(this.ttlMs, BACKEND_TIMEOUT_MS);
  }

  /**
   * The time until another instance has loaded the value after a crash. Consul ends a lease only after twice its TTL,
   * and elsewhere it may just have been renewed.
   */
  get takeoverMs(): number {
    const loadMs = this.#loadMs;
    return 2 * Math.max(loadMs, this.ttlMs) + (this.#goesByAge ? loadMs : Math.ceil(renewalIntervalMs(loadMs)));
  }

  /** Fails fast during an outage. If it rejects, a lease that the backend grants anyway is released, however late. */
  async acquire(name: string, attempt: string, writerTtlMs?: number): Promise<AcquireResult> {
    // A load stores a new value. A writer, which passes its own TTL, must be able to invalidate one on a full backend.
    const isNewWork = writerTtlMs === undefined;
    const ttlMs = writerTtlMs ?? this.ttlMs;
    const { env, health } = this.#context;
    const { leases } = this.#context.state(LookupBatches);
    const pending = this.#context.state(PendingReleases);
    let response: Promise<AcquireResult> | undefined;
    const send = (): Promise<AcquireResult> => {
      response = leases.acquire({ name, attempt, ttlMs, waits: false, mayOverlap: true, isNewWork });
      return response;
    };
    try {
      const options = { what: `request for ${name}`, timeoutMs: BACKEND_TIMEOUT_MS };
      const result = await health.guard('leases').send(options, send);
      pending.retry();
      return result;
    } catch (error) {
      const release = (mayBeHeld: boolean): Promise<void> =>
        mayBeHeld
          ? this.abandon({ name, attempt })
          : pending.release({ name, attempt, until: env.clock.monotonic() + 2 * ttlMs });
      void response?.then(
        ({ kind }) => release(kind === 'taken'),
        (cause: unknown) => release(cause instanceof EngineError && cause.outcome === 'unknown'),
      );
      throw error;
    }
  }

  release(name: string, attempt: string): Promise<boolean> {
    return this.#leases.release(name, attempt);
  }

  /** Renews the lease until `work` settles. */
  async renewDuring<T>({ name, token }: LoadLease, work: Promise<T>): Promise<T> {
    const { ttlMs } = this;
    // Even a lease of `loadMs` needs one renewal, because the timeout of the load is written under it.
    const isNearlyEnough = ttlMs >= this.#loadMs;
    const intervalMs = isNearlyEnough ? ttlMs - renewalIntervalMs(ttlMs) : renewalIntervalMs(ttlMs);
    const renewalMs = this.#goesByAge ? ttlMs : Math.max(this.#ttlMinMs, intervalMs);
    const ended = new AbortController();
    const renew = (): Promise<boolean> => this.#leases.renew(name, token, renewalMs).catch(() => true);
    const renewing = repeat(this.#context.env, intervalMs, renew, ended.signal);
    try {
      return await work;
    } finally {
      ended.abort();
      // A late renewal would overwrite the duration that `finish` sets.
      await renewing;
    }
  }

  /**
   * Releases a lease that will produce no value, so that others do not wait for one. Never rejects. After retrying for
   * one TTL it leaves the release pending, because a backend that restarts may restart the TTL too.
   */
  async abandon({ name, attempt }: Omit<LoadLease, 'token'>): Promise<void> {
    const { env, shutdown } = this.#context;
    const until = env.clock.monotonic() + this.ttlMs;
    await retry(env, () => this.release(name, attempt), {
      delayMs: RELEASE_RETRY_MS,
      retryIf: () => env.clock.monotonic() + RELEASE_RETRY_MS < until,
      signals: [shutdown.closing],
    }).catch(() => this.#context.state(PendingReleases).add({ name, attempt, until: until + this.ttlMs }));
  }

  /** Ends a load. No instance will start another for `quietMs`. */
  async finish({ name, token, attempt }: LoadLease, quietMs: number): Promise<void> {
    const ttlMs = Math.max(Math.ceil(clampDuration(quietMs)), this.#ttlMinMs, 1);
    const finish = (): Promise<boolean> =>
      this.#goesByAge ? this.release(name, attempt) : this.#leases.renew(name, token, ttlMs);
    try {
      await finish();
    } catch (error) {
      if (!(error instanceof EngineError && ['unsupported', 'unavailable'].includes(error.code))) throw error;
      // A custom backend may have fixed durations without declaring it.
      this.#goesByAge ||= error.code === 'unsupported';
      await finish();
    }
  }
}
