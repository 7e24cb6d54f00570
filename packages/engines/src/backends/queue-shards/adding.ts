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

/** How long to wait for another sender that has reserved an identity, but has not stored its job yet. */
const WAIT_MAX_MS = 1000;
const POLL_MS = 10;

interface Entry {
  readonly job: NewQueueJob;
  readonly shard: number;
  readonly identity: Identity | undefined;
  /** The home shard of the job's identity. For a job without an identity, it equals `shard`. */
  readonly home: number;
  /** The version of a forwarding record that has turned out to be out of date. */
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
  // A debounce's hidden key is derived from its dedupe key. So all jobs with that key have one home, and can stay
  // there.
  const shard =
    key === undefined || key.startsWith(DEBOUNCE_KEY_PREFIX) ? (home ?? shards.ofId(id)) : shards.ofKey(key);
  const keepsId = isNamed || shard === shards.ofId(id);
  return { job: keepsId ? job : { ...job, id: shards.idIn(shard, id) }, shard, identity, home: home ?? shard };
}

const isDisplaced = ({ shard, home }: Entry): boolean => shard !== home;
const isOpen = ({ outcome }: Entry): boolean => outcome === undefined;
const homesOf = (entries: readonly Entry[]): number[] => entries.map(({ home }) => home);
const shardsOf = (entries: readonly Entry[]): number[] => entries.map(({ shard }) => shard);
const jobsOf = (entries: readonly Entry[]): NewQueueJob[] => entries.map(({ job }) => job);

/** One call of `add`. It is atomic only within each shard. All jobs of a key are in the same shard. */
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
    // Reserving can already change the queue: if a debounce has a twin in another shard, `#probe` replaces its payload.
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
      // Ends the reservations, or later calls would wait for them. That leaves records without a job, which the next
      // sender replaces or maintenance deletes.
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
   * Reserves the identities in their home shards. When it resolves, each job either may be stored, or has an `outcome`
   * because it is a duplicate of a job in another shard.
   */
  async #reserve(entries: readonly Entry[]): Promise<void> {
    const shards = this.#shards;
    for (let left = entries, round = 0; left.length > 0; round++) {
      // The first round finds outdated records, and the second replaces them. Further rounds wait for another sender.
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

  /** Looks for the jobs that already have these identities. */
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
   * Confirms the reservations of jobs that are now stored. A sender that stalls can lose its reservation to another
   * sender. If its job has a chosen id, that job is then a duplicate, and is cancelled and deleted.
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
    // A retryable error makes the caller add the job again, which compares its fingerprint with the other sender's job.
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
