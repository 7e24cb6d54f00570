/**
 * Requests between storage nodes. Each carries a partition and the sender's placement for it. A receiver that knows a
 * newer placement returns that and does nothing else, so nothing is written to or read from a former owner.
 */

import { ByteReader, ByteWriter } from '@quorate/patterns/base';
import type { NodeId } from '@quorate/patterns/consensus/raft';
import { sameBytes } from '@quorate/patterns/integrity';
import type { PeerFailureDetector } from '../../../membership/index.ts';
import type { Outcome } from '../../../protocol/errors.ts';
import { Channels, type PeerTransport, TransportError } from '../../../transport/index.ts';
import { type Place, Placement } from '../placement/placement.ts';
import type { Ring } from '../placement/ring.ts';
import { decodeRefusal, type Refusal } from './refusals.ts';

/** The numbers are part of the wire format, and are never reused. */
export const RequestType = {
  /** Merges changes into a replica. */
  changes: 0,
  /** `hashes` and `buckets` are the steps of Merkle-tree anti-entropy, as for fully replicated data. */
  hashes: 1,
  buckets: 2,
  /** Reads a key. */
  state: 3,
  /** Coordinates a write. */
  edit: 4,
  /** Compares the root hashes of many partitions. Carries no placement. */
  roots: 5,
  /** Hinted handoff: lists keys with their fingerprints, and returns those that the owner lacks. */
  offer: 6,
  /** Merges changes into a stand-in for an unreachable owner. */
  lent: 7,
  /** Returns `Holding.level` as one byte. */
  level: 8,
  /** Lists the keys of a store, including deleted ones. */
  keys: 9,
  /** Like `state`, for some of the keys that share a record. */
  excerpt: 10,
  /** Long-polls the change log of a store. Carries no placement. */
  changeLog: 11,
  /**
   * Returns one byte that tells whether the node has data that the owners may lack. If it has, the response to an
   * embedded `state`, `excerpt` or `keys` request follows.
   */
  owed: 12,
} as const;

const NOTHING = new Uint8Array(0);

const Status = { done: 0, moved: 1, refused: 2, failed: 3 } as const;

export type PartitionResponse =
  | { readonly kind: 'done'; readonly body: Uint8Array }
  /** The receiver knows a newer placement, which has now been adopted here. */
  | { readonly kind: 'moved' }
  | Refusal
  | { readonly kind: 'failed'; readonly outcome: Outcome; readonly why: string };

export interface PartitionRequest {
  readonly asked: number;
  readonly place: Place;
  readonly body: ByteReader;
}

type RequestHandler = (
  question: PartitionRequest,
) => Uint8Array | PartitionResponse | Promise<Uint8Array | PartitionResponse>;

export interface PartitionRpcOptions {
  readonly transport: PeerTransport;
  readonly ring: Ring;
  readonly idOf: (member: string) => NodeId;
  readonly reachable: ReadonlySet<NodeId>;
  readonly suspicions: Pick<PeerFailureDetector, 'isSilent' | 'expect' | 'heard' | 'ascertain'>;
  readonly self: string;
}

export class PartitionRpc {
  readonly #options: PartitionRpcOptions;
  readonly #ids: Map<string, NodeId> = new Map();

  constructor(options: PartitionRpcOptions) {
    this.#options = options;
  }

  get self(): string {
    return this.#options.self;
  }

  isUp(member: string): boolean {
    const { self, reachable } = this.#options;
    return member === self || reachable.has(this.#idOf(member));
  }

  /** Whether the node is connected but suspected, because it has just stopped responding. */
  isSilent(member: string): boolean {
    return this.#options.suspicions.isSilent(this.#idOf(member));
  }

  /** Resolves when `isUp` and `isSilent` are current. Returns undefined if they already are. */
  ascertain(member: string): Promise<void> | undefined {
    return this.#options.suspicions.ascertain(this.#idOf(member));
  }

  /** Never rejects. `isPatient` is passed to the transport's `request`. */
  async ask(
    member: string,
    asked: number,
    place: Place,
    body: Uint8Array,
    timeoutMs: number,
    isPatient: boolean = false,
  ): Promise<PartitionResponse> {
    const writer = new ByteWriter(128 + body.length);
    writer.u8(asked);
    writer.uint(place.replicas);
    writer.uint(place.partition);
    writer.bytes(this.#options.ring.at(place)?.bytes ?? NOTHING);
    writer.raw(body);
    const over = this.#options.suspicions.expect(this.#idOf(member));
    const answer = await this.request(member, writer.take(), timeoutMs, isPatient);
    over();
    return answer instanceof Uint8Array ? this.#read(place, answer) : answer;
  }

  request(
    member: string,
    payload: Uint8Array,
    timeoutMs: number,
    isPatient: boolean = false,
  ): Promise<Uint8Array | PartitionResponse> {
    const { transport, suspicions } = this.#options;
    const peer = this.#idOf(member);
    return new Promise((resolve) =>
      transport.request(
        peer,
        Channels.partitions,
        payload,
        timeoutMs,
        (error, reply) => {
          if (reply !== undefined) suspicions.heard(peer);
          const outcome = error instanceof TransportError ? error.outcome : 'unknown';
          // Show the address, because a node ID means nothing to an operator.
          resolve(reply ?? { kind: 'failed', outcome, why: error?.message.replace(`node ${peer}`, member) ?? '' });
        },
        isPatient,
      ),
    );
  }

  /** Serves requests. `answer` receives those with a current placement, and `unplaced` those that carry none. */
  listen(
    answer: RequestHandler,
    unplaced: (body: ByteReader, asked: number) => Uint8Array | Promise<Uint8Array>,
    complain: (error: unknown) => void,
  ): void {
    const { transport, ring, suspicions } = this.#options;
    const answered = async (payload: Uint8Array): Promise<Uint8Array> => {
      const body = new ByteReader(payload);
      const asked = body.u8();
      if (asked === RequestType.roots || asked === RequestType.changeLog) return unplaced(body, asked);
      const place = { replicas: body.uint(), partition: body.uint() };
      const theirs = body.bytes();
      if (!sameBytes(ring.at(place)?.bytes ?? NOTHING, theirs)) {
        const later = ring.adopt(place, Placement.read(theirs));
        if (!sameBytes(later.bytes, theirs)) return written(Status.moved, later.bytes);
      }
      return encoded(await answer({ asked, place, body }));
    };
    // A request that throws gets no response, and times out at its sender.
    transport.answer(Channels.partitions, (from, payload, reply) => {
      suspicions.heard(from);
      answered(payload).then(reply, complain);
    });
  }

  #idOf(member: string): NodeId {
    const known = this.#ids.get(member) ?? this.#options.idOf(member);
    this.#ids.set(member, known);
    return known;
  }

  #read(place: Place, answer: Uint8Array): PartitionResponse {
    const body = answer.subarray(1);
    switch (answer[0]) {
      case Status.done:
        return { kind: 'done', body };
      case Status.moved:
        this.#options.ring.adopt(place, Placement.read(body));
        return { kind: 'moved' };
      case Status.refused:
        return decodeRefusal(new TextDecoder().decode(body));
      default:
        return { kind: 'failed', outcome: 'unknown', why: new TextDecoder().decode(body) };
    }
  }
}

function encoded(result: Uint8Array | PartitionResponse): Uint8Array {
  if (result instanceof Uint8Array) return written(Status.done, result);
  switch (result.kind) {
    case 'done':
      return written(Status.done, result.body);
    case 'moved':
      return written(Status.refused, new TextEncoder().encode('the partition is moving'));
    case 'refused':
      return written(Status.refused, new TextEncoder().encode(result.why));
    case 'failed':
      return written(Status.failed, new TextEncoder().encode(result.why));
  }
}

function written(status: number, body: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(1 + body.length);
  bytes[0] = status;
  bytes.set(body, 1);
  return bytes;
}
