/**
 * Adds jobs to the shards of a queue. A job goes to the shard of its key, or else to the home of its chosen id or
 * dedupe key. If those two differ, a forwarding record at the home keeps other jobs from taking the same identity.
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
  /** The home of its identity, or else its own shard. */
  readonly home: number;
  /** The version of a forwarding record that has turned out to be out of date. */
  replaces?: string | undefined;
  /** Set once its home has accepted its reservation. */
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
  // The jobs that share the key of a debounce also share their home.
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

/** One call of `add`. It is atomic within each shard, and so for each key. */
export class ShardedAdd {
  readonly #shards: ShardSet;
  readonly #entries: readonly Entry[];
  readonly #deadline: number;
  /** The ids that the shards have refused. */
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
    // The probe of a debounce changes its twin.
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
      // Later calls would otherwise wait for these reservations. A record without a job is replaced or deleted.
      await this.#endReservations(displaced.filter(({ isReserved }) => isReserved));
      throw new UsedIdsError(this.#used, mayHaveAdded);
    }
    if (displaced.length > 0) await this.#confirm(open.filter(isDisplaced));
    return entries.map(({ outcome }) => outcome!.id);
  }

  /** Rejects before any shard has stored a job if another would refuse an id. */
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

  /** Resolves when each job either may be stored in its shard, or is a duplicate of a job in another. */
  async #reserve(entries: readonly Entry[]): Promise<void> {
    const shards = this.#shards;
    for (let left = entries, round = 0; left.length > 0; round++) {
      // The first round finds the records that are out of date, and the second replaces them.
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

  /** A sender that stalls can lose its reservation to another. Its job is then the duplicate, and is withdrawn. */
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
    // The caller's next attempt is compared with the other job.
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
