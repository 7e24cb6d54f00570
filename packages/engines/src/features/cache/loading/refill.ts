/** Calls the loader, either for all instances under a lease or for this process alone. */

import type { Context } from '../../../runtime/context.ts';
import { errorDetailsOf } from '../../../runtime/errors/error-details.ts';
import { failureOf } from '../entry.ts';
import type { Loader, Source } from '../loader.ts';
import type { CacheSettings } from '../settings.ts';
import type { LoadLease, LoadLeases } from './load-leases.ts';
import type { Writer } from './writer.ts';

/** A value as this process caches it. */
export interface Copy<V> {
  readonly value: V;
  readonly ageMs: number;
  /** By the monotonic clock. Set only if this process has loaded the value. */
  readonly loadedAt?: number;
  /** The error of the load that this stale value stands in for. */
  readonly insteadOf?: unknown;
  /** The revision of its record, `UNSHARED` or `INVALIDATED`. */
  readonly revision: bigint;
}

/** The backend does not have this value. */
export const UNSHARED = 0n;
/** The key was invalidated while this value was being loaded. */
export const INVALIDATED: bigint = -1n;

export class Refill<V> {
  readonly #context: Context<unknown>;
  readonly #settings: CacheSettings;
  readonly #loader: Loader<V>;
  readonly #leases: LoadLeases;
  readonly #writer: Writer;

  constructor(
    context: Context<unknown>,
    settings: CacheSettings,
    loader: Loader<V>,
    leases: LoadLeases,
    writer: Writer,
  ) {
    this.#context = context;
    this.#settings = settings;
    this.#loader = loader;
    this.#leases = leases;
    this.#writer = writer;
  }

  /** Loads without the lease. The value counts as at least `ageMinMs` old. `stale` stands in if the loader fails. */
  async alone(source: Source<V>, revision: bigint = UNSHARED, ageMinMs: number = 0, stale?: Copy<V>): Promise<Copy<V>> {
    const { serverClock } = this.#context;
    const { freshMs, staleIfErrorMs, report } = this.#settings;
    const startedAt = serverClock.now();
    try {
      const loaded = await this.#loader.load(source);
      return { ...loaded, ageMs: Math.max(loaded.ageMs, ageMinMs), revision };
    } catch (error) {
      const ageMs = (stale?.ageMs ?? 0) + serverClock.now() - startedAt;
      if (stale === undefined || ageMs >= freshMs + staleIfErrorMs) throw error;
      report(source.key, error);
      return { ...stale, ageMs, insteadOf: error };
    }
  }

  /** Loads under `lease`, and replaces the record at `revision` with the value or the failure. */
  async forAll(source: Source<V>, lease: LoadLease, revision: bigint, stale: Copy<V> | undefined): Promise<Copy<V>> {
    const { key } = source;
    const { env, shutdown, serverClock } = this.#context;
    const { freshMs } = this.#settings;
    const startedAt = serverClock.now();
    let isHandedOver = false;
    // At shutdown, another instance should load the value instead of waiting for this one or receiving its abort.
    const handOver = (): void => {
      if (isHandedOver) return;
      isHandedOver = true;
      void shutdown.track(this.#leases.release(lease.name, lease.attempt).finally(() => allowExit()));
    };
    const allowExit = shutdown.whileQueued(handOver);
    if (shutdown.closing.aborted) handOver();
    try {
      const {
        value,
        loadedAt,
        ageMs: lateMs,
      } = await this.#leases.renewDuring(lease, this.#loader.load(source, handOver));
      if (isHandedOver) return { value, ageMs: 0, revision: UNSHARED };
      const entry = { value, at: serverClock.now() - lateMs, freshMs, ...writerOf(lease) };
      const stored = await this.#writer.storeValue(key, lease, entry, revision);
      const ageMs = Math.max(stored === undefined ? freshMs : 0, env.clock.monotonic() - loadedAt);
      return { value, ageMs, loadedAt, revision: stored ?? INVALIDATED };
    } catch (error) {
      if (isHandedOver) throw error;
      return await this.#afterFailure(key, lease, revision, error, stale && { stale, at: startedAt - stale.ageMs });
    } finally {
      if (!isHandedOver) allowExit();
    }
  }

  /** Stores the failure. Returns the previous value if it may stand in, and otherwise rejects with `error`. */
  async #afterFailure(
    key: string,
    lease: LoadLease,
    revision: bigint,
    error: unknown,
    previous: { readonly stale: Copy<V>; readonly at: number } | undefined,
  ): Promise<Copy<V>> {
    const { serverClock } = this.#context;
    const { freshMs, staleIfErrorMs, report } = this.#settings;
    const failedAt = serverClock.now();
    const content =
      previous === undefined
        ? { value: null, at: 0, isForgotten: true }
        : { value: previous.stale.value, at: previous.at, isFailing: true };
    const entry = { ...content, ...writerOf(lease), failedAt };
    if (previous === undefined || failedAt - previous.at >= freshMs + staleIfErrorMs) {
      await this.#writer
        .storeFailure(lease, { ...entry, failure: failureOf(error), errorDetails: errorDetailsOf(error) }, revision)
        .catch(() => void this.#leases.abandon(lease));
      throw error;
    }
    report(key, error);
    const stored = await this.#writer.storeValue(key, lease, entry, revision);
    const ageMs = Math.max(failedAt, serverClock.now()) - previous.at;
    return { ...previous.stale, ageMs, insteadOf: error, revision: stored ?? INVALIDATED };
  }
}

const writerOf = ({ attempt, token }: LoadLease) => ({ attempt, token: String(token) });
