import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { Channels } from '../../transport/channels.ts';
import { TransportError } from '../../transport/errors.ts';
import type { PeerTransport } from '../../transport/types.ts';
import { decode, encode } from '../protocol/codec.ts';
import { failed, type PeerRequest, peerRequestCodec, type Reply, replyCodec, UNKNOWN } from '../protocol/messages.ts';

export const NO_LEADER: Reply = { kind: 'not-leader', leader: undefined };

export type PeerHandler = (from: number, group: number, request: PeerRequest) => Reply | Promise<Reply>;

/** Requests between nodes. A request to this node skips the encoding. */
export class Peers {
  readonly self: number;
  /** The number of requests to other nodes. */
  sent = 0;
  readonly #transport: PeerTransport;
  readonly #handle: PeerHandler;
  readonly #writer = new ByteWriter();

  constructor(transport: PeerTransport, handle: PeerHandler) {
    this.self = transport.self;
    this.#transport = transport;
    this.#handle = handle;
    transport.answer(Channels.ranges, (from, payload, send) => {
      void Promise.resolve(this.#serve(from, payload)).then((reply) => send(encode(replyCodec, reply, this.#writer)));
    });
  }

  /** Sends a request once. Resolves with `not-leader` if it was not delivered, and `unknown` if it may have been. */
  async send(node: number, group: number, request: PeerRequest, timeoutMs: number): Promise<Reply> {
    if (node === this.self) return this.#handle(node, group, request);
    this.sent += 1;
    this.#writer.uint(group);
    const payload = encode(peerRequestCodec, request, this.#writer);
    return new Promise((resolve) => {
      this.#transport.request(node as NodeId, Channels.ranges, payload, timeoutMs, (error, reply) => {
        if (reply !== undefined) resolve(replyOf(reply));
        else resolve(error instanceof TransportError && error.outcome === 'not-applied' ? NO_LEADER : UNKNOWN);
      });
    });
  }

  #serve(from: number, payload: Uint8Array): Reply | Promise<Reply> {
    const reader = new ByteReader(payload);
    let group: number;
    let request: PeerRequest;
    try {
      group = reader.uint();
      request = peerRequestCodec.read(reader);
    } catch (error) {
      if (!(error instanceof BytesError)) throw error;
      return failed('unsupported', `node ${this.self} cannot read the request: ${error.message}`);
    }
    return this.#handle(from, group, request);
  }
}

function replyOf(payload: Uint8Array): Reply {
  try {
    return decode(replyCodec, payload);
  } catch (error) {
    if (!(error instanceof BytesError)) throw error;
    return UNKNOWN;
  }
}
