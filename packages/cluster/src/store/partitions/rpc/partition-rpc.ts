/**
 * What processes that keep partitions ask each other. Each question names a partition, and who keeps it as far as the asker knows; whoever knows better answers with that, and does
 * nothing else. So nothing is written to, or read from, an owner of the past.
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

/** By their number on the wire. A number is never reused. */
export const RequestType = {
  /** Take these changes, as one who keeps the partition. */
  changes: 0,
  /** Questions of `MerkleDiff`, and what follows: as among those who have all. */
  hashes: 1,
  buckets: 2,
  /** What does a key hold? */
  state: 3,
  /** Change a key, and see to it that others have it. */
  edit: 4,
  /** Are these the same at yours? Of many partitions at once, so without a placement. */
  roots: 5,
  /** Which of these do you lack? From one who does not keep the partition any more. */
  offer: 6,
  /** Take these changes for an owner that is away. */
  lent: 7,
  /** How much do you know of it? One byte: `Holding.level`. */
  level: 8,
  /** Which keys of a store do you have, also those that hold nothing any more? */
  keys: 9,
  /** As `state`, of some of the keys that share a record. */
  excerpt: 10,
  /** Which keys of a store have changed since you were asked last? Answered when there are any. Without a placement, too. */
  changeLog: 11,
  /** Do you have something that the owners may lack? One byte; if so, behind it the answer to the `state`, `excerpt` or `keys` that this may carry. */
  owed: 12,
} as const;

const NOTHING = new Uint8Array(0);

const Status = { done: 0, moved: 1, refused: 2, failed: 3 } as const;

export type PartitionResponse =
  | { readonly kind: 'done'; readonly body: Uint8Array }
  /** The partition is kept by others than the asker thought; who it is has been noted. */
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

  /** It is up, and has just ceased to answer: others are asked first. */
  isSilent(member: string): boolean {
    return this.#options.suspicions.isSilent(this.#idOf(member));
  }

  /** Resolves when `isUp` and `isSilent` tell how it is now. Undefined when they do already. */
  ascertain(member: string): Promise<void> | undefined {
    return this.#options.suspicions.ascertain(this.#idOf(member));
  }

  /** Never rejects. `isPatient`: as for the transport's `request`. */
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
          // Its number means nothing to an operator.
          resolve(reply ?? { kind: 'failed', outcome, why: error?.message.replace(`node ${peer}`, member) ?? '' });
        },
        isPatient,
      ),
    );
  }

  /** `answer` is called with questions that were asked in the knowledge of who keeps the partition; `unplaced` with those that need none. */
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
    // One that cannot be answered is not: its asker waits, and takes it for lost.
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
