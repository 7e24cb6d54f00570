/** One round of requests for a key: tries to acquire its lease, and reads its record. */
import type { AcquireResult, StoredRecord } from '../../../ports/backend.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { ConcurrencyLimiter } from '../../../runtime/limiter/concurrency-limiter.ts';
import { headerIn } from '../entry.ts';
import { BACKEND_TIMEOUT_MS, type CacheSettings, LOADER_RETRY_MS } from '../settings.ts';
import { LookupBatches } from './batches.ts';
import type { LoadLeases } from './load-leases.ts';

/** Stands in for a busy lease when the age of the record says that no load is due. */
export const NOT_DUE: AcquireResult = { kind: 'busy', retryAfterMs: LOADER_RETRY_MS };

export interface LookupResult {
  readonly lease: AcquireResult;
  readonly stored: StoredRecord | undefined;
  /** When a busy lease was requested. Its remaining time may count from then. */
  readonly requestedAt?: number;
}

/** The lookups of one fetch. */
export interface LookupRequest {
  readonly name: string;
  readonly attempt: string;
  /** The revision of this process's copy, which is no longer fresh. */
  readonly staleRevision: bigint | undefined;
  /** The total time that they have waited behind other keys. */
  queuedMs: number;
}

export class Lookups {
  readonly #context: Context<unknown>;
  readonly #settings: CacheSettings;
  readonly #leases: LoadLeases;
  readonly #limiter: ConcurrencyLimiter;

  constructor(context: Context<unknown>, settings: CacheSettings, leases: LoadLeases) {
    this.#context = context;
    this.#settings = settings;
    this.#leases = leases;
    this.#limiter = context.limiters.background();
  }

  /** Returns undefined once the coordinator is closing. */
  lookUp(request: LookupRequest): Promise<LookupResult | undefined> {
    const { env, shutdown } = this.#context;
    const since = env.clock.monotonic();
    return this.#limiter.run(async () => {
      if (shutdown.closing.aborted) return undefined;
      request.queuedMs += env.clock.monotonic() - since;
      // After such a wait, calling the loader is faster.
      if (request.queuedMs > Math.max(this.#settings.loadMs, BACKEND_TIMEOUT_MS)) {
        const message = `${request.name}: too many keys are requested concurrently for the backend to respond in time`;
        throw new EngineError('unavailable', message);
      }
      return shutdown.track(this.#unlessClosing(request));
    });
  }

  async #unlessClosing(request: LookupRequest): Promise<LookupResult | undefined> {
    const { serverClock, shutdown, health } = this.#context;
    const clockRefreshed = health.guard('leases').availability.isOpen ? undefined : serverClock.refresh();
    const result = await this.#send(request);
    await (clockRefreshed ?? serverClock.refresh());
    if (!shutdown.closing.aborted) return result;
    if (result.lease.kind === 'taken') await this.#leases.abandon(request);
    return undefined;
  }

  async #send(request: LookupRequest): Promise<LookupResult> {
    const { name, attempt } = request;
    const before = this.#leases.goesByAge ? await this.#get(name) : undefined;
    if (this.#isNotDue(before, request)) return { lease: NOT_DUE, stored: before };
    const requestedAt = this.#context.env.clock.monotonic();
    const lease = await this.#leases.acquire(name, attempt);
    try {
      const stored = await this.#get(name);
      if (lease.kind === 'busy') return { lease, stored, requestedAt };
      if (!this.#isNotDue(stored, request)) return { lease, stored };
      await this.#leases.release(name, attempt);
      return { lease: NOT_DUE, stored };
    } catch (error) {
      if (lease.kind === 'taken') void this.#leases.abandon(request);
      throw error;
    }
  }

  #get(name: string): Promise<StoredRecord | undefined> {
    const { health } = this.#context;
    const { records } = this.#context.state(LookupBatches);
    const options = { what: `request for ${name}`, timeoutMs: BACKEND_TIMEOUT_MS };
    return health.guard('records').send(options, () => records.get(name));
  }

  #isNotDue(stored: StoredRecord | undefined, { staleRevision }: LookupRequest): boolean {
    if (stored === undefined || !this.#leases.goesByAge) return false;
    const { at, failedAt, isFailing, isForgotten } = headerIn(stored);
    const now = this.#context.serverClock.now();
    if (failedAt !== undefined) return Math.abs(now - failedAt) < LOADER_RETRY_MS;
    return !isFailing && !isForgotten && stored.revision !== staleRevision && now - at <= this.#settings.freshMs;
  }
}
