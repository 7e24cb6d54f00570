/** A Socket.IO adapter that connects servers through shared pub/sub channels. */
import {
  Adapter,
  type BroadcastOptions,
  type ClusterAdapterOptions,
  ClusterAdapterWithHeartbeat,
  type ClusterMessage,
  type ClusterResponse,
  MessageType,
} from 'socket.io-adapter';
import { checkOptions } from '../options.ts';
import { AckTracker } from './ack-tracker.ts';
import { fromText, textOf } from './messages.ts';
import { ResponseOrder, type Sequenced } from './response-order.ts';
import { hasEnded, type PresenceRoom, type PubSubChannel, type SharedChannels } from './shared-channels.ts';
import { retryDelay, Subscriptions } from './subscriptions.ts';
import { Warnings } from './warnings.ts';

export interface SocketIoOptions extends ClusterAdapterOptions {
  /** Servers with the same key form one Socket.IO cluster. Default `socket.io`. */
  readonly key?: string | undefined;
}

/** A Socket.IO namespace. The default namespace is `/`. */
interface Namespace {
  readonly name: string;
}

/** How long a new server waits to discover the other servers. */
const DISCOVERY_MS = 2000;
const DISCOVERY_STEPS = 10;
/** The probe that a new server sends to itself, every `ECHO_MS`, until its subscription is active. */
const ECHO = '';
const ECHO_MS = 20;
/** Time after which a closed server has certainly disappeared from the presence room. */
const CLOSED_MS = 60_000;
/**
 * A sender id that Socket.IO does not count as a server. Used for messages that `disconnect` handlers emit after their
 * server has closed.
 */
const NO_SERVER = 'emitter';
/** The interval at which the base class checks for silent servers. Our timer is set first, so it runs just before. */
const REFRESH_MS = 1000;

const localOnly = (options: BroadcastOptions): BroadcastOptions => ({
  ...options,
  flags: { ...options.flags, local: true },
});
const asSent = ({ rooms, except = new Set(), flags = {} }: BroadcastOptions) => ({
  rooms: [...rooms],
  except: [...except],
  flags,
});

/**
 * Applies socket operations locally and synchronously, and also publishes them to the other servers. The base class
 * applies them only after publishing, which is later than the application's next statement, and never while Redis is
 * unreachable.
 */
class SharedAdapter extends ClusterAdapterWithHeartbeat {
  readonly #shared: SharedChannels;
  readonly #name: string;
  readonly #all: PubSubChannel;
  readonly #present: PresenceRoom;
  readonly #warnings: Warnings = new Warnings();
  readonly #subscriptions: Subscriptions = new Subscriptions(this.#warnings);
  /** Ids of the servers in the presence room. */
  readonly #presentServers: Set<string> = new Set();
  /** Servers that were counted at the last refresh although they were not in the presence room. */
  #unannounced: ReadonlySet<string> = new Set();
  /** Servers that recently announced their shutdown. A stale presence update must not add them back. */
  readonly #closed: Set<string> = new Set();
  readonly #refreshTimer: ReturnType<typeof setInterval>;
  readonly #fetching: Set<Promise<unknown>> = new Set();
  readonly #answering: Set<Promise<unknown>> = new Set();
  readonly #ackTracker: AckTracker = new AckTracker();
  /** The latest broadcast that expects acknowledgements, kept until Socket.IO calls `serverCount` for it. */
  #request: { readonly id: string; readonly timeoutMs: number } | undefined;
  readonly #options: SocketIoOptions;
  /** A temporary adapter that sends requests after this one has closed. It lives only for the request. */
  #delegate: SharedAdapter | undefined;
  readonly #order: ResponseOrder = new ResponseOrder();
  #sent = 0;
  #isClosing = false;
  #isClosed = false;
  /**
   * True after a local-only broadcast with acknowledgements. Socket.IO calls `serverCount` next and would otherwise
   * wait for all servers.
   */
  #wasLocalRequest = false;
  /** Pending until the other servers are known. Before that, only this server would respond to a request. */
  #discovering: Promise<void> | undefined;
  #finishDiscovery: () => void = () => {};
  /**
   * Pending until this server's subscription is active. Announcing it earlier would make others wait for it in vain.
   */
  #subscribing: Promise<void> | undefined;
  #markSubscribed: () => void = () => {};
  /** Set if a broadcast with acknowledgements had to wait for discovery. Later messages wait too, to keep the order. */
  #held: Promise<void> | undefined;
  /** Like `#held`, for `serverSideEmit` with an acknowledgement. */
  #asked: Promise<void> | undefined;

  constructor(namespace: Namespace, shared: SharedChannels, { key = 'socket.io', ...options }: SocketIoOptions) {
    const refreshTimer = setInterval(() => this.#refreshServers(), REFRESH_MS).unref();
    // Drop undefined options, which would override the defaults of the base class.
    super(namespace, Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)));
    // Missed messages are not replayed. With `connectionStateRecovery`, this private method would add a meaningless
    // offset to every event.
    Object.assign(this, { addOffsetIfNecessary() {} });
    this.#shared = shared;
    this.#options = { key, ...options };
    this.#name = key + namespace.name;
    this.#all = shared.channel(this.#name);
    this.#present = shared.presence(this.#name);
    this.#refreshTimer = refreshTimer;
    this.#subscribing = new Promise((resolve) => {
      this.#markSubscribed = () => {
        this.#subscribing = undefined;
        resolve();
      };
    });
    this.#discovering = new Promise((resolve) => {
      // Count timer ticks instead of elapsed time: a blocked process (loading modules, say) receives nothing.
      let steps = DISCOVERY_STEPS;
      const timer = setInterval(() => --steps === 0 && this.#finishDiscovery(), DISCOVERY_MS / DISCOVERY_STEPS);
      this.#finishDiscovery = () => {
        clearInterval(timer);
        this.#markSubscribed();
        this.#discovering = undefined;
        resolve();
        void this.#asked?.then(() => {
          this.#asked = undefined;
        });
      };
    });
    const messages = this.#subscriptions.follow(this.#all, (text) => {
      const message = fromText(text) as ClusterMessage & Sequenced;
      if (message.type === MessageType.ADAPTER_CLOSE && this.#awaitsAnswers) this.#order.gather();
      this.#order.message(message, () => this.#subscriptions.unlessTooDeep(() => this.#handleMessage(message)));
    });
    const answers = this.#subscriptions.follow(this.#responseChannel(this.uid), (text) =>
      text === ECHO ? this.#markSubscribed() : this.#handleResponse(fromText(text) as ClusterResponse & Sequenced),
    );
    void this.#probeSubscription();
    const shown = this.#announce();
    let isFirst = true;
    // Use presence so that a server counts before it sends its first message, and stops counting when it dies.
    const servers = this.#subscriptions.follow(
      this.#present,
      ({ joined, left }) => {
        // The first update of each subscription lists all current members.
        if (isFirst) this.#presentServers.clear();
        isFirst = false;
        for (const { id } of joined) if (!this.#closed.has(id)) this.#addServer(id);
        for (const { id } of left) this.#removeServer(id);
        void shown.then(() => this.#discovering && this.#finishDiscovery());
      },
      () => {
        isFirst = true;
      },
    );
    // Close when the shared channels close. Otherwise our timers would keep a script without `io.close()` alive.
    void Promise.all([messages, answers, servers]).then(() => this.close());
  }

  async doPublish(message: ClusterMessage): Promise<string> {
    if (message.type === MessageType.INITIAL_HEARTBEAT) await this.#subscribing;
    const isLate = this.#isClosed && message.type !== MessageType.ADAPTER_CLOSE;
    const text = textOf({ ...message, ...(isLate && { uid: NO_SERVER }), sent: ++this.#sent });
    if (message.type === MessageType.BROADCAST && message.data.requestId !== undefined) {
      this.#held ??= this.#discovering;
      this.#request = { id: message.data.requestId, timeoutMs: message.data.opts.flags?.timeout ?? 0 };
    }
    if (this.#held !== undefined) await this.#held;
    await this.#all.publish(text).catch((error: unknown) => {
      this.#warnings.warn('Cannot publish a Socket.IO message, so the other servers have missed it', error);
      throw error;
    });
    // No offset, because missed messages are not replayed.
    return '';
  }

  async doPublishResponse(to: string, response: ClusterResponse): Promise<void> {
    const answering = this.#responseChannel(to).publish(textOf({ ...response, sent: this.#sent }));
    this.#answering.add(answering);
    await answering.finally(() => this.#answering.delete(answering));
  }

  // These four methods call the plain `Adapter`. The cluster adapter's versions are `async` and are never awaited, so
  // an exception would crash the process instead of reaching the caller.

  override broadcast(packet: unknown, options: BroadcastOptions): Promise<void> {
    Adapter.prototype.broadcast.call(this, packet, localOnly(options));
    this.#publishUnlessLocal(options, { type: MessageType.BROADCAST, data: { packet, opts: asSent(options) } });
    return Promise.resolve();
  }

  override addSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    this.#publishUnlessLocal(options, { type: MessageType.SOCKETS_JOIN, data: { opts: asSent(options), rooms } });
    return Promise.resolve(Adapter.prototype.addSockets.call(this, localOnly(options), rooms));
  }

  override delSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    this.#publishUnlessLocal(options, { type: MessageType.SOCKETS_LEAVE, data: { opts: asSent(options), rooms } });
    return Promise.resolve(Adapter.prototype.delSockets.call(this, localOnly(options), rooms));
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): Promise<void> {
    this.#publishUnlessLocal(options, { type: MessageType.DISCONNECT_SOCKETS, data: { opts: asSent(options), close } });
    return Promise.resolve(Adapter.prototype.disconnectSockets.call(this, localOnly(options), close));
  }

  override broadcastWithAck(...request: Parameters<Adapter['broadcastWithAck']>): void {
    super.broadcastWithAck(...request);
    this.#wasLocalRequest = request[1].flags?.local === true;
  }

  override fetchSockets(options: BroadcastOptions): ReturnType<Adapter['fetchSockets']> {
    if (this.#isClosing && options.flags?.local !== true) return this.#fetchByDelegate(options);
    const fetched = super.fetchSockets(options);
    this.#fetching.add(fetched);
    return fetched.finally(() => this.#fetching.delete(fetched));
  }

  override async serverCount(): Promise<number> {
    const [isHere, request] = [this.#wasLocalRequest, this.#request];
    this.#request = undefined;
    this.#wasLocalRequest = false;
    if (isHere) return 1;
    await this.#discovering;
    if (request) this.#ackTracker.begin(request.id, this.#countedServers, request.timeoutMs);
    return super.serverCount();
  }

  override async serverSideEmit(packet: unknown[]): Promise<unknown> {
    if (typeof packet.at(-1) === 'function') this.#asked ??= this.#discovering;
    if (this.#asked !== undefined) await this.#asked;
    return super.serverSideEmit(packet);
  }

  override async close(): Promise<void> {
    this.#isClosing = true;
    // Let `fetchSockets` calls from `disconnect` handlers finish.
    if (this.#fetching.size > 0) await Promise.allSettled(this.#fetching);
    // Wait for pending responses. With several connections, the close message could overtake them.
    if (this.#answering.size > 0) await Promise.race([Promise.allSettled(this.#answering), retryDelay()]);
    if (this.#isClosed) return;
    super.close();
    clearInterval(this.#refreshTimer);
    this.#finishDiscovery();
    this.#isClosed = true;
    this.#warnings.close();
    this.#present.leave(this.uid).catch(ignoreError);
    this.#subscriptions.close();
  }

  /** Fetches sockets after closing. A namespace can close before the `disconnect` handlers that call this have run. */
  async #fetchByDelegate(options: BroadcastOptions): ReturnType<Adapter['fetchSockets']> {
    const subscribing = { _onServerSideEmit: { value() {} } };
    this.#delegate ??= new SharedAdapter(
      Object.create(this.nsp, subscribing) as Namespace,
      this.#shared,
      this.#options,
    );
    const delegate = this.#delegate;
    try {
      // `join` rejects if the shared channels are closed. `fetchSockets` alone would wrongly return no sockets.
      const [sockets] = await Promise.all([delegate.fetchSockets(options), this.#present.join(delegate.uid)]);
      return sockets;
    } catch (error) {
      const wasAlone = (await super.serverCount()) === 1;
      if (wasAlone) return [];
      throw error;
    } finally {
      if (this.#delegate === delegate) this.#delegate = undefined;
      void delegate.close();
    }
  }

  #handleMessage(message: ClusterMessage): void {
    if (message.type === MessageType.ADAPTER_CLOSE) this.#hasLeft(message.uid);
    this.onMessage(message);
    if (message.type === MessageType.BROADCAST && message.data.requestId !== undefined && message.uid !== this.uid)
      this.#dropAckLater(Object(message.data.packet).id, message.data.opts.flags?.timeout);
  }

  #handleResponse(response: ClusterResponse & Sequenced): void {
    this.#order.answer(response, () => {
      if (this.#ackTracker.record(response.data.requestId, response.uid))
        this.#subscriptions.unlessTooDeep(() => this.onResponse(response));
    });
  }

  /** The servers that requests wait for. Reads a private field of the base class. */
  get #countedServers(): string[] {
    return [...((Reflect.get(this, 'nodesMap') as ReadonlyMap<string, number> | undefined)?.keys() ?? [])];
  }

  /** True while requests are waiting for responses. Reads private fields of the base class. */
  get #awaitsAnswers(): boolean {
    return ['customRequests', 'ackRequests'].some((name) => Object(Reflect.get(this, name)).size > 0);
  }

  /** Removes a server that has left the presence room, after delivering its last responses. */
  #removeServer(uid: string): void {
    this.#presentServers.delete(uid);
    this.#order.message({ uid, sent: Number.POSITIVE_INFINITY }, () => {
      if (!this.#presentServers.has(uid)) this.onMessage({ uid, type: MessageType.ADAPTER_CLOSE, nsp: this.nsp.name });
    });
  }

  #hasLeft(uid: string): void {
    this.#presentServers.delete(uid);
    this.#closed.add(uid);
    setTimeout(() => this.#closed.delete(uid), CLOSED_MS).unref();
    const answer = { uid, nsp: this.nsp.name, type: MessageType.BROADCAST_CLIENT_COUNT } as const;
    for (const requestId of this.#ackTracker.removeServer(uid))
      this.onResponse({ ...answer, data: { requestId, clientCount: 0 } });
  }

  #publishUnlessLocal({ flags }: BroadcastOptions, message: Parameters<SharedAdapter['publish']>[0]): void {
    if (flags?.local !== true) this.publish(message);
  }

  /**
   * Drops unanswered acknowledgement callbacks after the timeout. Socket.IO does this only on the requesting server, so
   * they would leak on the others.
   */
  #dropAckLater(request: number, afterMs: number | undefined): void {
    const forget = (): void => {
      for (const socket of this.nsp.sockets.values()) socket.acks.delete(request);
    };
    if (afterMs !== undefined) setTimeout(forget, afterMs).unref();
  }

  async #announce(): Promise<void> {
    await this.#subscribing;
    while (!this.#isClosed) {
      try {
        return await this.#present.join(this.uid);
      } catch (error) {
        if (hasEnded(error)) return;
        this.#warnings.warn('This Socket.IO server cannot announce itself to the other servers and will retry', error);
      }
      await retryDelay();
    }
  }

  /**
   * Sends probes to this server until one arrives. On Redis a subscription becomes active asynchronously, so the
   * responses to the first request could otherwise be lost.
   */
  async #probeSubscription(): Promise<void> {
    while (this.#subscribing !== undefined) {
      await this.#responseChannel(this.uid).publish(ECHO).catch(ignoreError);
      await new Promise((resolve) => setTimeout(resolve, ECHO_MS));
    }
  }

  #responseChannel(uid: string): PubSubChannel {
    return this.#shared.channel(`${this.#name}#${uid}`);
  }

  #addServer(uid: string): void {
    this.#presentServers.add(uid);
    this.onMessage({ uid, type: MessageType.HEARTBEAT, nsp: this.nsp.name });
  }

  /**
   * Refreshes the heartbeat of every server in the presence room. After a process pause or a Redis outage, the base
   * class would otherwise time out all other servers and answer requests alone.
   *
   * Also removes servers that have been missing from the room for two refreshes. The base class counts the sender of
   * any message, including a script that stopped before it joined the room and so never leaves it.
   */
  #refreshServers(): void {
    for (const uid of this.#presentServers) this.#addServer(uid);
    const unannounced = this.#countedServers.filter((uid) => !this.#presentServers.has(uid));
    for (const uid of unannounced) if (this.#unannounced.has(uid)) this.#removeServer(uid);
    this.#unannounced = new Set(unannounced);
  }
}

/** Ignores a failure during startup or shutdown. The other servers notice a departed process anyway. */
function ignoreError(): void {}

/**
 * Creates a Socket.IO adapter that extends rooms, broadcasts and acknowledgements to all processes.
 *
 * @example
 * const io = new Server({ adapter: socketIoAdapter(node) });
 */
export function socketIoAdapter(
  shared: SharedChannels,
  options: SocketIoOptions = {},
): (namespace: Namespace) => Adapter {
  checkOptions('socketIoAdapter', options, { key: true, heartbeatInterval: true, heartbeatTimeout: true });
  // Socket.IO calls this with `new`, so it cannot be an arrow function.
  return function adapterOf(namespace) {
    // Socket.IO does not close an adapter that it replaces.
    const { adapter: replaced } = namespace as { adapter?: unknown };
    if (replaced instanceof SharedAdapter) void replaced.close();
    return new SharedAdapter(namespace, shared, options);
  };
}
