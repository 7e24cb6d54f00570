/**
 * Delivers a published message to all other processes. It goes directly, or along a Plumtree broadcast tree if that
 * saves the publisher bandwidth or reaches a process that it is not connected to. Messages are numbered, so they arrive
 * once and in order by either route.
 *
 * A process of a release without trees sends no `hello`. It receives everything directly, and ignores the numbers,
 * which follow the body.
 */

import type { Env } from '@quorate/env';
import { after } from '@quorate/env/async';
import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { BULK_QUEUED_BYTES_MAX, Channels, type PeerTransport } from '../../transport/index.ts';
import { expectSizeWithinLimit } from '../api/store-options.ts';
import { type BroadcastMessage, broadcastMessageIn, encodeParts } from './messages.ts';
import { Neighbours } from './neighbours.ts';
import { Outbox } from './outbox.ts';
import { ReorderBuffer } from './reorder-buffer.ts';
import { Trees } from './trees.ts';

/**
 * A process has about six neighbours, and announces each message to all of them. A tree pays off with twice that many
 * peers, and for messages much larger than the announcements.
 */
const TREE_PEERS_MIN = 12;
const TREE_BYTES_MIN = 1024;
/**
 * A larger message takes longer per hop than the tree's timeouts. It would be sent repeatedly, and skipped in favour of
 * later ones.
 */
const TREE_BYTES_MAX = 4 * 1024 * 1024;
const TICK_MS = 50;
/** After this many bytes, the publisher gets an acknowledgement immediately instead of at the next tick. */
const UNACKNOWLEDGED_BYTES_MAX = 256 * 1024;
/** The number of disconnected publishers that are remembered. */
const PAST_RUNS_MAX = 256;

export interface BroadcastOptions {
  readonly env: Env;
  readonly transport: PeerTransport;
  /** Returns the number of other live processes, whether connected or not. */
  readonly others: () => number;
  /** A payload starts with the channel name and the JSON text. */
  readonly deliver: (payload: Uint8Array) => void;
}

interface Publisher {
  readonly run: number;
  readonly buffer: ReorderBuffer;
  peer: NodeId | undefined;
  /** The bytes received through the tree and not yet acknowledged to the publisher. */
  unacknowledgedBytes: number;
}

export class Broadcast implements Disposable {
  readonly #options: BroadcastOptions;
  readonly #run: number;
  readonly #outbox: Outbox;
  readonly #neighbours: Neighbours;
  readonly #trees: Trees;
  /** The connected peers. The value is undefined until a peer has sent `hello`. */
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
      chose: (peer, kind) => this.#sendTo(peer, { kind }),
      changed: (peer, kind) => this.#trees.changed(peer, kind, env.clock.monotonic()),
    });
    this.#trees = new Trees({
      neighbours: () => this.#neighbours.all,
      send: (to, run, message) => this.#sendTo(to, { kind: 'tree', run, message }),
      deliver: (run, number, body) => this.#receiveFromTree(run, number, body),
    });
    transport.receive(Channels.publications, (from, payload) => this.#receiveDirect(from, payload));
    transport.receive(Channels.trees, (from, payload) => this.#handle(from, broadcastMessageIn(payload)));
    transport.onReachable((peer, isReachable) => this.#reachable(peer, isReachable));
  }

  /** The backlog of the slowest peer. A peer that reads nothing is soon disconnected. */
  get behindBytes(): number {
    let most = this.#outbox.bytes;
    for (const peer of this.#peers.keys()) most = Math.max(most, this.#options.transport.queuedBytes(peer));
    return most;
  }

  /**
   * Throws `CoreError` without sending if the message is too large. `spelling` is the encoding byte, which follows the
   * numbers.
   */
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
    const isWorthwhile = this.#peers.size >= TREE_PEERS_MIN && payload.length >= TREE_BYTES_MIN && !isLarge;
    const isByTree = (isWorthwhile || this.#peers.size < others()) && this.#neighbours.all.length > 0;
    for (const [peer, publisher] of this.#peers)
      if (!isByTree || isLarge || publisher === undefined) transport.send(peer, Channels.publications, 'bulk', payload);
    if (!isByTree) return;
    this.#lastByTree = number;
    if (!isLarge) this.#outbox.keep(number, payload);
    this.#trees.broadcast(this.#run, number, payload, env.clock.monotonic());
    this.#scheduleTick();
  }

  [Symbol.dispose](): void {
    this.#outbox.flush();
    this.#isClosed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #sendTo(to: NodeId, received: BroadcastMessage): void {
    this.#options.transport.sendParts(to, Channels.trees, 'bulk', encodeParts(received));
  }

  #reachable(peer: NodeId, isReachable: boolean): void {
    const publisher = this.#peers.get(peer);
    this.#peers.delete(peer);
    if (publisher !== undefined) {
      publisher.peer = undefined;
      publisher.buffer.disconnected();
      this.#outbox.remove(peer);
      this.#neighbours.remove(peer);
    }
    if (!isReachable) return;
    this.#peers.set(peer, undefined);
    this.#sendTo(peer, { kind: 'hello', run: this.#run, number: this.#published });
  }

  #handle(from: NodeId, received: BroadcastMessage | undefined): void {
    if (received === undefined || !this.#peers.has(from)) return;
    switch (received.kind) {
      case 'hello': {
        const publisher = this.#publisher(received.run);
        publisher.peer = from;
        this.#peers.set(from, publisher);
        this.#outbox.add(from, this.#published);
        this.#neighbours.add(from);
        publisher.buffer.connected(received.number);
        if (publisher.buffer.isWaiting) this.#scheduleTick();
        return;
      }
      case 'has':
        if (received.run === this.#run) this.#outbox.acknowledged(from, received.number);
        return;
      case 'link':
      case 'unlink':
        return this.#neighbours.told(from, received.kind);
      case 'tree':
        if (received.run !== this.#run) this.#publisher(received.run);
        this.#scheduleTick();
        return this.#trees.receive(from, received.run, received.message, this.#options.env.clock.monotonic());
    }
  }

  #receiveDirect(from: NodeId, payload: Uint8Array): void {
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
    publisher.buffer.take(number, lastByTree, payload);
    if (publisher.buffer.isWaiting) this.#scheduleTick();
  }

  #receiveFromTree(run: number, number: number, body: Uint8Array): void {
    if (run === this.#run) return;
    const publisher = this.#publisher(run);
    publisher.buffer.take(number, number - 1, body);
    publisher.unacknowledgedBytes += body.length;
    if (publisher.unacknowledgedBytes > UNACKNOWLEDGED_BYTES_MAX) this.#acknowledge(publisher);
  }

  #acknowledge(publisher: Publisher): void {
    const { peer, run, buffer } = publisher;
    if (peer !== undefined) this.#sendTo(peer, { kind: 'has', run, number: buffer.last });
    // Buffered messages still have to be acknowledged once they are delivered.
    publisher.unacknowledgedBytes = buffer.isWaiting ? 1 : 0;
  }

  #publisher(run: number): Publisher {
    const found = this.#publishers.get(run);
    if (found !== undefined) return found;
    if (this.#publishers.size >= this.#peers.size + PAST_RUNS_MAX) {
      const oldest = [...this.#publishers.values()].find(({ peer }) => peer === undefined)!;
      this.#publishers.delete(oldest.run);
      this.#trees.drop(oldest.run);
    }
    const publisher = {
      run,
      buffer: new ReorderBuffer(this.#options.deliver),
      peer: undefined,
      unacknowledgedBytes: 0,
    };
    this.#publishers.set(run, publisher);
    return publisher;
  }

  #scheduleTick(): void {
    if (!this.#isClosed) this.#timer ??= after(this.#options.env, TICK_MS, () => this.#tick());
  }

  #tick(): void {
    this.#timer = undefined;
    const now = this.#options.env.clock.monotonic();
    this.#trees.tick(now);
    this.#outbox.tick(now);
    let isBusy = this.#trees.isBusy || this.#outbox.bytes > 0;
    for (const publisher of this.#publishers.values()) {
      publisher.buffer.tick(now);
      if (publisher.unacknowledgedBytes > 0) this.#acknowledge(publisher);
      isBusy ||= publisher.buffer.isWaiting;
    }
    if (isBusy) this.#scheduleTick();
  }
}
