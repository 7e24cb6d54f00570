/** Exchanges requests and responses with the other processes. Everything for one peer in one turn shares a frame. */

import { BULK_QUEUED_BYTES_MAX, Channels, NodeTransport } from '@quorate/cluster/transport';
import type { Address, Env } from '@quorate/env';
import { atEndOfTurn } from '@quorate/env/async';
import { deadlineOnArrival } from '@quorate/patterns/actors';
import type { Instant } from '@quorate/patterns/base';
import { NodeId } from '@quorate/patterns/consensus/raft';
import type { Request, Respond, Response } from '../runtime/messages.ts';
import { decodeFrame, encodeFrame, type Frame, sizeOf } from './frames.ts';

export interface PeerEvents {
  request(request: Request, deadline: Instant, respond: Respond): void;
  response(id: number, response: Response): void;
  /** No response to an earlier request will arrive from this peer. */
  disconnected(node: number): void;
  directoryChanged(): void;
}

/** A frame is sent early once it has this size. */
const FRAME_TARGET_BYTES = 512 * 1024;
/** Allows for the largest value, even if JSON escapes each of its characters. */
const FRAME_BYTES_MAX = 16 * 1024 * 1024;
/** Distinguishes these connections from those of a cluster, whose ids are hashes. */
const CLUSTER_ID = 1;

export class Peers {
  readonly #env: Env;
  readonly #transport: NodeTransport;
  readonly #outgoing = new Map<number, { readonly frame: Frame; sizeBytes: number }>();
  readonly #flushSoon: () => void;

  private constructor(env: Env, transport: NodeTransport) {
    this.#env = env;
    this.#transport = transport;
    this.#flushSoon = atEndOfTurn(env, () => this.#flush());
  }

  /** Rejects with `NetError` if the address cannot be bound. */
  static async listen(env: Env, listen: Address, silenceMaxMs?: number): Promise<Peers> {
    const self = NodeId.of(1 + env.random.stream('actors').below(2 ** 48));
    const options = { env, self, listen, clusterId: CLUSTER_ID, frameBytesMax: FRAME_BYTES_MAX };
    const pings = silenceMaxMs !== undefined && { silenceMaxMs, pingIntervalMs: silenceMaxMs / 5 };
    return new Peers(env, await NodeTransport.listen({ ...options, ...pings, backoff: { maxMs: 500 } }));
  }

  /** The id of this process. */
  get node(): number {
    return this.#transport.self;
  }

  get address(): Address {
    return this.#transport.address;
  }

  subscribe(events: PeerEvents): void {
    this.#transport.onReachable((node, isReachable) => isReachable || events.disconnected(node));
    this.#transport.receive(Channels.actors, (node, payload) => {
      const { requests, responses, isDirectoryChanged } = decodeFrame(payload);
      const now = this.#env.clock.monotonic();
      if (isDirectoryChanged) events.directoryChanged();
      for (const [id, response] of responses) events.response(id, response);
      for (const [id, remainingMs, request] of requests)
        events.request(request, deadlineOnArrival(now, remainingMs), (response) => {
          this.#frameFor(node, sizeOf(response)).responses.push([id, response]);
        });
    });
  }

  /** Sets the processes to dial. Connections from others are accepted too. */
  connectTo(members: readonly { readonly node: number; readonly address: Address }[]): void {
    this.#transport.setPeers(new Map(members.map(({ node, address }) => [NodeId.of(node), address])));
  }

  isConnected(node: number): boolean {
    return this.#transport.isReachable(NodeId.of(node));
  }

  /** Leaves half of the transport's queue for responses, which would otherwise be dropped. */
  isCongested(node: number): boolean {
    return this.#transport.queuedBytes(NodeId.of(node)) > BULK_QUEUED_BYTES_MAX / 2;
  }

  request(node: number, id: number, remainingMs: number, request: Request): void {
    this.#frameFor(node, sizeOf(request)).requests.push([id, Math.ceil(remainingMs), request]);
  }

  /** Tells all peers to read the directory, so that they need not wait for their next poll. */
  announceChange(): void {
    for (const { id } of this.#transport.peers) this.#frameFor(id, 0).isDirectoryChanged = true;
  }

  close(): Promise<void> {
    this.#flush();
    return this.#transport.close();
  }

  #frameFor(node: number, sizeBytes: number): Frame {
    if ((this.#outgoing.get(node)?.sizeBytes ?? 0) > FRAME_TARGET_BYTES) this.#flush();
    let outgoing = this.#outgoing.get(node);
    if (outgoing === undefined) {
      outgoing = { frame: { requests: [], responses: [], isDirectoryChanged: false }, sizeBytes: 0 };
      this.#outgoing.set(node, outgoing);
      this.#flushSoon();
    }
    outgoing.sizeBytes += sizeBytes;
    return outgoing.frame;
  }

  #flush(): void {
    for (const [node, { frame }] of this.#outgoing)
      this.#transport.send(NodeId.of(node), Channels.actors, 'bulk', encodeFrame(frame));
    this.#outgoing.clear();
  }
}
