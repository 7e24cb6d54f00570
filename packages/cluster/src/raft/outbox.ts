import { clear } from '@quorate/patterns/base';
import type { NodeId, RaftMessage } from '@quorate/patterns/consensus/raft';
import { Channels } from '../transport/channels.ts';
import type { Lane, PeerTransport } from '../transport/types.ts';
import { EntryEncoder, type History, RaftFrame } from '../wire/index.ts';

/** A bulk frame is closed at this size, which bounds how long an urgent frame waits behind it. */
const FRAME_BYTES_SOFT_MAX = 1024 * 1024;

interface PeerFrames {
  readonly to: NodeId;
  readonly urgent: RaftFrame;
  readonly bulk: RaftFrame;
  touched: boolean;
}

/** Collects a turn's outgoing messages from all groups, and sends each node one urgent and one bulk frame. */
export class Outbox {
  readonly #transport: PeerTransport;
  readonly #entries: EntryEncoder = new EntryEncoder();
  readonly #peers: Map<NodeId, PeerFrames> = new Map();
  readonly #touched: PeerFrames[] = [];
  frames = 0;
  messages = 0;
  bytes = 0;

  constructor(transport: PeerTransport) {
    this.#transport = transport;
  }

  add(to: NodeId, group: number, message: RaftMessage, history: History | undefined): void {
    let peer = this.#peers.get(to);
    if (peer === undefined) {
      peer = { to, urgent: new RaftFrame(this.#entries), bulk: new RaftFrame(this.#entries), touched: false };
      this.#peers.set(to, peer);
    }
    if (!peer.touched) {
      peer.touched = true;
      this.#touched.push(peer);
    }
    this.messages += 1;
    // All appends use the bulk lane, because a reordered append looks like a gap to the follower.
    if (message.kind !== 'append-request') peer.urgent.add(group, message, history);
    else {
      peer.bulk.add(group, message, history);
      if (peer.bulk.sizeBytes >= FRAME_BYTES_SOFT_MAX) this.#send(peer.to, 'bulk', peer.bulk);
    }
  }

  /** Sends all collected frames. */
  flush(): void {
    if (this.#touched.length === 0) return;
    for (const peer of this.#touched) {
      peer.touched = false;
      if (peer.urgent.messages > 0) this.#send(peer.to, 'urgent', peer.urgent);
      if (peer.bulk.messages > 0) this.#send(peer.to, 'bulk', peer.bulk);
    }
    clear(this.#touched);
    this.#entries.clear();
  }

  #send(to: NodeId, lane: Lane, frame: RaftFrame): void {
    this.frames += 1;
    this.bytes += frame.sizeBytes;
    this.#transport.sendParts(to, Channels.raft, lane, frame.take());
  }
}
