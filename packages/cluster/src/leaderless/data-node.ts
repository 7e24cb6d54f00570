import { type Env, NetError } from '@quorate/env';
import { after, sleep } from '@quorate/env/async';
import { wellFormedKey } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import type { Json } from '@quorate/patterns/crdt';
import { MemberCountBarrier, Members, type MembersOptions, type ReadyOptions } from '../membership/index.ts';
import { parseAddress } from '../protocol/addresses.ts';
import { CoreError } from '../protocol/errors.ts';
import type { HealthSource } from '../protocol/health.ts';
import { idOf } from '../protocol/id-of.ts';
import { NodeTransport, type TransportOptions } from '../transport/index.ts';
import { CellStore } from './api/cell-store.ts';
import { createGatewayLink, type GatewayLink } from './api/gateway-link.ts';
import { expectCount } from './api/partitioned-access.ts';
import { expectStoreOptions, type StoreOptions } from './api/store-options.ts';
import { CounterStore, MapStore, RegisterStore, SetStore } from './api/stores.ts';
import { TextStore } from './api/text-store.ts';
import { backUpStores } from './backup.ts';
import type { Spelling } from './broadcast/channel-encoding.ts';
import { Channel, PubSub } from './broadcast/channels.ts';
import { DISK_TIMEOUT_MS } from './disk/disk-timeout.ts';
import type { StoreDisk } from './disk/store-disk.ts';
import { ExpiringStore } from './expiry/expiring-store.ts';
import { CrdtHealth } from './health.ts';
import { Host, type HostConfig } from './host.ts';
import { Inspector } from './inspection/inspector.ts';
import type { DataMetrics, InspectionRequest, InspectionResponses } from './inspection/protocol.ts';
import type { AcceptedLoss } from './partitions/lifecycle/data-loss.ts';
import type { RingView } from './partitions/placement/ring-view.ts';
import { Presence, Presences } from './presence/presence.ts';
import { bootstrap } from './recovery/bootstrap.ts';
import { PartitionHealing } from './recovery/partition-healing.ts';
import { Session } from './sessions/session.ts';

/** The configuration of a {@link DataNode}. */
export interface DataNodeConfig
  extends HostConfig,
    Pick<MembersOptions, 'listen' | 'advertise' | 'seeds' | 'seal' | 'swim'> {
  /** The application's name. Processes with different names do not share data, even if they reach each other. */
  readonly cluster: string;
}

/** Maps each store type to its class. */
export interface StoreTypes<T = Json> {
  /** One value per key; the last write wins. */
  readonly register: RegisterStore<T>;
  /** An integer per key that processes can change concurrently. */
  readonly counter: CounterStore;
  /** A set of strings per key. */
  readonly set: SetStore;
  /** Named fields per key. */
  readonly map: MapStore<T>;
  /** A collaboratively edited text per key. */
  readonly text: TextStore;
  /** One value per key, with a time to live. */
  readonly expiring: ExpiringStore<T>;
}

const PORTS_TRIED = 10;
const READY_POLL_MS = 50;
const READY_LOG_MS = 10_000;
/** The largest frame between peers. A key's whole state is sent in one frame to a peer that lacks it. */
const STATE_BYTES_MAX = 512 * 1024 * 1024;
const STORES = {
  register: RegisterStore,
  counter: CounterStore,
  set: SetStore,
  map: MapStore,
  text: TextStore,
  expiring: ExpiringStore,
} as const;
/**
 * One process of a leaderless, replicated store. It provides stores, presence and pub/sub on one port (TCP and UDP).
 *
 * @example
 * const node = await DataNode.start(env, { cluster: 'shop', listen, seeds: ['10.0.0.1:7500'] });
 * await node.store('carts').set('ann', ['apples']);
 */
export class DataNode implements AsyncDisposable {
  /** Requests between protocol gateways in different processes. */
  readonly gatewayLink: GatewayLink;
  /** Readiness, problems and usage, and what the loss of this process would cost. */
  readonly health: HealthSource;
  readonly #transport: NodeTransport;
  readonly #members: Members;
  readonly #host: Host;
  readonly #presences: Presences;
  readonly #publications: PubSub;
  readonly #clusterId: number;
  readonly #disk: StoreDisk | undefined;
  readonly #inspector: Inspector;
  readonly #barrier: MemberCountBarrier;
  readonly #env: Env;
  readonly #healing: PartitionHealing;
  /** The `replicas` option of each open store. */
  readonly #replicas: Map<string, number | undefined> = new Map();
  #stopping: Promise<void> | undefined;

  private constructor(env: Env, config: DataNodeConfig, clusterId: number, transport: NodeTransport, members: Members) {
    this.#env = env;
    this.#transport = transport;
    this.#members = members;
    this.#clusterId = clusterId;
    this.#disk = config.disk;
    this.#host = new Host(env, transport, members, (member) => this.#idOf(member), config);
    this.gatewayLink = createGatewayLink(env, transport, this.#host, (member) => this.#idOf(member));
    const hasSeeds = config.seeds.some((seed) => seed !== members.self);
    this.health = new CrdtHealth(this.#host, config.disk, hasSeeds);
    this.#presences = new Presences(this.#host, members);
    this.#publications = new PubSub(this.#host, { env, transport, others: () => members.others.size });
    const { replicator } = this.#host;
    const isHeard = (member: string): boolean => member === members.self || replicator.heard.has(this.#idOf(member));
    this.#inspector = new Inspector({
      members,
      records: this.#host.records,
      replicator: this.#host.replicator,
      heat: this.#host.heat,
      isConnected: (member) => this.#isConnected(member),
      isHeard,
      suspicionOf: (member) => this.#host.suspicions.of(this.#idOf(member)),
      partitionFigures: () => this.#host.partitionFigures,
      ring: () => this.ring,
      drain: () => this.drain(),
      acceptLoss: (isDryRun) => this.#host.acceptLoss(isDryRun),
      parts: () => this.#host.parts,
      isSpread: (store) => this.#replicas.get(store) !== undefined,
      wallMs: () => env.clock.wall(),
      nextTurn: () => this.#host.nextTurn(),
    });
    this.#barrier = new MemberCountBarrier(
      env,
      () => this.members.filter(isHeard),
      () => this.members,
    );
    this.#healing = new PartitionHealing(env.clock, members, (member) => this.#idOf(member), replicator.heard);
    transport.onReachable((peer, isReachable) => this.#healing.noteConnection(peer, isReachable));
    replicator.onHeard(() => {
      this.#healing.noteHeard();
      this.#barrier.look();
    });
    members.onChange(() => {
      this.#healing.noteChange();
      this.#connect();
      this.#barrier.look();
    });
    this.#connect();
  }

  /** Starts listening and contacts the seeds. Rejects with `NetError` if the port is in use. */
  static async start(env: Env, config: DataNodeConfig): Promise<DataNode> {
    const clusterId = idOf('data', config.cluster);
    for (let attempt = 1; ; attempt++) {
      const members = await Members.start({ ...config, env, clusterId });
      try {
        const self = nodeIdOf(clusterId, members.self);
        let node: DataNode | undefined;
        const onClient: TransportOptions['onClient'] = (client) =>
          node === undefined ? undefined : node.#inspector.attend(client);
        const transport = await NodeTransport.listen({
          ...{ env, self, clusterId, onClient },
          listen: members.address,
          peerFrameBytesMax: STATE_BYTES_MAX,
        });
        node = new DataNode(env, config, clusterId, transport, members);
        if (!node.#host.hasData) await node.#host.seedWait.begin(config.seeds);
        await bootstrap(env, { members, replicator: node.#host.replicator, disk: config.disk, seeds: config.seeds });
        const { completeness, lifecycle } = node.#host;
        completeness.started();
        lifecycle.joined();
        if (!completeness.isReadable) env.log.warn(`reads will wait or fail, because ${completeness.obstacle}`);
        return node;
      } catch (error) {
        members.close();
        // The system may have chosen a port that is free for UDP but in use for TCP.
        const isUnlucky = error instanceof NetError && error.code === 'address-in-use' && config.listen.port === 0;
        if (!isUnlucky || attempt === PORTS_TRIED) throw error;
      }
    }
  }

  /** Resolves with the reason if the disk fails. Writes are refused from then on, and the process should exit. */
  get fatal(): Promise<Error> {
    return this.#disk?.failed ?? new Promise(() => {});
  }

  /** Whether a disk write has been pending for longer than the write timeout, without failing. */
  get isDiskSilent(): boolean {
    return (this.#disk?.waitingMs ?? 0) >= DISK_TIMEOUT_MS;
  }

  /** This process's `host:port`, which is also its name among the members. */
  get address(): string {
    return this.#members.self;
  }

  /** The addresses of the known live processes, including this one, sorted. */
  get members(): readonly string[] {
    return [this.#members.self, ...this.#members.others].sort();
  }

  /**
   * Waits until `members` processes are present, including this one, and this one has their data. For stores with
   * `replicas`, that is its own partitions.
   *
   * It logs what it waits for. Rejects with `timed-out` after `timeoutMs`, if that is set, and with `unavailable` if the process is draining or its disk has
   * failed.
   */
  async ready(given: ReadyOptions = {}): Promise<void> {
    const options = { ...given, members: expectCount('members', given.members ?? 1) };
    const log = (): void => {
      const isPresent = this.#barrier.has(options.members);
      const reason = isPresent ? this.#host.obstacle : this.#barrier.missing().message;
      this.#env.log.warn('ready() is waiting', { members: options.members, reason });
      timer = after(this.#env, READY_LOG_MS, log);
    };
    let timer = after(this.#env, READY_LOG_MS, log);
    try {
      await this.#untilReady(options);
    } finally {
      timer[Symbol.dispose]();
    }
  }

  async #untilReady(options: ReadyOptions): Promise<void> {
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = options;
    const host = this.#host;
    const deadline = host.monotonic() + timeoutMs;
    await this.#barrier.until(options);
    for (; ; await sleep(this.#env, READY_POLL_MS)) {
      // The barrier rejects with the right error in both cases.
      if (signal?.aborted === true || host.lifecycle.isStopping) await this.#barrier.until(options);
      const cause = host.diskFailure;
      if (cause !== undefined)
        throw new CoreError('unavailable', `this process is not ready: its disk has failed: ${cause.message}`, {
          cause,
        });
      if (host.lifecycle.isLeaving) throw new CoreError('unavailable', 'this process is not ready: drain() was called');
      const { obstacle } = host;
      if (obstacle === undefined) return;
      if (host.monotonic() >= deadline)
        throw new CoreError('timed-out', `this process is not ready after ${timeoutMs} ms: ${obstacle}`, {
          retryable: true,
        });
    }
  }

  /** Contacts further seeds. */
  seek(seeds: readonly string[]): void {
    if (this.#stopping === undefined) this.#members.seek(seeds);
  }

  /** Calls `listener` when the connection to another process closes. */
  onAway(listener: () => void): Disposable {
    return this.#transport.onReachable((_peer, isReachable) => (isReachable ? undefined : listener()));
  }

  /** Whether this process has received the data of at least one live process. */
  get hasHeard(): boolean {
    return this.#host.replicator.heard.size > 0;
  }

  /** Whether this process has received the data of the process at that address. */
  hasDataOf(member: string): boolean {
    return this.#host.replicator.heard.has(this.#idOf(member));
  }

  /** Notes that the data of another directory has been merged, so that an unreachable seed no longer blocks reads. */
  mergedDirectory(): void {
    if (this.#host.hasData) this.#host.seedWait[Symbol.dispose]();
  }

  /**
   * Makes reads of fully replicated stores wait until the result is disposed, for a caller that knows of data that has
   * not arrived. `obstacle` says in their error what is missing, and what to do.
   */
  expectData(obstacle: string): Disposable {
    return this.#host.completeness.expect(obstacle);
  }

  /** Whether data from a reachable process is still arriving. `start` does not wait for large amounts. */
  get isArriving(): boolean {
    return this.#host.completeness.isArriving;
  }

  /** Whether this process is catching up after a start, a pause or a network partition. */
  get isBehind(): boolean {
    if (this.#host.pauses.over() !== undefined) return true;
    return this.#healing.awaitsData && (!this.hasHeard || this.isArriving || this.#healing.isOpen);
  }

  /** Whether this process lacks part of the fully replicated data, so that reads wait for it or fail. */
  get isFilling(): boolean {
    return !this.#host.completeness.isReadable;
  }

  /**
   * Whether another process is or recently was unreachable, so that writes may be missing here. Accurate only if
   * `heardUntilMs` is called every second.
   */
  get isInDoubt(): boolean {
    return this.#host.horizon.isInDoubt;
  }

  /** Whether this process belongs to one consistent cluster and shares data with a member of another. */
  get meetsAnotherCore(): boolean {
    return this.#host.core.meetsAnother;
  }

  /** Metrics for monitoring. */
  get figures(): DataMetrics {
    return this.#inspector.figures;
  }

  /** A hash of the fully replicated data, equal in processes that have the same data. */
  get digest(): string {
    return this.#host.records.tree.hash(0, 0).toHex();
  }

  /** The assignment of partitions to processes, for stores with `replicas`. */
  get ring(): RingView {
    return this.#host.partitions.view;
  }

  /** Streams the data of all stores, including partitions that other processes hold, for a node's backup. */
  backup(): AsyncIterable<Uint8Array> {
    return backUpStores(this.#host);
  }

  /** Serves an inspection request, as sent by `DataClient`. Throws `TypeError` if it is invalid. */
  ask<Q extends InspectionRequest>(question: Q): InspectionResponses[Q['ask']] {
    return this.#inspector.answer(question) as InspectionResponses[Q['ask']];
  }

  /**
   * Opens a store. Every process holds all its keys, unless `replicas` is set. Any process may read and write any key.
   */
  store<K extends keyof StoreTypes = 'register', T = Json>(
    name: string,
    options: StoreOptions & { readonly type?: K | undefined } = {},
  ): StoreTypes<T>[K] {
    expectStoreOptions(name, options);
    const { type = 'register', ...others } = options;
    const Made = STORES[type as keyof StoreTypes];
    if (Made === undefined)
      throw new TypeError(`store "${name}": type must be ${Object.keys(STORES).join(', ')}, not ${String(type)}`);
    const [before, { replicas }] = [this.#replicas.get(name), others];
    if (this.#replicas.has(name) && before !== replicas)
      throw new TypeError(
        `store "${name}" was opened with replicas: ${before}, not ${replicas}: use the same value everywhere`,
      );
    const store = new Made(this.#host, name, others);
    this.#replicas.set(name, replicas);
    return store as unknown as StoreTypes<T>[K];
  }

  /** Starts a session, or continues one from its `token`. See {@link Session}. */
  session(token?: string | null): Session {
    return new Session(token);
  }

  /** Opens a low-level store for a gateway that implements its own value types. */
  cells(name: string, options: StoreOptions = {}): CellStore {
    return new CellStore(this.#host, name, options);
  }

  /**
   * The wall-clock time up to which this process has seen all writes. A later expiry time may have been extended
   * elsewhere. Call it every second.
   */
  heardUntilMs(): number {
    return this.#host.horizon.heardUntilMs();
  }

  /** Returns the presence room with this name. */
  presence<T = Json>(room: string): Presence<T> {
    return new Presence(this.#presences, wellFormedKey(room, 'the name of a room'));
  }

  /** Returns the pub/sub channel with this name. */
  channel<T = Json>(name: string): Channel<T> {
    return new Channel(this.#publications, wellFormedKey(name, 'the name of a channel'));
  }

  /**
   * Publishes a message, for gateways. With the spelling `bytes`, names and messages are strings of one character per
   * byte.
   */
  publish(channel: string, message: Json, spelling?: Spelling): void {
    this.#publications.publish(channel, message, spelling);
  }

  /** Subscribes to a channel, for gateways. See {@link publish}. */
  listen(channel: string, listener: (message: Json) => void, spelling?: Spelling): Disposable {
    return this.#publications.subscribe(channel, (message) => listener(message), spelling);
  }

  /** Subscribes to all channels, for gateways. See {@link publish}. */
  listenToAll(listener: (message: Json, channel: string) => void, spelling?: Spelling): Disposable {
    return this.#publications.subscribeToAll(listener, spelling);
  }

  /**
   * Hands this process's partitions to other processes while reads and writes continue. Resolves when the others have
   * all its data, so that it can stop without reducing the number of copies.
   */
  async drain(): Promise<void> {
    await this.#host.drain();
  }

  /**
   * Gives up the data that is unavailable because the processes that had it are unreachable or have lost it. The
   * affected keys then read as missing, or with an older value, and can be written again. If such a process returns
   * with its disk, its data is merged back in.
   */
  acceptLoss(): AcceptedLoss {
    this.#host.expectOpen();
    return this.#host.acceptLoss(false);
  }

  /**
   * Hands this process's data to the processes that remain, for at most `handoffTimeoutMs`, and stops. The data also
   * stays on its disk. Idempotent.
   */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  /** Calls {@link stop}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    this.#barrier[Symbol.dispose]();
    this.#host.lifecycle.stopRequested();
    await this.#presences.leaveAll();
    await this.#host.handOff();
    this.#publications[Symbol.dispose]();
    this.#host.close();
    this.#members.close();
    await this.#transport.close();
    await this.#disk?.close();
  }

  #isConnected(member: string): boolean {
    return member === this.#members.self || this.#transport.isReachable(this.#idOf(member));
  }

  #connect(): void {
    const peers = [...this.#members.others].map((member) => [this.#idOf(member), parseAddress(member)] as const);
    this.#transport.setPeers(new Map(peers));
  }

  #idOf(member: string): NodeId {
    return nodeIdOf(this.#clusterId, member);
  }
}

function nodeIdOf(clusterId: number, member: string): NodeId {
  return NodeId.of(idOf('member', String(clusterId), member));
}
