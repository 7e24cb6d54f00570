/** The components that a node's stores, presence rooms and channels share, and the steps of its drain and stop. */
import type { Env, Timers } from '@quorate/env';
import { sleep, waitAtMost } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { type Members, PeerFailureDetector } from '../membership/index.ts';
import { CoreError } from '../protocol/errors.ts';
import type { NodeTransport } from '../transport/index.ts';
import { Feed } from './api/feed.ts';
import { isAboutShares, Shares } from './disk/shares.ts';
import type { StoreDisk } from './disk/store-disk.ts';
import { HotKeys } from './inspection/hot-keys.ts';
import { onAddressReuse } from './partitions/lifecycle/address-reuse.ts';
import type { AcceptedLoss } from './partitions/lifecycle/data-loss.ts';
import { NO_RECIPIENT_MS, POLL_MS } from './partitions/lifecycle/decommission.ts';
import { onSuccessorNeeded } from './partitions/lifecycle/standby.ts';
import { type PartitionFigures, Partitions } from './partitions/partitions.ts';
import { CoreLink, type OwnCore } from './partitions/placement/core-link.ts';
import { PLACEMENTS, PRESENCE, Records } from './records/records.ts';
import { WriteClock } from './records/write-clock.ts';
import { Completeness } from './recovery/completeness.ts';
import { NodeLifecycle } from './recovery/node-lifecycle.ts';
import { PauseDetector } from './recovery/pause-detector.ts';
import { SeedWait } from './recovery/seed-wait.ts';
import { SyncHorizon } from './recovery/sync-horizon.ts';
import { Replicator } from './replication/replicator.ts';
import { WaitingWrites } from './sessions/waiting-writes.ts';
import type { StoreHost } from './store-host.ts';
import { ActorPruning } from './tombstones/actor-pruning.ts';
import { ActorIds } from './tombstones/tombstones.ts';

export interface HostConfig {
  /** The node's disk. The caller opens it, and the node closes it. Default: none, so data is kept only in memory. */
  readonly disk?: StoreDisk | undefined;
  /** The interval of anti-entropy, in milliseconds. Default 5,000. */
  readonly compareMs?: number | undefined;
  /** For stores with `replicas`: the failure domain of this process. A key's replicas are spread over zones. */
  readonly zone?: string | undefined;
  /** For stores with `replicas`: milliseconds until an unreachable process is replaced. Default 60,000. */
  readonly replaceMs?: number | undefined;
  /**
   * For stores with `replicas`: milliseconds after which partitions continue without data that is unavailable, as after
   * `acceptLoss()`. Default: never.
   */
  readonly acceptLossAfterMs?: number | undefined;
  /** Milliseconds that `stop()` may spend handing data to the remaining processes. Default 20,000. */
  readonly handoffTimeoutMs?: number | undefined;
  /**
   * The Raft core that this process is a member of. It commits the partition assignments for all connected processes.
   */
  readonly core?: OwnCore | undefined;
}

const HANDOFF_TIMEOUT_MS = 20_000;
/** Time for replicating the last writes, even if the handoff has used up its own. */
const FLUSH_MS = 2000;
/** Before that, the time for this node's queued writes to finish. */
const QUEUED_WRITES_MS = 1000;
/** A peer that does not accept the data in this many rounds has a failed disk, or a store of another type. */
const FLUSH_ROUNDS_MAX = 3;
/** Time within which an application at a reused address opens its stores itself, or crashes again. */
const OPENING_MS = 2000;

export class Host implements StoreHost {
  readonly records: Records;
  readonly replicator: Replicator;
  readonly heat: HotKeys;
  readonly times: WriteClock;
  readonly suspicions: PeerFailureDetector;
  readonly pauses: PauseDetector;
  readonly horizon: SyncHorizon;
  readonly core: CoreLink;
  readonly shares: Shares;
  readonly actor: string;
  readonly writers: ActorIds;
  readonly waitingWrites: WaitingWrites;
  readonly lifecycle: NodeLifecycle;
  readonly completeness: Completeness;
  readonly seedWait: SeedWait;
  readonly #handoffTimeoutMs: number;
  readonly #env: Env;
  readonly #members: Members;
  readonly #disk: StoreDisk | undefined;
  readonly #feeds: Set<{ end(): void }> = new Set();
  readonly #ongoing: Map<string, Disposable> = new Map();
  readonly #makePartitions: () => Partitions;
  #partitions: Partitions | undefined;
  #diskFailure: Error | undefined;

  constructor(
    env: Env,
    transport: NodeTransport,
    members: Members,
    idOf: (member: string) => NodeId,
    config: HostConfig,
  ) {
    const { compareMs, disk, zone, replaceMs, acceptLossAfterMs, core: own } = config;
    this.#handoffTimeoutMs = config.handoffTimeoutMs ?? HANDOFF_TIMEOUT_MS;
    const lifecycle = new NodeLifecycle(() => {
      this.replicator.drains = Number(lifecycle.isLeaving);
    });
    this.lifecycle = lifecycle;
    this.#env = env;
    this.#members = members;
    this.#disk = disk;
    void disk?.failed.then((reason) => {
      this.#diskFailure = reason;
    });
    this.heat = new HotKeys(env);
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
    this.completeness = new Completeness({ env, host: this, transport, members, disk });
    this.seedWait = new SeedWait({ env, members, replicator: this.replicator, completeness: this.completeness });
    this.horizon = new SyncHorizon(env, {
      members,
      connections: () => this.replicator.heard.size,
      hasPast: disk?.isNew === false,
    });
    this.whileThere(
      '\0actor pruning',
      () => new ActorPruning(env, { records: this.records, members, horizon: this.horizon }),
    );
    const core = new CoreLink(transport, own, env.log);
    this.core = core;
    this.#makePartitions = () =>
      new Partitions({
        env,
        transport,
        host: this,
        lifecycle,
        members,
        core,
        idOf,
        zone,
        compareMs,
        replaceMs,
        acceptLossAfterMs,
      });
    // Other nodes may need the partitions on this disk, even if the application never opens their stores.
    if (this.shares.run !== undefined || [...this.shares].length > 0) void this.partitions;
    const joinAfter = (task: string, delayMs: number): void =>
      this.whileThere(task, () =>
        env.timers.at(Instant.add(env.clock.monotonic(), delayMs), () => {
          if (!lifecycle.isLeaving && !lifecycle.isStopping) this.partitions.join();
        }),
      );
    onAddressReuse(this, members.self, () => joinAfter('\0partitions', OPENING_MS));
    // A member of a Raft cluster is not sized for an application's partitions.
    if (own === undefined) onSuccessorNeeded(this, members, () => joinAfter('\0standby', 0));
  }

  /** Created on first use, so that a node without partitioned stores holds no partitions. */
  get partitions(): Partitions {
    this.#partitions ??= this.#makePartitions();
    return this.#partitions;
  }

  /** The local records of each partition. */
  get parts(): readonly Records[] {
    return this.#partitions?.view.records ?? [];
  }

  /** Whether any store has a key or a tombstone here. */
  get hasData(): boolean {
    const namespaces = [this.records, ...this.parts].flatMap((records) => [...records.namespaces]);
    return namespaces.some(({ name, size }) => size > 0 && name !== PRESENCE && !isAboutShares(name));
  }

  get partitionFigures(): PartitionFigures | undefined {
    return this.#partitions?.figures;
  }

  /** The number of partitions in the cluster that wait for missing data, also if this node stores none. */
  get partitionsMissingData(): number {
    const isAnyAssigned = [...this.records.namespaces].some(({ name, size }) => name === PLACEMENTS && size > 0);
    return isAnyAssigned ? this.partitions.dataLoss.unaccepted : 0;
  }

  /** Undefined unless this node owns partitions of which it may lack acknowledged writes. */
  get partitionRecovery(): 'verifying' | 'recovering' | undefined {
    if (this.#partitions !== undefined) return this.#partitions.recovery;
    return this.#ongoing.has('\0partitions') && !this.lifecycle.isLeaving ? 'recovering' : undefined;
  }

  /** Explains why this node does not have all the data that it should. Undefined if it has. */
  get obstacle(): string | undefined {
    return this.completeness.isReadable ? this.#partitions?.obstacle : this.completeness.obstacle;
  }

  whenReadable(store: string, timeoutMs: number | undefined): Promise<void> | undefined {
    // Presence is rebuilt by the live nodes, and must work while a node loads.
    return store === PRESENCE ? undefined : this.completeness.whenReadable(store, timeoutMs);
  }

  whenSeedReached(store: string, timeoutMs: number | undefined): Promise<void> | undefined {
    return this.seedWait.isWaiting ? this.completeness.whenReadable(store, timeoutMs) : undefined;
  }

  /** Gives up the data that is unavailable. With `isDryRun`, it only reports what that is. */
  acceptLoss(isDryRun: boolean): AcceptedLoss {
    const wasIncomplete = isDryRun ? this.completeness.isLost : this.completeness.acceptLoss();
    const { dataLoss } = this.partitions;
    return { ...(isDryRun ? dataLoss.find() : dataLoss.accept()), wasIncomplete };
  }

  /** Resolves when other nodes have all the data of this one, or immediately if it is the only node. */
  drain(): Promise<void> {
    const { lifecycle } = this;
    if (lifecycle.state.kind === 'draining') return lifecycle.state.done;
    if (lifecycle.isStopping) return Promise.reject(new CoreError('stopped', 'this node was stopped'));
    const wasDrained = lifecycle.state.kind === 'drained';
    const done = this.#drain().then(
      () => lifecycle.drainEnded('drained'),
      (error: unknown) => {
        lifecycle.drainEnded(wasDrained ? 'drained' : 'serving');
        throw error;
      },
    );
    lifecycle.drainStarted(done);
    return done;
  }

  async #drain(): Promise<void> {
    let mayBeLast = this.replicator.reachable.size === 0;
    await this.partitions.drain();
    for (let until: number | undefined; ; await sleep(this.#env, POLL_MS)) {
      const { staying, going } = await this.replicator.giveAll();
      mayBeLast ||= going > 0;
      if (staying > 0 || (mayBeLast && this.#isLastWithData(going))) break;
      if (this.lifecycle.isStopping)
        throw new CoreError('stopped', 'this node was stopped before the others had received all its data');
      until ??= this.monotonic() + NO_RECIPIENT_MS;
      if (this.monotonic() < until) continue;
      const message =
        "no other process has accepted all of this one's data: they are unreachable, are draining too, have a store with another type, or their disks have failed";
      throw new CoreError('unavailable', message, { retryable: true });
    }
    const seeds = this.#members.unanswered.join();
    if (seeds === '') return;
    const warning =
      'drained without handing data over, because no seed has ever answered: keep the disk of this process';
    this.#env.log.warn(warning, { seeds });
  }

  /**
   * Whether no remaining node could miss this one's data. `leaving` is the number of peers that have it but are leaving
   * too. Dead members count as remaining, because they may be behind a network partition.
   */
  #isLastWithData(leaving: number): boolean {
    if (this.replicator.reachable.size > leaving) return false;
    const { self, all } = this.#members;
    const isEmpty = [...this.records.namespaces].every(({ size }) => size === 0);
    return isEmpty || all.filter(({ member, state }) => member !== self && state.rank !== 'left').length <= leaving;
  }

  /** Hands the partitions over, stops accepting writes, and replicates what only this node has. */
  async handOff(): Promise<void> {
    const deadline = Instant.add(this.monotonic(), this.#handoffTimeoutMs);
    await this.#partitions?.handOff(deadline);
    this.lifecycle.handoffEnded();
    const queued = this.#partitions?.order.ended();
    if (queued !== undefined) await waitAtMost(this.#env, QUEUED_WRITES_MS, queued);
    const reconnected = this.pauses.over();
    if (reconnected !== undefined) await reconnected;
    const flushUntil = this.monotonic() + FLUSH_MS;
    await Promise.all([
      this.#replicateAll(Math.max(deadline, flushUntil)),
      waitAtMost(this.#env, FLUSH_MS, this.replicator.answered()),
      this.#partitions?.flush(FLUSH_MS),
    ]);
    await this.#partitions?.answered(flushUntil - this.monotonic());
  }

  /** Sends the fully replicated data to all reachable peers, and retries until one that remains has it. */
  async #replicateAll(deadline: number): Promise<void> {
    const { replicator } = this;
    for (let round = 1; round <= FLUSH_ROUNDS_MAX && this.monotonic() < deadline; round++) {
      let isDone = false;
      const given = replicator.giveAll().then(({ staying, going }) => {
        isDone = staying > 0 || replicator.reachable.size <= going;
      });
      await waitAtMost(this.#env, deadline - this.monotonic(), given);
      if (isDone) return;
    }
    this.#env.log.warn(
      'this process is stopping while data is being transferred, so the others may lack some of it: raise handoffTimeoutMs, or await drain() first',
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
    if (!this.lifecycle.isClosed && !this.#ongoing.has(store)) this.#ongoing.set(store, begin());
  }

  wallMs(): number {
    return this.#env.clock.wall();
  }

  monotonic(): Instant {
    return this.#env.clock.monotonic();
  }

  expectOpen(): void {
    if (this.lifecycle.isClosed) throw new CoreError('stopped', 'this node was stopped');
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
    this.lifecycle.flushed();
    this.completeness[Symbol.dispose]();
    this.seedWait[Symbol.dispose]();
    this.replicator[Symbol.dispose]();
    this.suspicions[Symbol.dispose]();
    this.pauses[Symbol.dispose]();
    for (const each of this.#ongoing.values()) each[Symbol.dispose]();
    this.#partitions?.[Symbol.dispose]();
    for (const feed of [...this.#feeds]) feed.end();
  }
}
