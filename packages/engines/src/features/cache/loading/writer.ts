/** Writes a cache's records: values, failures and invalidations. */
import type { RecordStore, StoredRecord } from '../../../ports/backend.ts';
import { extendExpiry } from '../../../ports/extend-expiry.ts';
import type { PutResult } from '../../../ports/put-result.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { withTimeouts } from '../../../runtime/intercept.ts';
import type { ConcurrencyLimiter } from '../../../runtime/limiter/concurrency-limiter.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { WITHOUT_CODEC } from '../../../runtime/values/values.ts';
import { bytesOfEntry, type Entry, entryIn, headerIn } from '../entry.ts';
import { BACKEND_TIMEOUT_MS, type CacheSettings, LOADER_RETRY_MS } from '../settings.ts';
import type { LoadLease, LoadLeases } from './load-leases.ts';

/** The first conflicts are retried without a delay, which would never end in an application's test with fake timers. */
const IMMEDIATE_ATTEMPTS = 4;
const CONFLICT_DELAY_MS = 20;

export class Writer {
  readonly #context: Context<unknown>;
  readonly #settings: CacheSettings;
  readonly #records: RecordStore;
  readonly #leases: LoadLeases;
  readonly #limiter: ConcurrencyLimiter;

  constructor(context: Context<unknown>, settings: CacheSettings, leases: LoadLeases) {
    this.#context = context;
    this.#settings = settings;
    this.#records = withTimeouts(context.env, context.backend.records, BACKEND_TIMEOUT_MS);
    this.#leases = leases;
    this.#limiter = context.limiters.background();
  }

  /** Removes a value, and keeps a load that is in flight from storing its result. */
  async remove(name: string): Promise<void> {
    let stored = await this.#records.get(name);
    for (let attempts = 1; !(await this.#tryRemove(name, stored)); attempts++) {
      const previousWriter = stored && headerIn(stored).attempt;
      if (attempts >= IMMEDIATE_ATTEMPTS) await sleep(this.#context.env, CONFLICT_DELAY_MS);
      stored = await this.#records.get(name);
      const entry = stored && entryIn(this.#context.values, stored);
      // Another instance has invalidated the key since this call began.
      if (entry?.isForgotten === true && entry.failure === undefined && entry.attempt !== previousWriter) return;
    }
  }

  /** Returns false if the record has changed meanwhile. */
  async #tryRemove(name: string, stored: StoredRecord | undefined): Promise<boolean> {
    const [records, leases] = [this.#records, this.#leases];
    const { loadMs, usefulMs } = this.#settings;
    const attempt = randomId(this.#context.env);
    const revision = stored?.revision ?? 0n;
    if (stored !== undefined) await leases.release(name, headerIn(stored).attempt);
    try {
      const isLoading = (await leases.acquire(name, attempt, leases.briefTtlMs)).kind === 'busy';
      if (!isLoading) return (await records.put(name, undefined, revision)).stored;
      await extendExpiry(records, name, revision, usefulMs);
      // The loading instance removes this marker, unless it crashes. The expiry may also hit the next value.
      const expiryMs = Math.max(2 * loadMs, usefulMs);
      const marker = bytesOfEntry(WITHOUT_CODEC, { value: null, at: 0, attempt, isForgotten: true });
      const result = await records.put(name, marker, revision, undefined, expiryMs);
      if (result.stored && !result.ttlApplied) await records.expire?.(name, expiryMs);
      return result.stored;
    } finally {
      await leases.release(name, attempt).catch((error: unknown) => {
        void leases.abandon({ name, attempt });
        throw error;
      });
    }
  }

  /** Passes the loader's error on to the instances that are waiting for the value. */
  async storeFailure(lease: LoadLease, entry: Entry<unknown>, ifRevision: bigint): Promise<void> {
    const { name } = lease;
    const { freshMs, staleMs, loadMs, usefulMs } = this.#settings;
    const records = this.#records;
    const { serverClock, values } = this.#context;
    const now = serverClock.now();
    const expiryMs = Math.max(2 * loadMs, entry.isFailing === true ? Math.ceil(entry.at + freshMs + staleMs - now) : 0);
    await extendExpiry(records, name, ifRevision, usefulMs);
    // This fails if the key was invalidated meanwhile, and the other instances then need to see that instead.
    let result = await records.put(name, bytesOfEntry(values, entry), ifRevision, lease, expiryMs);
    // The record may also have expired during the load.
    if (result.revision === 0n)
      result = await records.put(
        name,
        bytesOfEntry(values, { ...entry, value: null, isForgotten: true }),
        0n,
        lease,
        expiryMs,
      );
    // Do this while the lease excludes other loads, or it might hit the next value.
    if (!result.stored || !result.ttlApplied) await records.expire?.(name, expiryMs);
    await this.#leases.finish(lease, LOADER_RETRY_MS);
  }

  /**
   * Stores a value and returns its revision. Returns undefined if the key was invalidated meanwhile, and `0n` if the
   * backend failed; other instances then load the value themselves.
   */
  async storeValue(
    key: string,
    lease: LoadLease,
    entry: Entry<unknown>,
    ifRevision: bigint,
  ): Promise<bigint | undefined> {
    const { env, shutdown, serverClock } = this.#context;
    const { freshMs, usefulMs, report } = this.#settings;
    const freshUntil = env.clock.monotonic() + freshMs - Math.max(0, serverClock.now() - entry.at);
    const isFailing = entry.isFailing === true;
    const store = async (bytes: Uint8Array): Promise<bigint | undefined> => {
      const result = await this.#put(lease, bytes, isFailing, ifRevision);
      if (result === undefined) return undefined;
      // A lease that outlasts its value would keep every instance waiting.
      await this.#leases.finish(lease, isFailing ? LOADER_RETRY_MS : freshUntil - env.clock.monotonic());
      // The value is shared even if it gets no expiry.
      if (!result.ttlApplied) await this.#records.expire?.(lease.name, usefulMs).catch((error) => report(key, error));
      return result.revision;
    };
    try {
      const bytes = bytesOfEntry(this.#context.values, entry);
      return await shutdown.track(this.#limiter.run(() => store(bytes)));
    } catch (error) {
      report(key, error);
      void this.#leases.abandon(lease);
      return 0n;
    }
  }

  async #put(
    lease: LoadLease,
    bytes: Uint8Array,
    isFailing: boolean,
    ifRevision: bigint,
  ): Promise<PutResult | undefined> {
    const records = this.#records;
    const { name, attempt } = lease;
    const { usefulMs } = this.#settings;
    await extendExpiry(records, name, ifRevision, usefulMs);
    let result = await records.put(name, bytes, ifRevision, lease, usefulMs);
    while (!result.stored) {
      const stored = await records.get(name);
      // A stale value is not written back once its record is gone.
      if (stored === undefined ? isFailing : headerIn(stored).isForgotten === true) {
        if (stored !== undefined) await records.put(name, undefined, stored.revision, lease);
        await this.#leases.release(name, attempt);
        return undefined;
      }
      // The old record has expired, or the previous holder of the lease has written late.
      result = await records.put(name, bytes, stored?.revision ?? 0n, lease, usefulMs);
    }
    return result;
  }
}
