/**
 * Adds jobs to the shards of a queue. A job's identity, which is its chosen id or dedupe key, selects a home shard. A
 * job with a key goes to the shard of that key, and any other job to its home. If a job is not in its home shard, a
 * forwarding record there keeps other jobs from taking the same identity.
 */

import { type AddedIds, DEBOUNCE_KEY_PREFIX, type NewQueueJob } from '../../ports/queue-store.ts';
import { UsedIdsError } from '../../ports/used-ids.ts';
import { sleep } from '../../runtime/async/time.ts';
import { EngineError } from '../../runtime/errors/engine-error.ts';
import { randomId } from '../../runtime/random-id.ts';
import type { ShardSet } from './shard-set.ts';
import type { ForwardWrite, Identity, StoredForward } from './shard-store.ts';

/**
 * The maximum time that an `add` waits for another `add` that has reserved the same id or dedupe key, but has not
 * stored its job yet.
 */
const WAIT_MAX_MS = 1000;
const POLL_MS = 10;

interface Entry {
  readonly job: NewQueueJob;
  readonly shard: number;
  readonly identity: Identity | undefined;
  /** The home shard of the job's identity. For a job without an identity, it equals `shard`. */
  readonly home: number;
  /**
   * Set if the job's identity has a forwarding record whose job no longer exists. It is the `version` of that record,
   * which the next reservation replaces.
   */
  replaces?: string | undefined;
  /** Set once the home shard has accepted the reservation of the job's identity. */
  isReserved?: boolean;
  /** Set once the job is stored or has proved to be a duplicate. */
  outcome?: { readonly id: string | undefined };
}

function entryOf(shards: ShardSet, job: NewQueueJob): Entry {
  const { id, key, dedupeKey, isNamed } = job;
  const identity = isNamed
    ? (`id ${id}` as const)
    : dedupeKey === undefined
      ? undefined
      : (`dedupe ${dedupeKey}` as const);
  const home = identity && shards.homeOf(identity);
  // A debounced job without a key of its own gets an internal key, derived from its dedupe key. All jobs with that
  // internal key have the same home shard, so they are stored there, like jobs without a key.
  const shard =
    key === undefined || key.startsWith(DEBOUNCE_KEY_PREFIX) ? (home ?? shards.ofId(id)) : shards.ofKey(key);
  const keepsId = isNamed || shard === shards.ofId(id);
  return { job: keepsId ? job : { ...job, id: shards.idIn(shard, id) }, shard, identity, home: home ?? shard };
}

/** Returns a number that stands for the shard and the home shard of a job. */
export function shardsNumberOf(shards: ShardSet, job: NewQueueJob): number {
  const { shard, home } = entryOf(shards, job);
  return shard * shards.names.length + home;
}

const isDisplaced = ({ shard, home }: Entry): boolean => shard !== home;
const isOpen = ({ outcome }: Entry): boolean => outcome === undefined;
const homesOf = (entries: readonly Entry[]): number[] => entries.map(({ home }) => home);
const shardsOf = (entries: readonly Entry[]): number[] => entries.map(({ shard }) => shard);
const jobsOf = (entries: readonly Entry[]): NewQueueJob[] => entries.map(({ job }) => job);

/**
 * Performs one `add` call on a queue with shards. Each shard stores its jobs atomically, but the call as a whole is not
 * atomic.
 */
export class ShardedAdd {
  readonly #shards: ShardSet;
  readonly #entries: readonly Entry[];
  readonly #deadline: number;
  /** The ids that a shard has refused because they are in use, each with its stored fingerprint. */
  readonly #used = new Map<string, string>();
  #token: string | undefined;

  constructor(shards: ShardSet, jobs: readonly NewQueueJob[]) {
    this.#shards = shards;
    this.#entries = jobs.map((job) => entryOf(shards, job));
    this.#deadline = shards.env.clock.monotonic() + WAIT_MAX_MS;
  }

  async run(): Promise<AddedIds> {
    const entries = this.#entries;
    const displaced = entries.filter(isDisplaced);
    let open = entries;
    // Whether this `add` may have changed the queue even if it fails. For a debounced job, `#reserve` may find an
    // existing job with the same dedupe key in another shard. `#reserve` then replaces that job's payload, before any
    // new job is stored.
    let mayHaveAdded = displaced.some(({ job }) => job.replaces);
    try {
      if (displaced.length > 0) await this.#reserve(displaced);
      open = entries.filter(isOpen);
      const spansShards = open.some(({ shard }) => shard !== open[0]!.shard);
      if (spansShards) await this.#compare(open.filter(({ job }) => job.fingerprint !== undefined));
      mayHaveAdded ||= spansShards;
      await this.#shards.toEach(open, shardsOf(open), (name, own) => this.#store(name, own));
    } catch (error) {
      if (this.#used.size === 0) throw error;
      // A shard has refused an id that is in use, so this `add` fails. End the reservations that this `add` has made.
      // Otherwise later calls with the same ids or dedupe keys would wait for them. The forwarding records remain
      // without a job, until a later `add` replaces them or maintenance deletes them.
      await this.#endReservations(displaced.filter(({ isReserved }) => isReserved));
      throw new UsedIdsError(this.#used, mayHaveAdded);
    }
    if (displaced.length > 0) await this.#confirm(open.filter(isDisplaced));
    return entries.map(({ outcome }) => outcome!.id);
  }

  /**
   * Compares the fingerprints of the jobs with those stored for their ids, and rejects if one differs. It runs before
   * any job is stored, so that one shard does not store jobs while another refuses the call.
   */
  async #compare(entries: readonly Entry[]): Promise<void> {
    const shards = this.#shards;
    const { store } = shards;
    const ids = entries.map(({ job }) => job.id);
    const found = await shards.map(ids, homesOf(entries), (home, own) => store.locate(home, own));
    const probes = entries.flatMap(({ job }, at) => (found[at] === undefined ? [] : { ...job, data: 'null' }));
    const targets = found.filter((shard) => shard !== undefined);
    await shards.toEach(probes, targets, (name, jobs) => this.#noteUsed(store.probe(name, jobs)));
  }

  #noteUsed<T>(request: Promise<T>): Promise<T> {
    return request.catch((error: unknown) => {
      if (error instanceof UsedIdsError) for (const [id, fingerprint] of error.used) this.#used.set(id, fingerprint);
      throw error;
    });
  }

  #endReservations(entries: readonly Entry[]): Promise<readonly boolean[]> {
    const { store } = this.#shards;
    return this.#shards.map(entries, homesOf(entries), (home, own) => store.confirm(home, this.#writes(own)));
  }

  async #store(name: string, entries: readonly Entry[]): Promise<void> {
    const { store } = this.#shards;
    for (let open = entries; open.length > 0; open = open.filter(isOpen)) {
      try {
        const ids = await this.#noteUsed(store.queues.add(name, jobsOf(open)));
        for (const [at, entry] of open.entries()) entry.outcome = { id: ids[at] };
      } catch (error) {
        if (!store.isForwarded(error)) throw error;
        await this.#reserve(open.filter((entry) => entry.identity !== undefined && !isDisplaced(entry)));
      }
    }
  }

  /**
   * Reserves the identity (chosen id or dedupe key) of each entry's job in its home shard. Afterwards, each entry
   * either has `isReserved`, so that its job may be stored, or has an `outcome` because its job is a duplicate.
   */
  async #reserve(entries: readonly Entry[]): Promise<void> {
    const shards = this.#shards;
    for (let left = entries, round = 0; left.length > 0; round++) {
      // The first two iterations need no pause: the first finds forwarding records whose job is gone, and the second
      // replaces them. If entries are left after that, another process is adding the same identity and needs time.
      if (round > 1) await this.#pause();
      const found = await shards.map(left, homesOf(left), (home, own) => shards.store.reserve(home, this.#writes(own)));
      for (const [at, entry] of left.entries()) entry.isReserved = found[at] === undefined;
      left = left.filter(({ isReserved }) => !isReserved);
      await this.#probe(
        left,
        found.filter((forward) => forward !== undefined),
      );
      left = left.filter(isOpen);
    }
  }

  /**
   * Looks for a job with each entry's identity. `forwards` has each entry's forwarding record, which names the shard to
   * look in. If a job exists there, the entry is a duplicate and gets its `outcome`. Otherwise the forwarding record is
   * marked for replacement, unless the process that wrote it may still be storing the job (`isPending`).
   */
  async #probe(entries: readonly Entry[], forwards: readonly StoredForward[]): Promise<void> {
    const shards = this.#shards;
    const targets = forwards.map(({ shard }) => shard);
    const ids = await shards.map(jobsOf(entries), targets, (name, jobs) =>
      this.#noteUsed(shards.store.probe(name, jobs)),
    );
    for (const [at, entry] of entries.entries()) {
      if (ids[at] !== entry.job.id) entry.outcome = { id: ids[at] };
      else entry.replaces = forwards[at]!.isPending ? undefined : forwards[at]!.version;
    }
  }

  /**
   * Confirms the reservations of jobs that are now stored. If this process has stalled, another process may have taken
   * over a reservation and added the same job. If that job has a chosen id, the duplicate that this process has stored
   * is cancelled and deleted. A duplicate with only a dedupe key is kept.
   */
  async #confirm(entries: readonly Entry[]): Promise<void> {
    const shards = this.#shards;
    const { store } = shards;
    const holds = await this.#endReservations(entries);
    const late = entries.filter(({ job }, at) => job.isNamed && !holds[at]);
    await shards.toEach(late, shardsOf(late), async (name, own) => {
      const ids = own.map(({ job }) => job.id);
      await store.queues.cancel(name, ids);
      await store.queues.delete(name, ids);
    });
    // The jobs in `late` were deleted above, because another process has taken over their ids. If one of them has a
    // fingerprint, that fingerprint must still be compared with the one that the other process has stored. This error
    // makes the caller retry the `add`, and the retry compares them.
    if (late.some(({ job }) => job.fingerprint !== undefined)) throw this.#contended();
    for (const entry of late) entry.outcome = { id: undefined };
  }

  #writes(entries: readonly Entry[]): ForwardWrite[] {
    this.#token ??= randomId(this.#shards.env);
    return entries.map(({ identity, shard, replaces }) => ({
      identity: identity!,
      shard,
      replaces,
      token: this.#token!,
    }));
  }

  async #pause(): Promise<void> {
    const { env } = this.#shards;
    if (env.clock.monotonic() >= this.#deadline) throw this.#contended();
    await sleep(env, POLL_MS);
  }

  #contended(): EngineError {
    const message = `another process is still adding a job with the same id or dedupeKey to queue ${this.#shards.queue}: try again`;
    return new EngineError('unavailable', message);
  }
}
