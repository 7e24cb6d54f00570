import { ByteReader, BytesError, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { Channels } from '../../transport/channels.ts';
import { TransportError } from '../../transport/errors.ts';
import type { PeerTransport } from '../../transport/types.ts';
import { decode, encode } from '../protocol/codec.ts';
import { failed, type PeerRequest, peerRequestCodec, type Reply, replyCodec, UNKNOWN } from '../protocol/messages.ts';

export const NO_LEADER: Reply = { kind: 'not-leader', leader: undefined };

export type PeerHandler = (group: number, request: PeerRequest) => Reply | Promise<Reply>;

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
    transport.answer(Channels.ranges, (_, payload, send) => {
      void Promise.resolve(this.#serve(payload)).then((reply) => send(encode(replyCodec, reply, this.#writer)));
    });
  }

  /** Sends a request once. The reply is `not-leader` if it was not delivered, and `unknown` if it may have been. */
  send(node: number, group: number, request: PeerRequest, timeoutMs: number, done: (reply: Reply) => void): void {
    if (node === this.self) return void Promise.resolve(this.#handle(group, request)).then(done);
    this.sent += 1;
    this.#writer.uint(group);
    const payload = encode(peerRequestCodec, request, this.#writer);
    this.#transport.request(node as NodeId, Channels.ranges, payload, timeoutMs, (error, reply) => {
      if (reply !== undefined) done(replyOf(reply));
      else done(error instanceof TransportError && error.outcome === 'not-applied' ? NO_LEADER : UNKNOWN);
    });
  }

  #serve(payload: Uint8Array): Reply | Promise<Reply> {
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
    return this.#handle(group, request);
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
