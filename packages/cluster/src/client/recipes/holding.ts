import { rejects, throws, withoutStack } from '@quorate/patterns/base';
import { CoreError } from '../../protocol/errors.ts';
import type { Compare } from '../../protocol/requests.ts';
import { describeValue, invalidArgument } from '../arguments.ts';
import { LinkedSignal } from '../calls/abort.ts';
import { leasesOf } from '../client-leases.ts';
import type { KeyCalls } from '../key-calls.ts';
import type { Bytes } from '../keys.ts';
import type { Lease } from '../lease.ts';
import { checkCalls } from '../signatures.ts';
import { enqueue, entryKey, type QueueEntry } from './queue-entry.ts';
import { isTransient, isTransientWithOwnLease, retryTransient } from './retry.ts';
import { WaitQueue } from './wait-queue.ts';

/** Options for acquiring a lock, a permit or leadership. */
export interface AcquireOptions {
  /** Seconds until it is released if this process crashes. Default 10. Ignored if `lease` is set. */
  readonly ttlSeconds?: number;
  /** An existing lease to hold it under, which release does not revoke. Default: a new lease, revoked on release. */
  readonly lease?: Lease;
  /** Aborts the wait and leaves the queue. Without it the call waits indefinitely, also through cluster outages. */
  readonly signal?: AbortSignal | undefined;
}

export const DEFAULT_TTL_SECONDS = 10;

/**
 * The base class of locks, permits and leaderships, which are held for as long as a lease lasts.
 *
 * They can be lost at any time, and a paused holder finds out late. `signal` stops work promptly, but only fencing is
 * safe: put `guard` in the same transaction as the write, or pass `token` to a resource that rejects tokens smaller
 * than the largest it has seen.
 */
export class Holding implements AsyncDisposable {
  static {
    checkCalls(Holding, {
      assertHeld: throws(),
      release: rejects(),
    });
  }

  readonly #place: QueueEntry;
  readonly #ownsLease: boolean;
  readonly #released: AbortController = new AbortController();
  readonly #signal: AbortSignal;
  #watched = false;

  /** @internal */
  constructor(place: QueueEntry, ownsLease: boolean) {
    const { signal } = place.lease;
    this.#place = place;
    this.#ownsLease = ownsLease;
    this.#signal = ownsLease ? signal : new LinkedSignal(signal, this.#released.signal).signal;
  }

  /** The fencing token, which is larger than that of every earlier holder. */
  get token(): number {
    return this.#place.token;
  }

  /**
   * Aborts when this is released, is lost, or may be lost. The reason is a `CoreError` with code `lease-lost`. Reading
   * this property also starts a watch that notices if another client deletes the key.
   */
  get signal(): AbortSignal {
    if (!this.#watched && !this.#signal.aborted) {
      this.#watched = true;
      // Errors are ignored, because whatever else ends the watch also aborts the signal.
      this.#place.taken(this.#signal).then(
        () => this.#taken(),
        () => {},
      );
    }
    return this.#signal;
  }

  #taken(): void {
    const reason = new CoreError('lease-lost', `${this.key} was deleted by another client`);
    if (this.#ownsLease) this.#place.surrender(reason);
    else this.#released.abort(reason);
  }

  /** A transaction comparison that holds only while this is held: `client.txn({ if: [lock.guard], then: […] })`. */
  get guard(): Compare {
    return this.#place.guard;
  }

  /** The key that represents this holder in the cluster. */
  get key(): string {
    return this.#place.key;
  }

  /** The lease that the key is attached to. */
  get lease(): Lease {
    return this.#place.lease;
  }

  /** Throws `lease-lost` unless this is certainly still held, according to the local clock. */
  assertHeld(): void {
    this.#place.lease.assertAlive();
    if (this.#signal.aborted) throw this.#signal.reason;
  }

  /** @internal */
  protected get place(): QueueEntry {
    return this.#place;
  }

  /** Releases it to the next waiter. Idempotent, and not an error if it was already lost. */
  async release(): Promise<void> {
    const { key, lease } = this.#place;
    // Revoking the lease also deletes the key, in a single write.
    if (this.#ownsLease) return lease.revoke();
    this.#released.abort(withoutStack(() => new CoreError('lease-lost', `${key} was released by its holder`)));
    try {
      await this.#place.leave();
    } catch (error) {
      // If the lease is lost, the key is deleted with it.
      if (!lease.signal.aborted) throw error;
    }
  }

  /**
   * Calls {@link release}. If the cluster is unreachable, this rejects only when `lease` was passed in; a lease of its
   * own simply expires.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.release();
    } catch (error) {
      if (!this.#ownsLease || !(error instanceof CoreError)) throw error;
    }
  }
}

export interface Acquired {
  readonly place: QueueEntry;
  readonly ownsLease: boolean;
}

/**
 * Joins the wait queue, and resolves once the caller is among the first `turns` waiters. Retries through cluster
 * outages, and rejoins if a lease of its own expires. Leaves the queue on any failure.
 */
export async function acquire(
  client: KeyCalls,
  name: string,
  turns: number,
  value: Bytes,
  given: AcquireOptions | undefined,
): Promise<Acquired> {
  const options = usable(given);
  const { lease, signal } = options;
  const line = new WaitQueue(client, name);
  const turn = (place: QueueEntry): Promise<boolean> => place.turn(turns, signal).then(() => true);
  const attempt = async (): Promise<Acquired> => (await withQueueEntry(client, line, value, options, turn))!;
  const isRetryable = (error: unknown): boolean => isTransient(error) && lease?.signal.aborted !== true;
  return retryTransient(client, signal, attempt, lease === undefined ? isTransientWithOwnLease : isRetryable);
}

/** Like `acquire`, but resolves with `undefined` instead of waiting. */
export async function tryAcquire(
  client: KeyCalls,
  name: string,
  turns: number,
  value: Bytes,
  given: AcquireOptions | undefined,
): Promise<Acquired | undefined> {
  const options = usable(given);
  const line = new WaitQueue(client, name);
  return withQueueEntry(client, line, value, options, (place) => place.isDue(turns, options.signal));
}

/**
 * Requires `lease` to be a `Lease` object. An id is not enough, because the holder must learn when the lease is lost.
 */
function usable(options: AcquireOptions | undefined): AcquireOptions {
  const { lease, ...others } = options ?? {};
  if (lease === undefined || lease === null) return others;
  if (typeof lease.signal?.aborted === 'boolean') return { ...others, lease };
  throw invalidArgument(`lease must be a lease returned by client.lease(), not ${describeValue(lease)}`);
}

async function withQueueEntry(
  client: KeyCalls,
  line: WaitQueue,
  value: Bytes,
  options: AcquireOptions,
  due: (place: QueueEntry) => Promise<boolean>,
): Promise<Acquired | undefined> {
  const leases = leasesOf(client);
  const ownsLease = options.lease === undefined;
  const lease = options.lease ?? (await leases.grantForRecipe(options.ttlSeconds ?? DEFAULT_TTL_SECONDS, options));
  const key = entryKey(client, line, lease);
  if (!ownsLease) leases.claim(key, lease);
  // Safe to call even if it is unknown whether the key was written.
  const release = (): Promise<void> => (ownsLease ? leases.release(lease) : leases.releaseKey(key, lease));
  try {
    const place = await enqueue(client, { line, key, lease, value, signal: options.signal });
    if (await due(place)) return { place, ownsLease };
  } catch (error) {
    await release();
    throw error;
  }
  await release();
  return undefined;
}
