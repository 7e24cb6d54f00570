import type { Address, Env, Histogram } from '@quorate/env';
import { after } from '@quorate/env/async';
import { Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { ReconnectBackoff } from '../protocol/reconnect-backoff.ts';
import {
  type Hello,
  HISTORIES_SINCE,
  INHERITED_HISTORY,
  NO_HISTORY,
  PROTOCOL_VERSION,
  PROTOCOL_VERSION_MIN,
  TRUSTING_MEMORY,
  type Welcome,
} from '../wire/index.ts';
import type { FramedConnection } from './framed-connection.ts';
import type { ResolvedTransportOptions } from './options.ts';
import { OutgoingHandshake, type OutgoingHandshakeOwner } from './outgoing-handshake.ts';
import { Peer } from './peer.ts';
import { PeerLink, type PeerLinkOwner } from './peer-link.ts';
import { RateLimitedLog } from './rate-limited-log.ts';

/** Maximum number of peers. Further nodes are refused. */
export const PEERS_MAX = 1024;
/** The node with the higher id delays its first dial by this much, so that both sides rarely dial at once. */
const DIAL_DELAY_MS = 40;
/** Even a busy link is pinged once in this many checks, to measure its round-trip time. */
const LOOKS_PER_ROUND_TRIP = 10;

interface PeersOwner {
  /** Receives the links' traffic. */
  readonly traffic: Omit<PeerLinkOwner, 'closed' | 'answered' | 'identified'>;
  reachable(peer: NodeId, reachable: boolean): void;
}

/** Manages the connections to other nodes: dials, accepts, keeps at most one per peer, and detects dead ones. */
export class Peers implements OutgoingHandshakeOwner, PeerLinkOwner {
  readonly #env: Env;
  readonly #options: ResolvedTransportOptions;
  readonly #incarnation: number;
  readonly #owner: PeersOwner;
  readonly #log: RateLimitedLog;
  readonly #peers: Map<NodeId, Peer> = new Map();
  #look: Disposable | undefined;
  #closed = false;
  #looks = 0;
  #history = NO_HISTORY;

  constructor(options: ResolvedTransportOptions, incarnation: number, owner: PeersOwner) {
    this.#env = options.env;
    this.#options = options;
    this.#incarnation = incarnation;
    this.#owner = owner;
    this.#log = new RateLimitedLog(options.env);
    this.message = owner.traffic.message.bind(owner.traffic);
    this.request = owner.traffic.request.bind(owner.traffic);
    this.reply = owner.traffic.reply.bind(owner.traffic);
    this.refused = owner.traffic.refused.bind(owner.traffic);
  }

  readonly message: PeerLinkOwner['message'];
  readonly request: PeerLinkOwner['request'];
  readonly reply: PeerLinkOwner['reply'];
  readonly refused: PeerLinkOwner['refused'];

  link(id: NodeId): PeerLink | undefined {
    return this.#peers.get(id)?.link;
  }

  /** Counts a message that could not be sent for lack of a connection. */
  missed(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.unsent += 1;
  }

  /** Measurements for the nodes in the peer list. */
  get traffic(): readonly PeerTraffic[] {
    const listed = [...this.#peers.values()].filter(({ address }) => address !== undefined);
    return listed.map(({ id, roundTrips, unsent, link }) => ({
      id,
      roundTrips,
      unsent: unsent + (link?.dropped ?? 0),
    }));
  }

  get links(): readonly PeerLink[] {
    return [...this.#peers.values()].flatMap((peer) => (peer.link === undefined ? [] : [peer.link]));
  }

  /** Whether that node is already known, or the peer limit allows another. */
  hasRoomFor(id: NodeId): boolean {
    return this.#peers.has(id) || this.#peers.size < PEERS_MAX;
  }

  /** Whether a protocol version is below the one that the cluster requires. */
  isTooOld(version: number): boolean {
    if (version < HISTORIES_SINCE && this.isRival(INHERITED_HISTORY)) return true;
    return version < (this.#options.peerVersionMin?.() ?? 0);
  }

  /** Whether this node and one with that history have settled on different ones. */
  isRival(history: number): boolean {
    return history !== this.#history && history !== NO_HISTORY && this.#history !== NO_HISTORY;
  }

  get hasHistory(): boolean {
    return this.#history !== NO_HISTORY;
  }

  sharesHistory(id: NodeId): boolean {
    return this.hasHistory && this.link(id)?.history === this.#history;
  }

  get rivals(): readonly NodeId[] {
    return [...this.#peers.values()].flatMap(({ id, isRival }) => (isRival ? [id] : []));
  }

  setHistory(history: number): void {
    if (history === this.#history) return;
    this.#history = history;
    for (const link of this.links) {
      link.identify(history);
      this.identified(link);
    }
  }

  /**
   * Replaces the peer list. The link to a removed node stays open, because it may still need to learn of its removal.
   */
  setPeers(addresses: ReadonlyMap<NodeId, Address>): void {
    for (const peer of this.#peers.values()) {
      if (addresses.has(peer.id)) continue;
      peer.address = undefined;
      peer.pause?.[Symbol.dispose]();
      peer.pause = undefined;
      peer.dialling?.abandon();
      peer.dialling = undefined;
      if (peer.link === undefined) this.#peers.delete(peer.id);
    }
    for (const [id, address] of addresses) {
      if (id === this.#options.self) continue;
      const known = this.#peers.get(id);
      const peer = known ?? this.#add(id);
      const moved = peer.address?.host !== address.host || peer.address.port !== address.port;
      peer.address = address;
      if (!moved) continue;
      peer.dialling?.abandon();
      peer.dialling = undefined;
      peer.pauses.reset();
      this.#dialLater(peer, known === undefined && this.#options.self > id ? DIAL_DELAY_MS : 0);
    }
  }

  /** Handles an incoming peer connection. Returns true if it becomes the link, and false if our own is kept. */
  called(hello: Extract<Hello, { role: 'peer' }>, framed: FramedConnection, welcome: () => void): boolean {
    const peer = this.#peers.get(hello.from) ?? this.#add(hello.from);
    if (peer.keepsOwn(this.#options.self, hello.incarnation)) {
      // The peer would not dial if it knew our connection, so check that it is still alive.
      peer.link?.ping();
      return false;
    }
    peer.dialling?.abandon();
    peer.dialling = undefined;
    peer.link?.framed.destroy(new Error('replaced by a newer connection'));
    welcome();
    const version = Math.min(hello.versionMax, PROTOCOL_VERSION);
    this.#establish(peer, framed, { incarnation: hello.incarnation, dialled: false, version });
    return true;
  }

  close(): void {
    this.#closed = true;
    this.#look?.[Symbol.dispose]();
    for (const peer of this.#peers.values()) {
      peer.pause?.[Symbol.dispose]();
      peer.dialling?.abandon();
      peer.link?.goodbye();
    }
    this.#peers.clear();
  }

  // --- OutgoingHandshakeOwner

  welcomed(dialling: OutgoingHandshake, welcome: Welcome): void {
    const peer = this.#dialler(dialling);
    if (peer === undefined) return dialling.framed.destroy(undefined);
    const { clusterId } = this.#options;
    if (welcome.clusterId !== clusterId || welcome.nodeId !== peer.id) {
      const complaint = `expected node ${peer.id} of cluster ${clusterId} at this address, but reached node ${welcome.nodeId} of cluster ${welcome.clusterId}`;
      dialling.framed.destroy(undefined);
      return this.failed(dialling, 'another node answered', complaint);
    }
    if (this.isTooOld(welcome.version)) {
      dialling.framed.destroy(undefined);
      return this.failed(dialling, 'the release is too old', tooOld(peer.id, welcome.version));
    }
    peer.dialling = undefined;
    peer.link?.framed.destroy(new Error('replaced by a newer connection'));
    const { version, incarnation } = welcome;
    this.#establish(peer, dialling.framed, { incarnation, dialled: true, version });
  }

  failed(dialling: OutgoingHandshake, reason: string, complaint: string | undefined): void {
    const peer = this.#dialler(dialling);
    if (peer === undefined) return;
    peer.dialling = undefined;
    peer.isRival = dialling.refusal === 'other-history';
    const address = `${peer.address?.host}:${peer.address?.port}`;
    if (complaint !== undefined)
      this.#log.warn('no connection with a node', { peer: peer.id, address, reason: complaint });
    else this.#env.log.debug('a node cannot be reached', { peer: peer.id, address, reason });
    this.#dialLater(peer, peer.pauses.next());
  }

  // --- PeerLinkOwner

  answered(link: PeerLink): void {
    if (link.pingedAt === undefined) return;
    this.#peers.get(link.peer)?.roundTrips.add(this.#env.clock.monotonic() - link.pingedAt);
    link.pingedAt = undefined;
  }

  identified(link: PeerLink): void {
    // The next handshake is refused, which tells both sides why.
    if (this.isRival(link.history)) link.framed.destroy(new Error('the node has another history'));
  }

  closed(link: PeerLink, reason: Error | undefined): void {
    const peer = this.#peers.get(link.peer);
    if (peer?.link !== link) return;
    peer.link = undefined;
    peer.unsent += link.dropped;
    this.#env.log.info('the connection with a node is lost', { peer: peer.id, reason: reason?.message ?? 'closed' });
    this.#owner.reachable(peer.id, false);
    if (peer.address === undefined) this.#peers.delete(peer.id);
    else this.#dialLater(peer, peer.pauses.next());
  }

  // --- Internals

  #add(id: NodeId): Peer {
    const { minMs = 20, maxMs = 1000 } = this.#options.backoff;
    const peer = new Peer(id, new ReconnectBackoff(this.#env.random.stream(`transport/${id}`), minMs, maxMs));
    this.#peers.set(id, peer);
    return peer;
  }

  #dialler(dialling: OutgoingHandshake): Peer | undefined {
    for (const peer of this.#peers.values()) if (peer.dialling === dialling) return peer;
    return undefined;
  }

  #dialLater(peer: Peer, delayMs: number): void {
    peer.pause?.[Symbol.dispose]();
    peer.pause = after(this.#env, delayMs, () => {
      peer.pause = undefined;
      this.#dial(peer);
    });
  }

  /** Dials if the peer has an address and neither a connection nor a pending attempt. Idempotent. */
  #dial(peer: Peer): void {
    if (this.#closed || peer.address === undefined || peer.link !== undefined || peer.dialling !== undefined) return;
    const { self, clusterId, handshakeTimeoutMs } = this.#options;
    const hello: Hello = {
      role: 'peer',
      versionMin: PROTOCOL_VERSION_MIN,
      versionMax: PROTOCOL_VERSION,
      clusterId,
      from: self,
      to: peer.id,
      incarnation: this.#incarnation,
      history: this.#history,
    };
    peer.dialling = new OutgoingHandshake(this.#env, peer.address, hello, handshakeTimeoutMs, this);
  }

  #establish(
    peer: Peer,
    framed: FramedConnection,
    identity: { readonly incarnation: number; readonly dialled: boolean; readonly version: number },
  ): void {
    const link = new PeerLink(this, framed, { peer: peer.id, ...identity });
    peer.link = link;
    peer.isRival = false;
    // Closing the replaced connection removes a peer without an address, so add it again.
    this.#peers.set(peer.id, peer);
    peer.pause?.[Symbol.dispose]();
    peer.pause = undefined;
    peer.pauses.reset();
    framed.establish(link, this.#options.peerFrameBytesMax ?? this.#options.frameBytesMax, TRUSTING_MEMORY);
    link.identify(this.#history);
    this.#env.log.info('connected with a node', { peer: peer.id, dialled: identity.dialled });
    this.#lookLater();
    this.#owner.reachable(peer.id, true);
  }

  #lookLater(): void {
    if (this.#look !== undefined || this.#closed) return;
    const at = Instant.add(this.#env.clock.monotonic(), this.#options.pingIntervalMs);
    this.#look = this.#env.timers.at(at, () => {
      this.#look = undefined;
      // Defer the check, so that data that arrived during an event-loop pause is read first.
      this.#env.tasks.defer(() => this.#lookAtAll());
    });
  }

  #ping(link: PeerLink): void {
    link.pingedAt ??= this.#env.clock.monotonic();
    link.ping();
  }

  /** Checks all links for liveness. It counts checks instead of time, so that a local pause does not drop links. */
  #lookAtAll(): void {
    if (this.#closed) return;
    this.#looks += 1;
    const looksMax = Math.ceil(this.#options.silenceMaxMs / this.#options.pingIntervalMs);
    for (const link of this.links) {
      // The required version may have risen since the link was established.
      if (this.isTooOld(link.version)) link.framed.destroy(new Error(tooOld(link.peer, link.version)));
      const heard = link.framed.bytesIn;
      link.silentLooks = heard === link.heardBytes ? link.silentLooks + 1 : 0;
      link.heardBytes = heard;
      const isWithinFrame = link.silentLooks === 0 && link.framed.framesIn === link.heardFrames;
      link.heardFrames = link.framed.framesIn;
      if (isWithinFrame) link.withinFrameAt = this.#env.clock.monotonic();
      if (link.silentLooks >= looksMax) link.framed.destroy(new Error('the node stopped responding'));
      else if (link.silentLooks > 0 || this.#looks % LOOKS_PER_ROUND_TRIP === 1) this.#ping(link);
      // The peer's pings are queued behind its large frame. Send it something, or it would drop the connection.
      else if (isWithinFrame) link.ping();
    }
    if (this.links.length > 0) this.#lookLater();
  }
}

export interface PeerTraffic {
  readonly id: NodeId;
  readonly roundTrips: Histogram;
  /** The number of messages that could not be sent. */
  readonly unsent: number;
}

export function tooOld(peer: NodeId, version: number): string {
  return `node ${peer} supports only protocol version ${version}, but this cluster now requires a later one: upgrade that node`;
}
