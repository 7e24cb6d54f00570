/** What servers of Socket.IO tell each other, over the channels that processes share. */
import { Adapter, type BroadcastOptions, type ClusterAdapterOptions, ClusterAdapterWithHeartbeat, type ClusterMessage, type ClusterResponse, MessageType } from 'socket.io-adapter'; // biome-ignore format: one import
import { AnswerOrder, type Counted } from './answer-order.ts';
import { fromText, toText } from './messages.ts';
import { RollCalls } from './roll-calls.ts';

/** A channel, as far as it is needed here. */
export interface Heard {
  publish(message: string): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterableIterator<string>;
}

/** A presence, as far as it is needed here. */
export interface Rooms {
  join(id: string): Promise<void>;
  leave(id: string): Promise<void>;
  [Symbol.asyncIterator](): AsyncIterableIterator<{
    readonly joined: readonly { readonly id: string }[];
    readonly left: readonly { readonly id: string }[];
  }>;
}

/** What `startNode({ core: false })` gives, as far as it is needed here. */
export interface SharedChannels {
  channel(name: string): Heard;
  presence(room: string): Rooms;
}

export interface SocketIoOptions extends ClusterAdapterOptions {
  /** Servers with the same key are one for their clients. Default `socket.io`. */
  readonly key?: string | undefined;
}

/** A namespace of Socket.IO: `/` unless the application has others. */
interface Namespace {
  readonly name: string;
}

/** So long a new server waits to hear which others there are. */
const MEETING_MS = 2000;
const MEETING_STEPS = 10;
/** What it says to itself meanwhile, and how often. */
const ECHO = '';
const ECHO_MS = 20;
const AGAIN_MS = 1000;
/** After which a server that has closed is surely gone from its room. */
const CLOSED_MS = 60_000;
/** The sender whom Socket.IO does not count among the servers that it waits for. Handlers of `disconnect` emit after theirs was closed. */
const NO_SERVER = 'emitter';
/** After a warning. */
const QUIET_MS = 60_000;
/** As often as the base class looks for servers that are silent, and just before it: so that timer is set first. */
const LOOK_MS = 1000;

const onlyHere = (options: BroadcastOptions): BroadcastOptions => ({
  ...options,
  flags: { ...options.flags, local: true },
});
const asSent = ({ rooms, except = new Set(), flags = {} }: BroadcastOptions) => ({
  rooms: [...rooms],
  except: [...except],
  flags,
});

/**
 * What concerns sockets is done here at once, and told to the others besides. The base class does it when it has been published: after whatever the application does next, and
 * not at all while a Redis is away.
 */
class SharedAdapter extends ClusterAdapterWithHeartbeat {
  readonly #shared: SharedChannels;
  readonly #name: string;
  readonly #all: Heard;
  readonly #present: Rooms;
  readonly #listening: Set<AsyncIterator<unknown>> = new Set();
  /** The servers that are present. */
  readonly #there: Set<string> = new Set();
  /** Those that have lately said that they close: a reading of the room may be older than that. */
  readonly #closed: Set<string> = new Set();
  readonly #looking: ReturnType<typeof setInterval>;
  readonly #fetching: Set<Promise<unknown>> = new Set();
  readonly #answering: Set<Promise<unknown>> = new Set();
  readonly #rollCalls: RollCalls = new RollCalls();
  /** To clients, until `serverCount` is asked for it. */
  #question: { readonly id: string; readonly timeoutMs: number } | undefined;
  readonly #options: SocketIoOptions;
  /** Asks in place of this one once that is closed, and is there for no longer. */
  #deputy: SharedAdapter | undefined;
  readonly #order: AnswerOrder = new AnswerOrder();
  #sent = 0;
  #isClosing = false;
  #isClosed = false;
  /** Socket.IO asks `serverCount` right after a question to clients, and waits for so many, also when only this one was asked. */
  #hasAskedHere = false;
  readonly #quietUntil: Map<string, number> = new Map();
  /** Until it is known which others there are: a question to all would get the answer of this server alone. */
  #meeting: Promise<void> | undefined;
  #met: () => void = () => {};
  /** Until this server hears: others who counted it would wait for its answers. */
  #deaf: Promise<void> | undefined;
  #hears: () => void = () => {};
  /** A question to clients has had to wait until answers are heard; nothing overtakes it. */
  #held: Promise<void> | undefined;
  /** The same of a question to servers. */
  #asked: Promise<void> | undefined;

  constructor(namespace: Namespace, shared: SharedChannels, { key = 'socket.io', ...options }: SocketIoOptions) {
    const looking = setInterval(() => this.#look(), LOOK_MS).unref();
    // It would put `undefined` in place of a default.
    super(namespace, Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)));
    // Missed messages are not sent again. With `connectionStateRecovery` this private method would give each event an offset that there is not.
    Object.assign(this, { addOffsetIfNecessary() {} });
    this.#shared = shared;
    this.#options = { key, ...options };
    this.#name = key + namespace.name;
    this.#all = shared.channel(this.#name);
    this.#present = shared.presence(this.#name);
    this.#looking = looking;
    this.#deaf = new Promise((resolve) => {
      this.#hears = () => {
        this.#deaf = undefined;
        resolve();
      };
    });
    this.#meeting = new Promise((resolve) => {
      // In steps: a process that stands still, as while it loads modules, hears nobody.
      let steps = MEETING_STEPS;
      const timer = setInterval(() => --steps === 0 && this.#met(), MEETING_MS / MEETING_STEPS);
      this.#met = () => {
        clearInterval(timer);
        this.#hears();
        this.#meeting = undefined;
        resolve();
        void this.#asked?.then(() => {
          this.#asked = undefined;
        });
      };
    });
    const messages = this.#follow(this.#all, (text) => {
      const message = fromText(text) as ClusterMessage;
      if (message.type === MessageType.ADAPTER_CLOSE && this.#awaitsAnswers) this.#order.gather();
      this.#order.message(message, () => this.#unlessTooDeep(() => this.#told(message)));
    });
    const answers = this.#follow(this.#answersTo(this.uid), (text) =>
      text === ECHO ? this.#hears() : this.#answered(fromText(text) as ClusterResponse),
    );
    void this.#untilAnswersAreHeard();
    const shown = this.#show();
    let isFirst = true;
    // Whoever is there counts from then on, not only once it has something to say; and nobody waits for one that has died.
    const servers = this.#follow(
      this.#present,
      ({ joined, left }) => {
        // A loop begins with all who are there.
        if (isFirst) this.#there.clear();
        isFirst = false;
        for (const { id } of joined) if (!this.#closed.has(id)) this.#meet(id);
        for (const { id } of left) this.#miss(id);
        void shown.then(() => this.#meeting && this.#met());
      },
      () => {
        isFirst = true;
      },
    );
    // With what is shared it ends too: its timers would keep a script that has no `io.close()` from ending.
    void Promise.all([messages, answers, servers]).then(() => this.close());
  }

  async doPublish(message: ClusterMessage): Promise<string> {
    if (message.type === MessageType.INITIAL_HEARTBEAT) await this.#deaf;
    const isLate = this.#isClosed && message.type !== MessageType.ADAPTER_CLOSE;
    const text = textOf({ ...message, ...(isLate && { uid: NO_SERVER }), sent: ++this.#sent });
    if (message.type === MessageType.BROADCAST && message.data.requestId !== undefined) {
      this.#held ??= this.#meeting;
      this.#question = { id: message.data.requestId, timeoutMs: message.data.opts.flags?.timeout ?? 0 };
    }
    if (this.#held !== undefined) await this.#held;
    await this.#all.publish(text).catch((error: unknown) => {
      this.#warn('other servers of Socket.IO have missed a message', error);
      throw error;
    });
    // Missed messages are not sent again.
    return '';
  }

  async doPublishResponse(to: string, response: ClusterResponse): Promise<void> {
    const answering = this.#answersTo(to).publish(textOf({ ...response, sent: this.#sent }));
    this.#answering.add(answering);
    await answering.finally(() => this.#answering.delete(answering));
  }

  // These four call the plain adapter: the cluster's methods are `async`, and nobody awaits them, so what they throw would end the process instead of reaching the caller.

  override broadcast(packet: unknown, options: BroadcastOptions): Promise<void> {
    Adapter.prototype.broadcast.call(this, packet, onlyHere(options));
    this.#tell(options, { type: MessageType.BROADCAST, data: { packet, opts: asSent(options) } });
    return Promise.resolve();
  }

  override addSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    this.#tell(options, { type: MessageType.SOCKETS_JOIN, data: { opts: asSent(options), rooms } });
    return Promise.resolve(Adapter.prototype.addSockets.call(this, onlyHere(options), rooms));
  }

  override delSockets(options: BroadcastOptions, rooms: string[]): Promise<void> {
    this.#tell(options, { type: MessageType.SOCKETS_LEAVE, data: { opts: asSent(options), rooms } });
    return Promise.resolve(Adapter.prototype.delSockets.call(this, onlyHere(options), rooms));
  }

  override disconnectSockets(options: BroadcastOptions, close: boolean): Promise<void> {
    this.#tell(options, { type: MessageType.DISCONNECT_SOCKETS, data: { opts: asSent(options), close } });
    return Promise.resolve(Adapter.prototype.disconnectSockets.call(this, onlyHere(options), close));
  }

  override broadcastWithAck(...question: Parameters<Adapter['broadcastWithAck']>): void {
    super.broadcastWithAck(...question);
    this.#hasAskedHere = question[1].flags?.local === true;
  }

  override fetchSockets(options: BroadcastOptions): ReturnType<Adapter['fetchSockets']> {
    if (this.#isClosing && options.flags?.local !== true) return this.#fetchByDeputy(options);
    const fetched = super.fetchSockets(options);
    this.#fetching.add(fetched);
    return fetched.finally(() => this.#fetching.delete(fetched));
  }

  override async serverCount(): Promise<number> {
    const [isHere, question] = [this.#hasAskedHere, this.#question];
    this.#question = undefined;
    this.#hasAskedHere = false;
    if (isHere) return 1;
    await this.#meeting;
    // Private in the base class, which counts these.
    const others = Reflect.get(this, 'nodesMap') as ReadonlyMap<string, number> | undefined;
    if (question && others) this.#rollCalls.begin(question.id, others.keys(), question.timeoutMs);
    return super.serverCount();
  }

  override async serverSideEmit(packet: unknown[]): Promise<unknown> {
    if (typeof packet.at(-1) === 'function') this.#asked ??= this.#meeting;
    if (this.#asked !== undefined) await this.#asked;
    return super.serverSideEmit(packet);
  }

  override async close(): Promise<void> {
    this.#isClosing = true;
    // Handlers of `disconnect` have just asked.
    if (this.#fetching.size > 0) await Promise.allSettled(this.#fetching);
    // Over several connections its goodbye would overtake them.
    if (this.#answering.size > 0) await Promise.race([Promise.allSettled(this.#answering), aWhile()]);
    if (this.#isClosed) return;
    super.close();
    clearInterval(this.#looking);
    this.#met();
    this.#isClosed = true;
    this.#present.leave(this.uid).catch(unlessItEnds);
    for (const each of this.#listening) void each.return?.();
  }

  /** A namespace may be closed before the handlers of `disconnect` run, which ask who is still there. */
  async #fetchByDeputy(options: BroadcastOptions): ReturnType<Adapter['fetchSockets']> {
    const deaf = { _onServerSideEmit: { value() {} } };
    this.#deputy ??= new SharedAdapter(Object.create(this.nsp, deaf) as Namespace, this.#shared, this.#options);
    const deputy = this.#deputy;
    try {
      // That rejects when nothing is shared any more, where the answer would be that nobody is there.
      const [sockets] = await Promise.all([deputy.fetchSockets(options), this.#present.join(deputy.uid)]);
      return sockets;
    } catch (error) {
      const wasAlone = (await super.serverCount()) === 1;
      if (wasAlone) return [];
      throw error;
    } finally {
      if (this.#deputy === deputy) this.#deputy = undefined;
      void deputy.close();
    }
  }

  #told(message: ClusterMessage): void {
    if (message.type === MessageType.ADAPTER_CLOSE) this.#hasLeft(message.uid);
    this.onMessage(message);
    if (message.type === MessageType.BROADCAST && message.data.requestId !== undefined && message.uid !== this.uid)
      this.#forgetLater(Object(message.data.packet).id, message.data.opts.flags?.timeout);
  }

  #answered(response: ClusterResponse): void {
    this.#order.answer(response, () => {
      if (this.#rollCalls.hear(response.data.requestId, response.uid))
        this.#unlessTooDeep(() => this.onResponse(response));
    });
  }

  /** Private in the base class. */
  get #awaitsAnswers(): boolean {
    return ['customRequests', 'ackRequests'].some((name) => Object(Reflect.get(this, name)).size > 0);
  }

  /** Its last answers count. */
  #miss(uid: string): void {
    this.#there.delete(uid);
    this.#order.message({ uid }, () => {
      if (!this.#there.has(uid)) this.onMessage({ uid, type: MessageType.ADAPTER_CLOSE, nsp: this.nsp.name });
    });
  }

  #hasLeft(uid: string): void {
    this.#there.delete(uid);
    this.#closed.add(uid);
    setTimeout(() => this.#closed.delete(uid), CLOSED_MS).unref();
    const answer = { uid, nsp: this.nsp.name, type: MessageType.BROADCAST_CLIENT_COUNT } as const;
    for (const requestId of this.#rollCalls.excuse(uid))
      this.onResponse({ ...answer, data: { requestId, clientCount: 0 } });
  }

  #tell({ flags }: BroadcastOptions, message: Parameters<SharedAdapter['publish']>[0]): void {
    if (flags?.local !== true) this.publish(message);
  }

  /** Socket.IO does so only at the server that asks: here sockets would keep each question that they do not answer. */
  #forgetLater(question: number, afterMs: number | undefined): void {
    const forget = (): void => {
      for (const socket of this.nsp.sockets.values()) socket.acks.delete(question);
    };
    if (afterMs !== undefined) setTimeout(forget, afterMs).unref();
  }

  async #show(): Promise<void> {
    await this.#deaf;
    while (!this.#isClosed) {
      try {
        return await this.#present.join(this.uid);
      } catch (error) {
        if (hasEnded(error)) return;
        this.#warn('this server of Socket.IO cannot show itself to the others, and goes on trying', error);
      }
      await aWhile();
    }
  }

  /** On Redis, listening begins a moment after the loop does: the answers to a first question would be lost. */
  async #untilAnswersAreHeard(): Promise<void> {
    while (this.#deaf !== undefined) {
      await this.#answersTo(this.uid).publish(ECHO).catch(unlessItEnds);
      await new Promise((resolve) => setTimeout(resolve, ECHO_MS));
    }
  }

  #answersTo(uid: string): Heard {
    return this.#shared.channel(`${this.#name}#${uid}`);
  }

  #meet(uid: string): void {
    this.#there.add(uid);
    this.onMessage({ uid, type: MessageType.HEARTBEAT, nsp: this.nsp.name });
  }

  /** Who is present counts. After this process has stood still, or while it does not hear its Redis, the base class would give up all for their silence, and answer questions alone. */
  #look(): void {
    for (const uid of this.#there) this.#meet(uid);
  }

  /** Who was too slow, or could not begin to listen, has missed something, and goes on with what comes then. `begin`: before each attempt. */
  async #follow<T>(
    source: { [Symbol.asyncIterator](): AsyncIterableIterator<T> },
    hear: (item: T) => void,
    begin?: () => void,
  ): Promise<void> {
    while (!this.#isClosed) {
      let hasHeard = false;
      let items: AsyncIterableIterator<T> | undefined;
      try {
        items = source[Symbol.asyncIterator]();
        this.#listening.add(items);
        begin?.();
        for await (const item of items) {
          hasHeard = true;
          // What a listener of the application throws ends no other's message.
          queueMicrotask(() => this.#unlessTooDeep(() => hear(item)));
        }
        return;
      } catch (error) {
        if (hasEnded(error)) return;
        if (items === undefined) throw error;
        this.#warn('this server of Socket.IO does not hear the others, and goes on trying', error);
      } finally {
        this.#listening.delete(items!);
        void items?.return?.();
      }
      if (!hasHeard) await aWhile();
    }
  }

  /** What a client has sent may just have fitted the stack of its own server. */
  #unlessTooDeep(hear: () => void): void {
    try {
      hear();
    } catch (error) {
      if (!(error instanceof RangeError && error.message.includes('call stack'))) throw error;
      this.#warn('a message of another server of Socket.IO is nested too deeply, and is dropped', error);
    }
  }

  /** Socket.IO passes over what fails in silence. */
  #warn(what: string, error: unknown): void {
    if (this.#isClosed || hasEnded(error) || performance.now() < (this.#quietUntil.get(what) ?? 0)) return;
    this.#quietUntil.set(what, performance.now() + QUIET_MS);
    process.emitWarning(`${what}: ${String(error)}`, { code: 'QUORATE_SOCKET_IO' });
  }
}

const aWhile = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, AGAIN_MS).unref());

/** The node was stopped, or what is shared was closed. */
const hasEnded = (error: unknown): boolean => ['stopped', 'closed'].includes(Object(error).code);

/** Socket.IO passes over what cannot be sent in silence. */
function textOf(message: (ClusterMessage | ClusterResponse) & Counted): string {
  try {
    const isOfClients = message.type === MessageType.BROADCAST || message.type === MessageType.BROADCAST_ACK;
    return toText(message, isOfClients ? 'for-clients' : 'for-servers');
  } catch (error) {
    process.emitWarning(`other servers of Socket.IO cannot be given this, or a socket's data: ${String(error)}`, {
      code: 'QUORATE_SOCKET_IO',
    });
    throw error;
  }
}

/** A process that ends is missed by the others all the same. */
function unlessItEnds(): void {}

/** For `new Server({ adapter: socketIoAdapter(node) })`: rooms, broadcasts and answers go across all processes. */
export function socketIoAdapter(
  shared: SharedChannels,
  options: SocketIoOptions = {},
): (namespace: Namespace) => Adapter {
  // Socket.IO calls it with `new`, which an arrow function refuses.
  return function adapterOf(namespace) {
    // Socket.IO leaves one that it replaces listening.
    const { adapter: replaced } = namespace as { adapter?: unknown };
    if (replaced instanceof SharedAdapter) void replaced.close();
    return new SharedAdapter(namespace, shared, options);
  };
}
