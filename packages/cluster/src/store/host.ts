/** The parts of a process that its stores, presences and channels have in common. */
import type { Env, Timers } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { type Members, PeerFailureDetector } from '../membership/index.ts';
import { CoreError } from '../protocol/errors.ts';
import type { NodeTransport } from '../transport/index.ts';
import { Feed } from './api/feed.ts';
import { Shares } from './disk/shares.ts';
import type { StoreDisk } from './disk/store-disk.ts';
import { Heat } from './inspection/heat.ts';
import { onAddressReuse } from './partitions/lifecycle/address-reuse.ts';
import { LOOK_MS, NOBODY_MS, type PartitionFigures, Partitions } from './partitions/partitions.ts';
import { CoreLink, type OwnCore } from './partitions/placement/core-link.ts';
import { Records } from './records/records.ts';
import { WriteClock } from './records/write-clock.ts';
import { PauseDetector } from './recovery/pause-detector.ts';
import { SyncHorizon } from './recovery/sync-horizon.ts';
import { Replicator } from './replication/replicator.ts';
import { pause, within } from './replication/within.ts';
import { WaitingWrites } from './sessions/waiting-writes.ts';
import type { StoreHost } from './store-host.ts';
import { ActorPruning } from './tombstones/actor-pruning.ts';
import { ActorIds } from './tombstones/tombstones.ts';

export interface HostConfig {
  /** What this process has on its disk, opened by the caller and closed with the node. Default: everything is in memory only. */
  readonly disk?: StoreDisk | undefined;
  /** Between comparisons of all data with that of another process. */
  readonly compareMs?: number | undefined;
  /** For stores with `replicas`: where this process is. The copies of a key are spread over zones. */
  readonly zone?: string | undefined;
  /** For stores with `replicas`: how long a process must be away until others take its place. Default 60,000. */
  readonly replaceMs?: number | undefined;
  /** The consistent core that this process is a node of. It commits who keeps which partition, for all that share data with this one. */
  readonly core?: OwnCore | undefined;
}

/** How long a process that stops waits for others to take what they lack. */
const FLUSH_MS = 2000;
/** Before that, for its own writes that stand in line. */
const CALLED_MS = 1000;
/** In which an application opens its stores itself, or crashes again. */
const OPENING_MS = 2000;

export class Host implements StoreHost {
  readonly records: Records;
  readonly replicator: Replicator;
  readonly heat: Heat;
  readonly times: WriteClock;
  readonly suspicions: PeerFailureDetector;
  readonly pauses: PauseDetector;
  readonly horizon: SyncHorizon;
  readonly core: CoreLink;
  readonly shares: Shares;
  readonly actor: string;
  readonly writers: ActorIds;
  readonly waitingWrites: WaitingWrites;
  readonly #env: Env;
  readonly #members: Members;
  readonly #disk: StoreDisk | undefined;
  readonly #feeds: Set<{ end(): void }> = new Set();
  readonly #ongoing: Map<string, Disposable> = new Map();
  readonly #makePartitions: () => Partitions;
  #partitions: Partitions | undefined;
  #isClosed = false;
  #diskFailure: Error | undefined;

  constructor(
    env: Env,
    transport: NodeTransport,
    members: Members,
    idOf: (member: string) => NodeId,
    { compareMs, disk, zone, replaceMs, core: own }: HostConfig,
  ) {
    this.#env = env;
    this.#members = members;
    this.#disk = disk;
    void disk?.failed.then((reason) => {
      this.#diskFailure = reason;
    });
    this.heat = new Heat(env);
    this.waitingWrites = new WaitingWrites(env);
    this.suspicions = new PeerFailureDetector(env, transport);
    this.pauses = new PauseDetector(env, transport);
    this.records = disk?.records ?? new Records();
    this.shares = disk?.shares ?? new Shares(this.records);
    const random = env.random.stream('store/actor');
    this.actor = random.uint32().toString(36) + random.uint32().toString(36);
    this.times = new WriteClock(env, this.actor);
    this.writers = new ActorIds(this.actor);
    this.replicator = new Replicator({
      env,
      transport,
      records: this.records,
      pauses: this.pauses,
      compareMs,
      hasDisk: disk !== undefined,
      written: () => this.written(),
      horizon: () => this.horizon,
    });
    this.horizon = new SyncHorizon(env, {
      members,
      connections: () => this.replicator.heard.size,
      hasPast: disk?.isNew === false,
    });
    this.whileThere(
      '\0former writers',
      () => new ActorPruning(env, { records: this.records, members, horizon: this.horizon }),
    );
    const core = new CoreLink(transport, own, env.log);
    this.core = core;
    this.#makePartitions = () =>
      new Partitions({ env, transport, host: this, members, core, idOf, zone, compareMs, replaceMs });
    // Others may need what is on the disk, whether or not this process ever asks for it.
    if (this.shares.run !== undefined) void this.partitions;
    onAddressReuse(this, members.self, () => {
      const at = Instant.add(env.clock.monotonic(), OPENING_MS);
      this.whileThere('\0partitions', () =>
        env.timers.at(at, () => {
          if (!this.#isClosed) this.partitions.takePart();
        }),
      );
    });
  }

  /** Whoever never uses them keeps none. */
  get partitions(): Partitions {
    this.#partitions ??= this.#makePartitions();
    return this.#partitions;
  }

  /** What it has of them. */
  get parts(): readonly Records[] {
    return this.#partitions?.view.records ?? [];
  }

  get partitionFigures(): PartitionFigures | undefined {
    return this.#partitions?.figures;
  }

  /** As `Partitions.caughtUp`. */
  async caughtUp(until: Instant, signal: AbortSignal | undefined): Promise<void> {
    await this.#partitions?.caughtUp(until, signal);
  }

  /** Resolves when others have all that this process has, of all stores; at once for one that is alone. Rejects as `Partitions.leave`, and when nobody takes it. */
  async drain(): Promise<void> {
    this.replicator.drains += 1;
    try {
      const reachedNobody = this.replicator.reachable.size === 0;
      await this.partitions.leave();
      await this.#giveAll(reachedNobody);
      const seeds = this.#members.unanswered.join();
      if (seeds !== '')
        this.#env.log.warn(
          'drained without handing data over, because no seed has ever answered: keep the disk of this process',
          {
            seeds,
          },
        );
    } catch (error) {
      this.replicator.drains -= 1;
      throw error;
    }
  }

  async #giveAll(reachedNobody: boolean): Promise<void> {
    let mayBeLast = reachedNobody;
    for (let until: number | undefined; ; await pause(this.#env, LOOK_MS)) {
      const { staying, going } = await this.replicator.giveAll();
      mayBeLast ||= going > 0;
      if (staying > 0 || (mayBeLast && this.#nobodyStays(going))) return;
      if (this.#isClosed)
        throw new CoreError('stopped', 'this node was stopped before the others had received all its data');
      until ??= this.monotonic() + NOBODY_MS;
      if (this.monotonic() < until) continue;
      const message =
        "no other process has accepted all of this one's data: they are unreachable, are draining too, have a store with another type, or their disks have failed";
      throw new CoreError('unavailable', message, { retryable: true });
    }
  }

  /** Whether nobody could miss what this process has. `going`: so many have it, and drain too. Those that it takes for dead may be beyond a cut. */
  #nobodyStays(going: number): boolean {
    if (this.replicator.reachable.size > going) return false;
    const { self, all } = this.#members;
    const isEmpty = [...this.records.namespaces].every(({ size }) => size === 0);
    return isEmpty || all.filter(({ member, state }) => member !== self && state.rank !== 'left').length <= going;
  }

  /** Takes no more writes, and sees to it that the others have what only this process has. */
  async flush(): Promise<void> {
    if (this.#disk === undefined) await this.#partitions?.handOver();
    this.#isClosed = true;
    this.#partitions?.sayStopping();
    const called = this.#partitions?.order.ended();
    if (called !== undefined) await within(this.#env, CALLED_MS, called);
    const reconnected = this.pauses.over();
    if (reconnected !== undefined) await reconnected;
    const until = this.monotonic() + FLUSH_MS;
    const ends: boolean[] = [];
    const compared = this.replicator.compareWithEach().map((each) => each.then((isDone) => ends.push(isDone)));
    const given = Promise.all([...compared, this.replicator.answered()]);
    await Promise.all([within(this.#env, FLUSH_MS, given), this.#partitions?.flush(FLUSH_MS)]);
    await this.#partitions?.answered(until - this.monotonic());
    if (ends.length < compared.length && !ends.includes(true))
      this.#env.log.warn(
        'this process is stopping while data is being transferred, so the others may lack some of it: await drain() first',
      );
  }

  written(): Promise<void> | undefined {
    return this.#disk?.written();
  }

  get timers(): Timers {
    return this.#env.timers;
  }

  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.#env.tasks.defer(resolve));
  }

  whileThere(store: string, begin: () => Disposable): void {
    if (!this.#isClosed && !this.#ongoing.has(store)) this.#ongoing.set(store, begin());
  }

  wallMs(): number {
    return this.#env.clock.wall();
  }

  monotonic(): Instant {
    return this.#env.clock.monotonic();
  }

  expectOpen(): void {
    if (this.#isClosed) throw new CoreError('stopped', 'this node was stopped');
  }

  get diskFailure(): Error | undefined {
    return this.#diskFailure;
  }

  expectDisk(): void {
    const cause = this.#diskFailure;
    if (cause !== undefined)
      throw new CoreError('unavailable', `nothing was written, because the disk has failed: ${cause.message}`, {
        cause,
      });
  }

  feed<T>(what: string, ended: () => void): Feed<T> {
    const feed: Feed<T> = new Feed(what, () => {
      this.#feeds.delete(feed);
      ended();
    });
    this.#feeds.add(feed);
    return feed;
  }

  close(): void {
    this.#isClosed = true;
    this.replicator[Symbol.dispose]();
    this.suspicions[Symbol.dispose]();
    this.pauses[Symbol.dispose]();
    for (const each of this.#ongoing.values()) each[Symbol.dispose]();
    this.#partitions?.[Symbol.dispose]();
    for (const feed of [...this.#feeds]) feed.end();
  }
}
