import { queuePosition } from '@quorate/patterns/leases';
import { compareBytes } from '../../protocol/compare-bytes.ts';
import { CoreError } from '../../protocol/errors.ts';
import { hexLeaseId } from '../../protocol/lease-id.ts';
import type { Compare } from '../../protocol/requests.ts';
import { LinkedSignal } from '../calls/abort.ts';
import { leasesOf } from '../client-leases.ts';
import type { KeyCalls } from '../key-calls.ts';
import type { Bytes } from '../keys.ts';
import type { Lease } from '../lease.ts';
import { absent, createRevision, put, remove } from '../operations.ts';
import { isCompacted, retryTransient } from './retry.ts';
import type { QueueEntries, WaitQueue } from './wait-queue.ts';

/**
 * One waiter's entry in a wait queue: a key attached to the waiter's lease and ordered by create revision. Locks,
 * elections, semaphores and double barriers all use it.
 *
 * The catalogue's `queuePosition` decides which waiters it must watch.
 */
export class QueueEntry {
  readonly key: string;
  /** The key's create revision. It increases along the queue and serves as the fencing token. */
  readonly token: number;
  readonly lease: Lease;
  readonly #client: KeyCalls;
  readonly #line: WaitQueue;

  constructor(client: KeyCalls, line: WaitQueue, key: string, token: number, lease: Lease) {
    this.#client = client;
    this.#line = line;
    this.key = key;
    this.token = token;
    this.lease = lease;
  }

  /** A transaction comparison that holds while this entry exists. */
  get guard(): Compare {
    return createRevision(this.key, '=', this.token);
  }

  /** Whether fewer than `turns` waiters are ahead. Rejects with `lease-lost` if this entry no longer exists. */
  async isDue(turns: number, signal: AbortSignal | undefined): Promise<boolean> {
    return (await this.#ahead(turns, signal)) === undefined;
  }

  /** Resolves once fewer than `turns` waiters are ahead. Rejects with `lease-lost` if this entry is lost first. */
  turn(turns: number, signal: AbortSignal | undefined): Promise<void> {
    return whileAlive(this.#client, this.lease, signal, async (either) => {
      while (!(await retryTransient(this.#client, either, () => this.#dueSoon(turns, either))));
    });
  }

  /**
   * Resolves with `true` if it is this waiter's turn. Otherwise waits for a waiter to leave and resolves with `false`.
   */
  async #dueSoon(turns: number, signal: AbortSignal): Promise<boolean> {
    const ahead = await this.#ahead(turns, signal);
    if (ahead === undefined) return true;
    await this.#untilOneLeaves(ahead, signal);
    return false;
  }

  /** Returns the waiters that block this one, nearest first, or undefined if it is its turn. */
  async #ahead(turns: number, signal: AbortSignal | undefined): Promise<QueueEntries | undefined> {
    const { places, revision } = await this.#line.latest(this.token, turns + 1, signal);
    const position = queuePosition(places, this.token, turns);
    if (position.kind === 'gone') throw this.#gone();
    return position.kind === 'admitted' ? undefined : { places: position.ahead, revision };
  }

  /** Waits until any of the given waiters leaves. This waiter's turn cannot come before that. */
  async #untilOneLeaves({ places, revision }: QueueEntries, signal: AbortSignal): Promise<void> {
    const keys = places.map((place) => place.key);
    const watched = keys.length === 1 ? keys[0]! : { prefix: this.#line.prefix };
    const wanted = (key: Uint8Array): boolean => keys.some((other) => compareBytes(other, key) === 0);
    await firstDeletion(this.#client, watched, revision, signal, wanted);
  }

  #gone(): CoreError {
    return new CoreError(
      'lease-lost',
      `the key ${this.key} no longer exists: it was deleted, or its lease ${this.lease.id} expired or was revoked`,
    );
  }

  /** Replaces the entry's value. Rejects with `lease-lost` if the entry no longer exists. */
  async announce(value: Bytes, signal?: AbortSignal): Promise<void> {
    const write = put(this.key, value, { lease: this.lease });
    const { succeeded } = await this.#client.txn({ if: [this.guard], then: [write] }, { signal });
    if (!succeeded) throw this.#gone();
  }

  /** Resolves when the key has been deleted. Rejects if the signal aborts or the watch fails permanently. */
  async taken(signal: AbortSignal): Promise<void> {
    let revision = this.token;
    while (!(await firstDeletion(this.#client, this.key, revision, signal))) {
      const look = () => this.#client.range(this.key, { keysOnly: true, signal });
      const now = await retryTransient(this.#client, signal, look);
      if (now.kvs[0]?.createRevision !== this.token) return;
      revision = now.revision;
    }
  }

  /** Revokes the entry's own lease after its key was deleted. */
  surrender(reason: CoreError): void {
    this.lease.abandon(reason);
    void leasesOf(this.#client).release(this.lease);
  }

  /** Deletes the entry, if it still exists. Resolves with a revision at which it no longer does. */
  async leave(signal?: AbortSignal): Promise<number> {
    const { revision } = await this.#client.txn({ if: [this.guard], then: [remove(this.key)] }, { signal });
    leasesOf(this.#client).disclaim(this.key);
    return revision;
  }
}

/** Builds a key that is unique even if two tasks wait under the same lease. */
export function entryKey(client: KeyCalls, line: WaitQueue, lease: Lease): string {
  return `${line.prefix}${hexLeaseId(lease.id)}-${client.unique()}`;
}

/** Adds an entry at the end of the queue. */
export async function enqueue(
  client: KeyCalls,
  place: {
    readonly line: WaitQueue;
    readonly key: string;
    readonly lease: Lease;
    readonly value: Bytes;
    readonly signal: AbortSignal | undefined;
  },
): Promise<QueueEntry> {
  const { line, key, lease, value, signal } = place;
  const parts = { if: [absent(key)], then: [put(key, value, { lease })] };
  const { revision, succeeded } = await client.txn(parts, { signal });
  if (!succeeded) throw new CoreError('unavailable', `the key ${key} exists already: try again`, { retryable: true });
  return new QueueEntry(client, line, key, revision, lease);
}

/**
 * Runs `wait` with a signal that aborts when `signal` does or the lease is lost. Rejects with the respective reason.
 */
export async function whileAlive<T>(
  client: KeyCalls,
  lease: Lease,
  signal: AbortSignal | undefined,
  wait: (either: AbortSignal) => Promise<T>,
): Promise<T> {
  using linked = new LinkedSignal(signal, lease.signal);
  try {
    return await wait(linked.signal);
  } catch (error) {
    if (!lease.signal.aborted) throw error;
    await leasesOf(client).beforeReportingLoss(lease, signal);
    const reason = lease.signal.reason as CoreError;
    // A waiter holds nothing yet, so report the underlying cause (such as a closed client) instead of a lost lease.
    throw reason.cause instanceof CoreError ? reason.cause : reason;
  }
}

/**
 * Resolves with `true` once a key in `keys` that satisfies `wanted` is deleted after `revision`. Resolves with `false`
 * if that history has been compacted; the caller must then read the state again.
 */
export async function firstDeletion(
  client: KeyCalls,
  keys: Parameters<KeyCalls['watch']>[0],
  revision: number,
  signal: AbortSignal | undefined,
  wanted: (key: Uint8Array) => boolean = () => true,
): Promise<boolean> {
  try {
    for await (const { events } of client.watch(keys, { fromRevision: revision + 1, without: 'puts', signal })) {
      if (events.some(({ kv }) => wanted(kv.key))) return true;
    }
  } catch (error) {
    if (!isCompacted(error)) throw error;
  }
  return false;
}
