import { rejects } from '@quorate/patterns/base';
import { wholeNumber } from '../arguments.ts';
import { leasesOf } from '../client-leases.ts';
import type { KeyCalls } from '../key-calls.ts';
import { nameText } from '../keys.ts';
import { checkCalls, SIGNAL } from '../signatures.ts';
import { DEFAULT_TTL_SECONDS } from './holding.ts';
import { enqueue, entryKey, firstDeletion, type QueueEntry, whileAlive } from './queue-entry.ts';
import { isCompacted, retryTransient } from './retry.ts';
import { WaitQueue } from './wait-queue.ts';

/** Options for entering a double barrier. */
export interface EnterOptions {
  /** Seconds after which a crashed participant counts as having left. Default 10. */
  readonly ttlSeconds?: number;
  /** Aborts the wait and withdraws the participant. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * Lets a group start and finish together: `enter` resolves when `count` participants have entered, and `leave` when all
 * have left (Hunt et al., "ZooKeeper", ATC 2010, section 2.4). A crashed participant leaves when its lease expires.
 *
 * @example
 * const participation = await client.doubleBarrier('load-test', 3).enter();
 * await run();
 * await participation.leave();
 */
export class DoubleBarrier {
  static {
    checkCalls(DoubleBarrier, {
      enter: rejects({ ttlSeconds: true, signal: true }),
    });
  }

  /** The barrier's name, which is the prefix of its keys. */
  readonly name: string;
  /** The number of participants to wait for. */
  readonly count: number;
  readonly #client: KeyCalls;

  /** Equivalent to `client.doubleBarrier(name, count)`. */
  constructor(client: KeyCalls, name: string, count: number) {
    this.#client = client;
    this.name = nameText(name);
    this.count = wholeNumber('count', count, 1);
  }

  /**
   * Enters the barrier, and resolves once `count` participants have entered. Keeps waiting through cluster outages.
   * Rejects with `lease-lost` if this participant's lease expires meanwhile.
   */
  enter(options?: EnterOptions): Promise<Participation> {
    return retryTransient(this.#client, options?.signal, () => this.#enter(options));
  }

  async #enter(options: EnterOptions | undefined): Promise<Participation> {
    const leases = leasesOf(this.#client);
    const lease = await leases.grantForRecipe(options?.ttlSeconds ?? DEFAULT_TTL_SECONDS, options);
    try {
      const line = new WaitQueue(this.#client, `${this.name}/in`);
      const key = entryKey(this.#client, line, lease);
      const place = await enqueue(this.#client, { line, key, lease, value: '', signal: options?.signal });
      await whileAlive(this.#client, lease, options?.signal, (signal) => this.#open(line, place, signal));
      return new Participation(this.#client, line, place);
    } catch (error) {
      await leases.release(lease);
      throw error;
    }
  }

  /**
   * Waits for the barrier to open. The last arrival writes the key `ready`, which wakes each of the others once.
   *
   * The key is never deleted, so a fast participant cannot hide it from a slow one. Only a write after this
   * participant's arrival counts, so earlier rounds do not interfere.
   */
  async #open(line: WaitQueue, place: QueueEntry, signal: AbortSignal): Promise<void> {
    const ready = `${this.name}/ready`;
    const inside = await retryTransient(this.#client, signal, () =>
      line.latest(Number.MAX_SAFE_INTEGER, this.count, signal),
    );
    if (inside.places.length < this.count) return changedSince(this.#client, ready, place.token, signal);
    await retryTransient(this.#client, signal, () => this.#client.put(ready, '', { signal }));
  }
}

/** A participant's handle while it is inside a double barrier. */
export class Participation {
  static {
    checkCalls(Participation, {
      leave: rejects(SIGNAL),
    });
  }

  readonly #client: KeyCalls;
  readonly #line: WaitQueue;
  readonly #place: QueueEntry;
  /** A revision at which this participant had left. */
  #left: number | undefined;

  /** @internal */
  constructor(client: KeyCalls, line: WaitQueue, place: QueueEntry) {
    this.#client = client;
    this.#line = line;
    this.#place = place;
  }

  /** Aborts when the lease is lost. The others then treat this participant as having left. */
  get signal(): AbortSignal {
    return this.#place.lease.signal;
  }

  /**
   * Leaves the barrier, and resolves once all participants that were inside at that moment have left too. Those that
   * enter again for the next round are not waited for.
   */
  async leave(options?: { readonly signal?: AbortSignal | undefined }): Promise<void> {
    const signal = options?.signal;
    try {
      this.#left ??= await retryTransient(this.#client, signal, () => this.#place.leave(signal));
    } finally {
      await leasesOf(this.#client).release(this.#place.lease);
    }
    const left = this.#left;
    while (!(await retryTransient(this.#client, signal, () => this.#allGone(left, signal))));
  }

  /** Resolves with `true` if all have left. Otherwise waits for one to leave and resolves with `false`. */
  async #allGone(left: number, signal: AbortSignal | undefined): Promise<boolean> {
    const { places, revision } = await this.#line.latest(left, 1, signal);
    if (places[0] === undefined) return true;
    await firstDeletion(this.#client, places[0].key, revision, signal);
    return false;
  }
}

async function changedSince(client: KeyCalls, key: string, revision: number, signal: AbortSignal): Promise<void> {
  const changed = async (): Promise<boolean> => {
    const present = await client.range(key, { keysOnly: true, signal });
    if (present.kvs[0] !== undefined && present.kvs[0].modRevision > revision) return true;
    try {
      for await (const { events } of client.watch(key, { fromRevision: present.revision + 1, signal })) {
        if (events.length > 0) return true;
      }
    } catch (error) {
      if (!isCompacted(error)) throw error;
    }
    return false;
  };
  while (!(await retryTransient(client, signal, changed)));
}
