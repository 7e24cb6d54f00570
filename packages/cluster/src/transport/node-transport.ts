import { type Address, ConnectionLimiter, FIRST_CLIENTS, type Listener } from '@quorate/env';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import {
  encodeWelcome,
  FrameKind,
  type FrameMemory,
  type Hello,
  NO_HISTORY,
  PROTOCOL_VERSION,
  RecyclingMemory,
  type Refusal,
} from '../wire/index.ts';
import { ClientLink } from './client-link.ts';
import { TransportError, type TransportErrorCode } from './errors.ts';
import type { FramedConnection } from './framed-connection.ts';
import { IncomingHandshake, type IncomingHandshakeOwner, refuse } from './incoming-handshake.ts';
import { type ResolvedTransportOptions, resolveTransportOptions, type TransportOptions } from './options.ts';
import type { PeerLink } from './peer-link.ts';
import { PEERS_MAX, Peers, type PeerTraffic, tooOld } from './peers.ts';
import { PendingRequests, REQUESTS_MAX, type RequestDone } from './pending-requests.ts';
import { RateLimitedLog } from './rate-limited-log.ts';
import type { Channel, Lane, PeerTransport } from './types.ts';

export type MessageHandler = (from: NodeId, payload: Uint8Array) => void;
export type RequestHandler = (from: NodeId, payload: Uint8Array, reply: (payload: Uint8Array) => void) => void;

export interface PeerStatus {
  readonly id: NodeId;
  /** Whether this side opened the connection. */
  readonly dialled: boolean;
  readonly address: Address;
  readonly queuedBytes: number;
  readonly receivedBytes: number;
  readonly receivedFrames: number;
  /** The number of frames dropped because too much was queued. */
  readonly droppedFrames: number;
}

/** A node's connections to its peers and from its native clients, on one port. */
export class NodeTransport implements PeerTransport {
  readonly self: NodeId;
  readonly #options: ResolvedTransportOptions;
  /** A random number that distinguishes this process from earlier ones with the same node id. */
  readonly #incarnation: number;
  readonly #log: RateLimitedLog;
  readonly #peers: Peers;
  readonly #greetings: Set<IncomingHandshake> = new Set();
  readonly #clients: Set<ClientLink> = new Set();
  readonly #places: ConnectionLimiter;
  readonly #clientMemory: FrameMemory = new RecyclingMemory();
  readonly #handlers: Map<Channel, MessageHandler> = new Map();
  readonly #answerers: Map<Channel, RequestHandler> = new Map();
  readonly #requests: PendingRequests;
  readonly #listeners: Set<(peer: NodeId, reachable: boolean) => void> = new Set();
  #listener: Listener | undefined;
  #closed = false;

  private constructor(options: TransportOptions) {
    this.#options = resolveTransportOptions(options);
    this.#places = new ConnectionLimiter(this.#options.clientsMax);
    this.self = options.self;
    this.#incarnation = options.env.random.stream('transport/incarnation').uint32();
    this.#log = new RateLimitedLog(options.env);
    this.#requests = new PendingRequests(options.env);
    this.#peers = new Peers(this.#options, this.#incarnation, {
      traffic: {
        message: (from, channel, payload) => {
          if (this.#isOpenTo(from, channel)) this.#handlers.get(channel)?.(from, payload);
        },
        request: (link, channel, id, payload) => this.#answer(link, channel, id, payload),
        reply: (from, id, payload) => this.#requests.answer(from, id, payload),
        refused: (from, id, code, message) => this.#requests.refuse(from, id, code, message),
      },
      reachable: (peer, reachable) => this.#reachable(peer, reachable),
    });
  }

  /** Binds the port. Rejects with `NetError`. Register the channel handlers in the same turn in which this resolves. */
  static async listen(options: TransportOptions): Promise<NodeTransport> {
    const transport = new NodeTransport(options);
    const { env, handshakesMax, handshakeTimeoutMs } = transport.#options;
    const owner = transport.#greetingOwner();
    transport.#listener = await env.net.listen(options.listen, (connection) => {
      if (transport.#greetings.size >= handshakesMax) {
        // Drop the oldest handshake. Real callers finish quickly, so idle connections cannot lock them out.
        const [oldest] = transport.#greetings;
        transport.#log.warn('connection closed: too many handshakes are in progress', {
          remote: text(oldest!.framed.connection.remote),
        });
        oldest!.framed.destroy(undefined);
      }
      const greeting = new IncomingHandshake(env, connection, handshakeTimeoutMs, owner);
      transport.#greetings.add(greeting);
      return greeting.framed;
    });
    return transport;
  }

  /** The listening address, with the actual port if 0 was configured. */
  get address(): Address {
    return this.#listener!.address;
  }

  get clientCount(): number {
    return this.#clients.size;
  }

  setPeers(peers: ReadonlyMap<NodeId, Address>): void {
    if (!this.#closed) this.#peers.setPeers(peers);
  }

  /** The peer connections, for diagnostics. */
  get peers(): readonly PeerStatus[] {
    return this.#peers.links.map((link) => ({
      id: link.peer,
      dialled: link.dialled,
      address: link.framed.connection.remote,
      queuedBytes: link.queuedBytes,
      receivedBytes: link.framed.bytesIn,
      receivedFrames: link.framed.framesIn,
      droppedFrames: link.dropped,
    }));
  }

  /** Round-trip times and unsent messages for each peer. */
  get traffic(): readonly PeerTraffic[] {
    return this.#peers.traffic;
  }

  isReachable(peer: NodeId): boolean {
    return this.#peers.link(peer) !== undefined;
  }

  /** The protocol version negotiated with a peer, or `undefined` while it is not connected. */
  versionOf(peer: NodeId): number | undefined {
    return this.#peers.link(peer)?.version;
  }

  /** Names the history of this node's core, once it has settled. Peers with another one are refused from then on. */
  setHistory(history: number): void {
    if (!this.#closed) this.#peers.setHistory(history);
  }

  /** Whether a peer is connected, and has settled on this node's history. */
  sharesHistory(peer: NodeId): boolean {
    return this.#peers.sharesHistory(peer);
  }

  /** Whether a node may answer in this one's place: it has this one's history, or this one has none yet. */
  speaksFor(node: NodeId): boolean {
    return node === this.self || !this.#peers.hasHistory || this.#peers.sharesHistory(node);
  }

  /** The nodes in the peer list that refuse this one, because they have another history. */
  get rivals(): readonly NodeId[] {
    return this.#peers.rivals;
  }

  send(to: NodeId, channel: Channel, lane: Lane, payload: Uint8Array): void {
    this.sendParts(to, channel, lane, [payload]);
  }

  sendParts(to: NodeId, channel: Channel, lane: Lane, parts: readonly Uint8Array[]): void {
    const link = this.#peers.link(to);
    if (link === undefined) this.#peers.missed(to);
    else link.message(channel, lane, parts);
  }

  queuedBytes(to: NodeId): number {
    return this.#peers.link(to)?.queuedBytes ?? 0;
  }

  receive(channel: Channel, handler: MessageHandler): void {
    this.#handlers.set(channel, handler);
  }

  answer(channel: Channel, handler: RequestHandler): void {
    this.#answerers.set(channel, handler);
  }

  request(
    to: NodeId,
    channel: Channel,
    payload: Uint8Array,
    timeoutMs: number,
    done: RequestDone,
    isPatient: boolean = false,
  ): void {
    const link = this.#peers.link(to);
    if (this.#closed) return this.#fail(done, 'stopped', 'this node is stopping');
    if (link === undefined) return this.#fail(done, 'unreachable', `node ${to} cannot be reached at present`);
    if (this.#requests.isFull) return this.#fail(done, 'overloaded', `${REQUESTS_MAX} requests are already pending`);
    const later = isPatient ? () => Instant.add(link.withinFrameAt, timeoutMs) : undefined;
    const id = this.#requests.add(to, timeoutMs, done, later);
    if (link.request(channel, id, payload)) return;
    this.#options.env.tasks.defer(() => this.#requests.refuse(to, id, 'overloaded', `node ${to} is not keeping up`));
  }

  onReachable(listener: (peer: NodeId, reachable: boolean) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Sends goodbye to all peers and clients, and closes the port. Idempotent. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    for (const greeting of [...this.#greetings]) greeting.framed.destroy(undefined);
    for (const client of [...this.#clients]) client.close('this node is stopping');
    this.#peers.close();
    this.#requests.stop();
    await this.#listener?.close();
  }

  // --- Handshakes

  #greetingOwner(): IncomingHandshakeOwner {
    return {
      judge: (hello, framed) => this.#judge(hello, framed),
      greeted: (hello, framed) => {
        if (hello.role === 'peer') this.#peerCalls(hello, framed);
        else this.#clientCalls(hello, framed);
      },
      over: (greeting, complaint) => {
        this.#greetings.delete(greeting);
        if (complaint === undefined) return;
        this.#log.warn('connection refused', { remote: text(greeting.framed.connection.remote), reason: complaint });
      },
    };
  }

  #judge(hello: Hello, framed: FramedConnection): Refusal | undefined {
    const { clusterId, admit, onClient } = this.#options;
    const anyCluster = hello.role === 'client' && hello.clusterId === 0;
    if (this.#closed) return { code: 'stopping', message: 'this node is stopping' };
    const { caller } = framed.connection;
    const distrust = hello.role === 'client' ? caller?.objection : caller?.nodeObjection;
    if (distrust !== undefined) return { code: 'not-trusted', message: distrust };
    if (hello.clusterId !== clusterId && !anyCluster) {
      const advice =
        hello.role === 'client'
          ? 'check the address and the data directory'
          : "check the address, and that cluster (for processes without a core) or initialCluster and clusterToken match this cluster's; a member that has lost its data must use --join";
      const message = `the node belongs to cluster ${clusterId}, but the caller belongs to cluster ${hello.clusterId}: ${advice}`;
      return { code: 'wrong-cluster', message };
    }
    if (hello.role === 'client') {
      if (onClient === undefined) return { code: 'stopping', message: 'this node does not serve clients' };
      const { shortage } = framed.connection;
      if (shortage === 'most' || (shortage === 'some' && this.#clients.size >= FIRST_CLIENTS)) {
        const message = `${this.#clients.size} clients are connected, and the last file descriptors are kept for the log and other nodes: raise the limit (ulimit -n)`;
        return { code: 'overloaded', message };
      }
      const full = this.#places.objectionTo(framed.connection.remote.host);
      return full === undefined ? undefined : { code: 'overloaded', message: full };
    }
    if (hello.to !== this.self || hello.from === this.self) {
      return {
        code: 'wrong-node',
        message: `node ${hello.from} tried to connect to node ${hello.to}, but reached node ${this.self}`,
      };
    }
    if (this.#peers.isTooOld(hello.versionMax)) {
      return { code: 'wrong-version', message: tooOld(hello.from, hello.versionMax) };
    }
    if (this.#peers.isRival(hello.history ?? NO_HISTORY)) {
      const message = `nodes ${this.self} and ${hello.from} have different histories, because their cluster was founded twice`;
      return { code: 'other-history', message };
    }
    if (!this.#peers.hasRoomFor(hello.from)) {
      return { code: 'overloaded', message: `node ${this.self} has reached its limit of ${PEERS_MAX} peers` };
    }
    const objection = admit?.(hello.from);
    return objection === undefined ? undefined : { code: 'unknown-peer', message: objection };
  }

  #peerCalls(hello: Extract<Hello, { role: 'peer' }>, framed: FramedConnection): void {
    const kept = this.#peers.called(hello, framed, () => this.#welcome(hello, framed));
    if (!kept) refuse(framed, 'duplicate', `node ${this.self} is already connected with node ${hello.from}`);
  }

  #clientCalls(hello: Extract<Hello, { role: 'client' }>, framed: FramedConnection): void {
    const { host } = framed.connection.remote;
    const link = new ClientLink(framed, (gone) => {
      if (this.#clients.delete(gone)) this.#places.leave(host);
    });
    const handler = this.#options.onClient?.(link, hello.clientId);
    if (handler === undefined) return refuse(framed, 'stopping', 'this node does not serve clients at present');
    this.#clients.add(link);
    this.#places.take(host);
    link.attach(handler);
    framed.establish(link, this.#options.frameBytesMax, this.#clientMemory);
    this.#welcome(hello, framed);
  }

  #welcome(hello: Hello, framed: FramedConnection): void {
    const { clusterId, frameBytesMax } = this.#options;
    const version = Math.min(hello.versionMax, PROTOCOL_VERSION);
    const welcome = { version, clusterId, nodeId: this.self, incarnation: this.#incarnation, frameBytesMax };
    framed.send(FrameKind.welcome, encodeWelcome(welcome));
  }

  // --- Traffic

  #answer(link: PeerLink, channel: Channel, id: number, payload: Uint8Array): void {
    const handler = this.#isOpenTo(link.peer, channel) ? this.#answerers.get(channel) : undefined;
    if (handler === undefined)
      return link.refuse(id, `node ${this.self} has no handler for requests on channel ${channel}`);
    handler(link.peer, payload, (reply) => link.reply(id, reply));
  }

  #isOpenTo(peer: NodeId, channel: Channel): boolean {
    return this.#options.historyChannels?.includes(channel) !== true || this.#peers.sharesHistory(peer);
  }

  #reachable(peer: NodeId, reachable: boolean): void {
    if (!reachable) this.#requests.lose(peer, 'connection-lost', `the connection with node ${peer} is lost`);
    for (const listener of [...this.#listeners]) listener(peer, reachable);
  }

  #fail(done: RequestDone, code: TransportErrorCode, message: string): void {
    this.#options.env.tasks.defer(() => done(new TransportError(code, message), undefined));
  }
}

const text = (address: Address): string => `${address.host}:${address.port}`;
