/**
 * Brings a publication to all other processes: directly, or along a tree (Plumtree) where that spares the publisher much, or reaches one with whom it has no connection. Publications
 * are numbered, so that they arrive in order and once by whichever way they come.
 *
 * A process of a release without trees says no `hello`: it gets everything directly, and does not read the numbers, which stand behind the body.
 */
import type { Env } from '@quorate/env';
import { ByteReader, BytesError, ByteWriter, Instant } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { BULK_QUEUED_BYTES_MAX, Channels, type PeerTransport } from '../../transport/index.ts';
import { expectSizeWithinLimit } from '../api/store-options.ts';
import { InOrder } from './in-order.ts';
import { Neighbours } from './neighbours.ts';
import { Outbox } from './outbox.ts';
import { piecesOf, type Said, saidIn } from './said.ts';
import { Trees } from './trees.ts';

/** A publisher has some six neighbours, and each process announces a publication to as many: the tree pays from twice as many processes on, and for what is much larger than those announcements. */
const TREE_PEERS_MIN = 12;
const TREE_BYTES_MIN = 1024;
/** More takes longer from one to the next than the tree waits: it would go several times, and be given up for those that overtake it. */
const TREE_BYTES_MAX = 4 * 1024 * 1024;
const LOOK_MS = 50;
/** After so much the publisher is told at once, and else with the next look. */
const UNTOLD_BYTES_MAX = 256 * 1024;
/** Runs that are remembered beyond those that there is a connection with. */
const PAST_RUNS_MAX = 256;

export interface BroadcastOptions {
  readonly env: Env;
  readonly transport: PeerTransport;
  /** How many other processes are there, with a connection or without. */
  readonly others: () => number;
  /** A payload begins with the two texts of a publication. */
  readonly deliver: (payload: Uint8Array) => void;
}

interface Publisher {
  readonly run: number;
  readonly inOrder: InOrder;
  peer: NodeId | undefined;
  /** Some came by the tree, of which it has not been told that they are here. */
  untoldBytes: number;
}

export class Broadcast implements Disposable {
  readonly #options: BroadcastOptions;
  readonly #run: number;
  readonly #outbox: Outbox;
  readonly #neighbours: Neighbours;
  readonly #trees: Trees;
  /** All that there is a connection with; undefined until one has said `hello`. */
  readonly #peers: Map<NodeId, Publisher | undefined> = new Map();
  readonly #publishers: Map<number, Publisher> = new Map();
  #published = 0;
  #lastByTree = 0;
  #timer: Disposable | undefined;
  #isClosed = false;

  constructor(options: BroadcastOptions) {
    this.#options = options;
    const { env, transport } = options;
    const random = env.random.stream('store/broadcast');
    this.#run = random.uint32() * 0x1_0000 + (random.uint32() >>> 16);
    this.#outbox = new Outbox((to, payload) => {
      const hasRoom = transport.queuedBytes(to) <= BULK_QUEUED_BYTES_MAX;
      if (hasRoom) transport.send(to, Channels.publications, 'bulk', payload);
      return hasRoom;
    });
    this.#neighbours = new Neighbours(transport.self, {
      chose: (peer, kind) => this.#say(peer, { kind }),
      changed: (peer, kind) => this.#trees.changed(peer, kind, env.clock.monotonic()),
    });
    this.#trees = new Trees({
      neighbours: () => this.#neighbours.all,
      send: (to, run, message) => this.#say(to, { kind: 'tree', run, message }),
      deliver: (run, number, body) => this.#takeFromTree(run, number, body),
    });
    transport.receive(Channels.publications, (from, payload) => this.#takeDirectly(from, payload));
    transport.receive(Channels.trees, (from, payload) => this.#hear(from, saidIn(payload)));
    transport.onReachable((peer, isReachable) => this.#reachable(peer, isReachable));
  }

  /** How far the slowest is behind. One that takes nothing is soon cut off. */
  get behindBytes(): number {
    let most = this.#outbox.bytes;
    for (const peer of this.#peers.keys()) most = Math.max(most, this.#options.transport.queuedBytes(peer));
    return most;
  }

  /** Throws `CoreError`, with nothing sent, when it is too large. `spelling`: a byte behind the numbers. */
  send(channel: string, json: string, spelling: number = 0): void {
    const { env, transport, others } = this.#options;
    const number = this.#published + 1;
    const writer = new ByteWriter(64);
    writer.text(channel);
    writer.text(json);
    writer.uint(number);
    writer.uint(this.#lastByTree);
    writer.u8(spelling);
    const payload = writer.take();
    expectSizeWithinLimit('a message of channel', channel, payload.length);
    this.#published = number;
    const isLarge = payload.length > TREE_BYTES_MAX;
    const pays = this.#peers.size >= TREE_PEERS_MIN && payload.length >= TREE_BYTES_MIN && !isLarge;
    const isByTree = (pays || this.#peers.size < others()) && this.#neighbours.all.length > 0;
    for (const [peer, publisher] of this.#peers)
      if (!isByTree || isLarge || publisher === undefined) transport.send(peer, Channels.publications, 'bulk', payload);
    if (!isByTree) return;
    this.#lastByTree = number;
    if (!isLarge) this.#outbox.keep(number, payload);
    this.#trees.broadcast(this.#run, number, payload, env.clock.monotonic());
    this.#lookLater();
  }

  [Symbol.dispose](): void {
    this.#outbox.flush();
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #say(to: NodeId, said: Said): void {
    this.#options.transport.sendParts(to, Channels.trees, 'bulk', piecesOf(said));
  }

  #reachable(peer: NodeId, isReachable: boolean): void {
    const publisher = this.#peers.get(peer);
    this.#peers.delete(peer);
    if (publisher !== undefined) {
      publisher.peer = undefined;
      publisher.inOrder.disconnected();
      this.#outbox.remove(peer);
      this.#neighbours.remove(peer);
    }
    if (!isReachable) return;
    this.#peers.set(peer, undefined);
    this.#say(peer, { kind: 'hello', run: this.#run, number: this.#published });
  }

  #hear(from: NodeId, said: Said | undefined): void {
    if (said === undefined || !this.#peers.has(from)) return;
    switch (said.kind) {
      case 'hello': {
        const publisher = this.#publisher(said.run);
        publisher.peer = from;
        this.#peers.set(from, publisher);
        this.#outbox.add(from, this.#published);
        this.#neighbours.add(from);
        publisher.inOrder.connected(said.number);
        if (publisher.inOrder.isWaiting) this.#lookLater();
        return;
      }
      case 'has':
        if (said.run === this.#run) this.#outbox.acknowledged(from, said.number);
        return;
      case 'link':
      case 'unlink':
        return this.#neighbours.told(from, said.kind);
      case 'tree':
        if (said.run !== this.#run) this.#publisher(said.run);
        this.#lookLater();
        return this.#trees.receive(from, said.run, said.message, this.#options.env.clock.monotonic());
    }
  }

  #takeDirectly(from: NodeId, payload: Uint8Array): void {
    const publisher = this.#peers.get(from);
    if (publisher === undefined) return this.#options.deliver(payload);
    const reader = new ByteReader(payload);
    let number: number;
    let lastByTree: number;
    try {
      reader.bytes();
      reader.bytes();
      number = reader.uint();
      lastByTree = reader.uint();
    } catch (error) {
      if (!(error instanceof BytesError)) throw error;
      return;
    }
    publisher.inOrder.take(number, lastByTree, payload);
    if (publisher.inOrder.isWaiting) this.#lookLater();
  }

  #takeFromTree(run: number, number: number, body: Uint8Array): void {
    if (run === this.#run) return;
    const publisher = this.#publisher(run);
    publisher.inOrder.take(number, number - 1, body);
    publisher.untoldBytes += body.length;
    if (publisher.untoldBytes > UNTOLD_BYTES_MAX) this.#tell(publisher);
  }

  #tell(publisher: Publisher): void {
    const { peer, run, inOrder } = publisher;
    if (peer !== undefined) this.#say(peer, { kind: 'has', run, number: inOrder.last });
    // Of those that are held it is yet to hear.
    publisher.untoldBytes = inOrder.isWaiting ? 1 : 0;
  }

  #publisher(run: number): Publisher {
    const found = this.#publishers.get(run);
    if (found !== undefined) return found;
    if (this.#publishers.size >= this.#peers.size + PAST_RUNS_MAX) {
      const oldest = [...this.#publishers.values()].find(({ peer }) => peer === undefined)!;
      this.#publishers.delete(oldest.run);
      this.#trees.drop(oldest.run);
    }
    const publisher = { run, inOrder: new InOrder(this.#options.deliver), peer: undefined, untoldBytes: 0 };
    this.#publishers.set(run, publisher);
    return publisher;
  }

  #lookLater(): void {
    const { clock, timers } = this.#options.env;
    if (!this.#isClosed) this.#timer ??= timers.at(Instant.add(clock.monotonic(), LOOK_MS), () => this.#look());
  }

  #look(): void {
    this.#timer = undefined;
    const now = this.#options.env.clock.monotonic();
    this.#trees.look(now);
    this.#outbox.look(now);
    let isBusy = this.#trees.isBusy || this.#outbox.bytes > 0;
    for (const publisher of this.#publishers.values()) {
      publisher.inOrder.look(now);
      if (publisher.untoldBytes > 0) this.#tell(publisher);
      isBusy ||= publisher.inOrder.isWaiting;
    }
    if (isBusy) this.#lookLater();
  }
}
