/** One process among those that share data: who is here, what they hold, and what they tell each other, on one port (TCP and UDP). */
import { type Env, NetError } from '@quorate/env';
import { Instant, wellFormedKey } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import type { Json } from '@quorate/patterns/crdt';
import { Gathering, Members, type MembersOptions, READY_MS, type ReadyOptions } from '../membership/index.ts';
import { parseAddress } from '../protocol/addresses.ts';
import { idOf } from '../protocol/id-of.ts';
import { NodeTransport, type TransportOptions } from '../transport/index.ts';
import { arrive } from './arrival.ts';
import { CellStore } from './cell-store.ts';
import type { StoreDisk } from './disk/store-disk.ts';
import { DISK_MS } from './disk-in-time.ts';
import { ExpiringStore } from './expiring-store.ts';
import { Filling } from './filling.ts';
import { Host, type HostConfig } from './host.ts';
import { Inspector } from './inspection/inspector.ts';
import type { Answers, DataFigures, Question } from './inspection/questions.ts';
import type { RingView } from './partitions/ring-view.ts';
import { Presence, Presences } from './presence.ts';
import { Channel, Publications } from './publications.ts';
import { Reunion } from './reunion.ts';
import { Session } from './session.ts';
import type { Spelling } from './spelling.ts';
import { expectCount } from './spread.ts';
import { expectStoreOptions, type StoreOptions } from './store-options.ts';
import { CounterStore, MapStore, RegisterStore, SetStore } from './stores.ts';
import { TextStore } from './text-store.ts';

export interface DataNodeConfig
  extends HostConfig,
    Pick<MembersOptions, 'listen' | 'advertise' | 'seeds' | 'seal' | 'swim'> {
  /** Keeps applications apart that come by each other's addresses. */
  readonly cluster: string;
}

/** The store of each type. `register` holds one value for each key. */
export interface StoreTypes<T = Json> {
  readonly register: RegisterStore<T>;
  readonly counter: CounterStore;
  readonly set: SetStore;
  readonly map: MapStore<T>;
  readonly text: TextStore;
  readonly expiring: ExpiringStore<T>;
}

const PORTS_TRIED = 10;
/** A key with all that it holds travels in one piece to a process that has not heard of it. */
const STATE_BYTES_MAX = 512 * 1024 * 1024;
const STORES = {
  register: RegisterStore,
  counter: CounterStore,
  set: SetStore,
  map: MapStore,
  text: TextStore,
  expiring: ExpiringStore,
} as const;
export class DataNode implements AsyncDisposable {
  readonly #transport: NodeTransport;
  readonly #members: Members;
  readonly #host: Host;
  readonly #presences: Presences;
  readonly #publications: Publications;
  readonly #clusterId: number;
  readonly #disk: StoreDisk | undefined;
  readonly #inspector: Inspector;
  readonly #gathering: Gathering;
  readonly #filling: Filling;
  readonly #reunion: Reunion;
  /** What the stores that were opened say. */
  readonly #replicas: Map<string, number | undefined> = new Map();
  #stopping: Promise<void> | undefined;

  private constructor(env: Env, config: DataNodeConfig, clusterId: number, transport: NodeTransport, members: Members) {
    this.#transport = transport;
    this.#members = members;
    this.#clusterId = clusterId;
    this.#disk = config.disk;
    this.#host = new Host(env, transport, members, (member) => this.#idOf(member), config);
    this.#presences = new Presences(this.#host, members);
    this.#publications = new Publications(this.#host, { env, transport, others: () => members.others.size });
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
      parts: () => this.#host.parts,
      isSpread: (store) => this.#replicas.get(store) !== undefined,
      wallMs: () => env.clock.wall(),
    });
    this.#gathering = new Gathering(
      env,
      () => this.members.filter(isHeard),
      () => this.members,
    );
    this.#filling = new Filling(env, this.#host, transport, config.disk);
    this.#reunion = new Reunion(env.clock, members, (member) => this.#idOf(member), replicator.heard);
    transport.onReachable((peer, isReachable) => this.#reunion.noteConnection(peer, isReachable));
    replicator.onHeard(() => {
      this.#reunion.noteHeard();
      this.#gathering.look();
    });
    members.onChange(() => {
      this.#reunion.noteChange();
      this.#connect();
      this.#gathering.look();
    });
    this.#connect();
  }

  /** Listens, and looks for the others. Rejects with `NetError` when the port is taken. */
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
        await arrive(env, { members, replicator: node.#host.replicator, disk: config.disk, seeds: config.seeds });
        node.#filling.start();
        if (node.isFilling)
          env.log.warn('this process has not got all data yet, and reads may miss keys until it is ready');
        return node;
      } catch (error) {
        members.close();
        // The system chose a port that is free for datagrams, and taken for connections.
        const isUnlucky = error instanceof NetError && error.code === 'address-in-use' && config.listen.port === 0;
        if (!isUnlucky || attempt === PORTS_TRIED) throw error;
      }
    }
  }

  /** Resolves with the reason when the disk has failed: writes are refused from then on, and the process should end. */
  get fatal(): Promise<Error> {
    return this.#disk?.failed ?? new Promise(() => {});
  }

  /** Its disk has neither failed nor answered for as long as a write waits. */
  get isDiskSilent(): boolean {
    return (this.#disk?.waitingMs ?? 0) >= DISK_MS;
  }

  /** `host:port`: what others call this process. */
  get address(): string {
    return this.#members.self;
  }

  /** The processes that are there, this one included, as far as is known here. */
  get members(): readonly string[] {
    return [this.#members.self, ...this.#members.others].sort();
  }

  /** Resolves when so many processes are there, this one included: it has all that they had, and they get what is written here. Of stores with `replicas` it has its share. */
  async ready(options: ReadyOptions): Promise<void> {
    expectCount('members', options?.members);
    const { signal, timeoutMs = READY_MS } = options;
    const since = this.#host.monotonic();
    await this.#gathering.until(options);
    await this.#host.caughtUp(Instant.of(since + timeoutMs), signal);
    // For its error.
    if (signal?.aborted === true || this.#stopping !== undefined) await this.#gathering.until(options);
  }

  /** Calls `listener` when the connection to another process has ended. */
  onAway(listener: () => void): Disposable {
    return this.#transport.onReachable((_peer, isReachable) => (isReachable ? undefined : listener()));
  }

  /** It has the data of another process that is there. */
  get hasHeard(): boolean {
    return this.#host.replicator.heard.size > 0;
  }

  /** The same of the one with that address. */
  hasDataOf(member: string): boolean {
    return this.#host.replicator.heard.has(this.#idOf(member));
  }

  /** It has not yet had the data of all that it reaches: `start` does not wait for very much. */
  get isArriving(): boolean {
    return this.#filling.isArriving;
  }

  /** It has started, stood still or been cut off, and is getting what others have written meanwhile. */
  get isBehind(): boolean {
    if (this.#host.standstill.over() !== undefined) return true;
    return this.#reunion.awaitsData && (!this.hasHeard || this.isArriving || this.#reunion.isOpen);
  }

  /** It began without a whole disk, and has got only a part of what the others have. */
  get isFilling(): boolean {
    return this.#filling.hasOnlyPart;
  }

  /** Another process is missed, or was a moment ago: it may have written what is not here. Known to who asks `heardUntilMs` every second. */
  get isInDoubt(): boolean {
    return this.#host.contact.isInDoubt;
  }

  /** It is a node of one cluster, and shares data with a node of another. */
  get meetsAnotherCore(): boolean {
    return this.#host.core.meetsAnother;
  }

  /** Numbers to watch. */
  get figures(): DataFigures {
    return this.#inspector.figures;
  }

  /** The same in two processes that have the same data. */
  get digest(): string {
    return Array.from(this.#host.records.tree.hash(0, 0), (byte) => byte.toString(16).padStart(2, '0')).join('');
  }

  /** Who keeps what, of stores that say `replicas`. */
  get ring(): RingView {
    return this.#host.partitions.view;
  }

  /** Answers what `DataClient` asks. Throws `TypeError` for what it cannot answer. */
  ask<Q extends Question>(question: Q): Answers[Q['ask']] {
    return this.#inspector.answer(question) as Answers[Q['ask']];
  }

  /** Data that all processes have, or, with `replicas`, some of them for each key. Any process may read and change all of it. */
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
        `store "${name}" was opened with replicas: ${before}, not ${replicas}: say the same everywhere`,
      );
    const store = new Made(this.#host, name, others);
    this.#replicas.set(name, replicas);
    return store as unknown as StoreTypes<T>[K];
  }

  /** For calls of stores that are to see what those before them have written and read: a new one, or one that goes on from a `token`. */
  session(token?: string | null): Session {
    return new Session(token);
  }

  /** Like `store`, for a gateway that makes its own values. */
  cells(name: string, options: StoreOptions = {}): CellStore {
    return new CellStore(this.#host, name, options);
  }

  /** For who takes away what has expired, and asks every second: what has ended later than this, by the wall clock, may have got another end unheard. */
  heardUntilMs(): number {
    return this.#host.contact.heardUntilMs();
  }

  /** Who is in a room. */
  presence<T = Json>(room: string): Presence<T> {
    return new Presence(this.#presences, wellFormedKey(room, 'the name of a room'));
  }

  /** Messages to all processes that listen. */
  channel<T = Json>(name: string): Channel<T> {
    return new Channel(this.#publications, wellFormedKey(name, 'the name of a channel'));
  }

  /** Like `channel`, for a gateway. With `bytes`, here and in `listen`, names and messages are texts with a letter for each byte. */
  publish(channel: string, message: Json, spelling?: Spelling): void {
    this.#publications.publish(channel, message, spelling);
  }

  listen(channel: string, listener: (message: Json) => void, spelling?: Spelling): Disposable {
    return this.#publications.subscribe(channel, (message) => listener(message), spelling);
  }

  listenToAll(listener: (message: Json, channel: string) => void, spelling?: Spelling): Disposable {
    return this.#publications.subscribeToAll(listener, spelling);
  }

  /** Gives all that this process keeps of stores with `replicas` to others, which goes on under reads and writes. Resolves when it keeps nothing any more, the others have all of the other stores, and it can stop without a copy less. */
  async drain(): Promise<void> {
    await this.#host.drain();
  }

  /** Tells the others, and ends. Idempotent. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #stop(): Promise<void> {
    this.#gathering[Symbol.dispose]();
    await this.#presences.leaveAll();
    await this.#host.flush();
    this.#publications[Symbol.dispose]();
    this.#host.close();
    this.#members.close();
    await this.#transport.close();
    this.#filling[Symbol.dispose]();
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
