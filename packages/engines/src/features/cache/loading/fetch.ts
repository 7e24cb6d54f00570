/** Gets a value that this process lacks: takes it from the backend, waits for another instance's load, or loads it. */
import type { AcquireResult, StoredRecord } from '../../../ports/backend.ts';
import { backoff } from '../../../runtime/async/retry.ts';
import { sleep } from '../../../runtime/async/time.ts';
import type { Context } from '../../../runtime/context.ts';
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import { randomId } from '../../../runtime/random-id.ts';
import { type Entry, entryIn, errorOf } from '../entry.ts';
import type { Source } from '../loader.ts';
import { BACKEND_TIMEOUT_MS, type CacheSettings, LOADER_RETRY_MS } from '../settings.ts';
import type { LoadLeases } from './load-leases.ts';
import { type LookupRequest, type LookupResult, type Lookups, NOT_DUE } from './lookup.ts';
import { type Copy, INVALIDATED, type Refill, UNSHARED } from './refill.ts';

const POLL_MIN_MS = 20;
const POLL_MAX_MS = 250;
/** No round takes this long unless the process was paused. */
const PAUSED_MS = 4 * BACKEND_TIMEOUT_MS;

/** The parts of a cache that a fetch uses. */
export interface FetchScope<V> {
  readonly context: Context<unknown>;
  readonly settings: CacheSettings;
  readonly leases: LoadLeases;
  readonly lookups: Lookups;
  readonly refill: Refill<V>;
}

/** Connects a fetch to the local copies and to the other fetches of its key. */
export interface FetchRequest<V> extends Source<V> {
  readonly name: string;
  /** The first load that this process has started for the key since this fetch began. */
  sharedLoad?: Promise<Copy<V>>;
  /** The revision of the local copy, if the backend turned out to have no value. */
  orphanedRevision?: bigint | undefined;
  /** Throws if no caller wants the value any more. */
  throwIfUnwanted(): void;
  /** Offers a load to the other fetches of the key. */
  share(load: Promise<Copy<V>>): void;
  /** Replaces the local copy with the result of a background refresh. */
  replace(stale: Copy<V>, fresh: Copy<V>): void;
}

/** What a lookup has found. */
interface Found<V> {
  readonly stored: StoredRecord | undefined;
  /** The record's content, which may be only a failure or an invalidation marker. */
  readonly record: Entry<V> | undefined;
  /** The same, if it has a value. */
  readonly entry: Entry<V> | undefined;
  readonly copy: Copy<V> | undefined;
  /** Infinite without a value. */
  readonly ageMs: number;
  /** Whether the value is newer than the local copy. */
  readonly isNew: boolean;
  /** Whether the value is new, and young enough to be served while it is refreshed. */
  readonly isServable: boolean;
  /** Whether the value may be served because the loader is failing. */
  readonly isFallback: boolean;
}

type Busy = AcquireResult & { kind: 'busy' };
/** `restart`: discard this fetch and begin another. */
type Step<V> = Copy<V> | Promise<Copy<V>> | 'look-again' | 'restart';

export class Fetch<V> {
  readonly #scope: FetchScope<V>;
  readonly #request: FetchRequest<V>;
  readonly #local: Copy<V> | undefined;
  readonly #lookup: LookupRequest;
  readonly #startedAt: number;
  #rounds = 0;
  /** The time spent on the backend and on other instances, as of the last round. */
  #waitedMs = 0;
  #firstRevision: bigint | undefined;
  /** The writer of a failure that predates this fetch, and so does not concern it. */
  #earlierFailure: string | undefined;
  /** The attempt whose outdated lease this fetch has released. */
  #released: string | undefined;

  constructor(scope: FetchScope<V>, request: FetchRequest<V>, local: Copy<V> | undefined) {
    const { env } = scope.context;
    this.#scope = scope;
    this.#request = request;
    this.#local = local;
    this.#lookup = { name: request.name, attempt: randomId(env), staleRevision: local?.revision, queuedMs: 0 };
    this.#startedAt = env.clock.monotonic();
  }

  async run(): Promise<Copy<V> | 'restart'> {
    const { lookups, refill, settings } = this.#scope;
    const request = this.#request;
    while (request.sharedLoad === undefined) {
      this.#rounds += 1;
      // A failure of the backend must not fail the caller.
      const result = await lookups.lookUp(this.#lookup).catch((error) => settings.report(request.key, error));
      if (result === undefined) {
        request.throwIfUnwanted();
        return refill.alone(request);
      }
      const step = await this.#step(result);
      if (step !== 'look-again') return step;
    }
    return request.sharedLoad;
  }

  #step(result: LookupResult): Step<V> | Promise<Awaited<Step<V>>> {
    const { leases, settings } = this.#scope;
    const { lease } = result;
    const found = this.#interpret(result.stored);
    const { stored, entry, copy, ageMs, isNew, isServable } = found;
    this.#request.orphanedRevision = entry === undefined ? this.#local?.revision : undefined;
    // Accept the value that this fetch has waited for, even if it has gone stale between two lookups.
    const isAwaited =
      isNew && entry?.isFailing !== true && stored!.revision !== (this.#firstRevision ?? stored!.revision);
    if (isAwaited && !isServable && ageMs <= settings.freshMs + settings.staleMs + BACKEND_TIMEOUT_MS) {
      if (lease.kind === 'taken') void leases.abandon(this.#lookup);
      return copy!;
    }
    return lease.kind === 'taken' ? this.#load(lease.token, found) : this.#whileBusy(lease, result.requestedAt, found);
  }

  #interpret(stored: StoredRecord | undefined): Found<V> {
    const { env, serverClock, values } = this.#scope.context;
    const { freshMs, staleMs, staleIfErrorMs } = this.#scope.settings;
    const local = this.#local;
    const now = serverClock.now();
    const record = stored && entryIn<V>(values, stored);
    const entry = record?.isForgotten === true ? undefined : record;
    // A value from the future was written before the server's clock was set back.
    const hasNoAge = entry === undefined || (entry.attempt === this.#released && entry.at > now);
    const ageMs = hasNoAge ? Number.POSITIVE_INFINITY : Math.max(0, now - entry.at);
    // A value that this process could not store may be newer than the backend's.
    const localAgeMs = env.clock.monotonic() - (local?.loadedAt ?? Number.NEGATIVE_INFINITY);
    const isOutdated = local?.revision === UNSHARED && ageMs > localAgeMs;
    const isFailing = entry?.isFailing === true && !(isOutdated && now - (entry.failedAt ?? 0) > localAgeMs);
    const isNew = entry !== undefined && stored!.revision !== local?.revision && !isOutdated;
    return {
      stored,
      record,
      entry,
      copy: entry && { value: entry.value, ageMs, revision: stored!.revision },
      ageMs,
      isNew,
      isServable: isNew && ageMs <= freshMs + staleMs,
      isFallback: isFailing && ageMs < freshMs + staleIfErrorMs,
    };
  }

  /** This process has the lease. */
  #load(token: bigint, { stored, copy, isServable }: Found<V>): Step<V> {
    const { refill, settings } = this.#scope;
    const request = this.#request;
    const { name, attempt } = this.#lookup;
    const loading = refill.forAll(request, { name, token, attempt }, stored?.revision ?? 0n, copy);
    // Otherwise the load may return the stale value, which may have been invalidated before the other fetches began.
    if (copy === undefined) request.share(loading);
    if (!isServable) return loading;
    loading.then(
      (fresh) => request.replace(copy!, fresh),
      (error: unknown) => settings.report(request.key, error),
    );
    return copy!;
  }

  /** Another instance has the lease, either because its value is fresh or because it is loading one. */
  async #whileBusy(lease: Busy, requestedAt: number | undefined, found: Found<V>): Promise<Awaited<Step<V>>> {
    const { context, settings, leases } = this.#scope;
    const { freshMs, loadMs } = settings;
    const { entry, copy, ageMs } = found;
    const now = context.env.clock.monotonic();
    const waitedBeforeMs = this.#waitedMs;
    this.#waitedMs = now - this.#startedAt - this.#lookup.queuedMs;
    // Callers that have joined after the pause have not waited yet, and failures during it do not concern them.
    if (this.#waitedMs - waitedBeforeMs > PAUSED_MS) return 'restart';
    // A slow response must not make a value last longer.
    const leftMs = Math.max(0, lease.retryAfterMs - (now - (requestedAt ?? now)));
    // If `freshMs` has been lowered since the value was loaded, its lease is too long to go by.
    const goesByAge = (entry?.freshMs ?? 0) > freshMs || leases.goesByAge;
    const freshForMs = entry !== undefined && !goesByAge && isLeaseOf(entry, lease) ? leftMs : 0;
    // The lease of a stale value must not block a load. Its holder may have failed to release it.
    const isStale =
      goesByAge && lease !== NOT_DUE && entry !== undefined && ageMs > freshMs && entry.isFailing !== true;
    // A lease that is longer than any we request means that the server's clock has been set back.
    const isTooLong = freshForMs > freshMs + leases.ttlMs + LOADER_RETRY_MS;
    if ((isStale || isTooLong) && this.#released !== entry!.attempt) {
      this.#released = entry!.attempt;
      await leases
        .release(this.#lookup.name, this.#released)
        .catch((error) => settings.report(this.#request.key, error));
      return 'look-again';
    }
    // Where the backend does not name the holder, a lease longer than any load must be that of a fresh value.
    if (copy !== undefined && (freshForMs > loadMs || (found.isNew && ageMs <= freshMs))) {
      // A lease longer than `freshMs` still has the duration of the load.
      const leaseShowsAge = freshForMs > 0 && lease.retryAfterMs <= freshMs;
      return leaseShowsAge ? { ...copy, ageMs: freshMs - freshForMs } : copy;
    }
    // The local copy expires too early if it was read before the lease had been given its full duration.
    if (found.isServable || found.isFallback || (freshForMs > 0 && ageMs <= freshMs)) return copy!;
    return this.#waitForLoad(leftMs, goesByAge, found);
  }

  /** There is nothing to serve, so wait for the instance that is loading, unless that is hopeless. */
  async #waitForLoad(leftMs: number, goesByAge: boolean, found: Found<V>): Promise<Copy<V> | 'look-again'> {
    const { context, settings, leases, refill } = this.#scope;
    const { freshMs, staleMs, staleIfErrorMs, loadMs } = settings;
    const { key, name } = this.#request;
    const { stored, record, copy, ageMs } = found;
    if (record?.failure !== undefined) {
      this.#earlierFailure ??= this.#rounds === 1 ? record.attempt : '';
      if (record.attempt !== this.#earlierFailure) throw errorOf(record.failure, record.errorDetails);
    }
    this.#firstRevision ??= stored?.revision ?? 0n;
    if (context.env.clock.monotonic() - this.#startedAt > loadMs) {
      // The key is invalidated, or goes stale, faster than a value can be loaded and seen. Instances would alternate.
      const wasMissed =
        record?.isForgotten === true || (stored !== undefined && stored.revision !== this.#firstRevision);
      if (wasMissed && record?.failure === undefined) return refill.alone(this.#request, INVALIDATED, freshMs, copy);
      // The lease is that of a fresh value, but its record has been deleted.
      const wasDeleted = stored === undefined && !goesByAge && leftMs > leases.ttlMs + LOADER_RETRY_MS;
      if (wasDeleted) return refill.alone(this.#request, UNSHARED, freshMs - leftMs);
    }
    const waitMaxMs = leases.takeoverMs + LOADER_RETRY_MS;
    if (this.#waitedMs > waitMaxMs) {
      // The backend may be at fault, for example if its commits are waiting for a standby.
      const message = `${name}: no instance loaded the value within ${waitMaxMs} ms`;
      settings.report(key, new EngineError('timed-out', message, { outcome: 'not-applied' }));
      return ageMs < freshMs + staleIfErrorMs ? copy! : refill.alone(this.#request);
    }
    const pollMs = backoff(context.env, { baseMs: POLL_MIN_MS, capMs: POLL_MAX_MS, jitter: { kind: 'none' } });
    const usefulMs = Math.max(Math.min(leftMs, (freshMs + staleMs) / 2), POLL_MIN_MS);
    await sleep(context.env, Math.min(pollMs(this.#rounds), usefulMs));
    return 'look-again';
  }
}

/** Whether a busy lease may be the one that keeps `entry` fresh, and not that of a new or a failed load. */
const isLeaseOf = ({ token, isFailing }: Entry<unknown>, { holder }: Busy): boolean =>
  isFailing !== true && (holder === undefined || token === undefined || String(holder) === token);
