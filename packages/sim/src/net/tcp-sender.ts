/**
 * The sending half of a TCP endpoint: send buffer, flow control and segmentation. Chunks are split and merged at
 * random, because decoders must not rely on write boundaries in a stream.
 */
import { hashBytes } from '../engine/digest.ts';
import type { Link, Pipe } from './link.ts';
import { Outbox } from './outbox.ts';
import { Segment, type SegmentKind } from './segment.ts';
import type { NetStack } from './stack.ts';
import type { TcpEndpoint } from './tcp-endpoint.ts';

/** The maximum size of a delivered chunk, as for a real socket read. */
const CHUNK_MAX_BYTES = 64 * 1024;

export class TcpSender {
  readonly outbox: Outbox;
  readonly out: Link;
  readonly back: Link;
  /** True while the window is full and the peer's process must read before more can be sent. */
  waitsForWindow = false;
  readonly #stack: NetStack;
  readonly #id: number;
  readonly #receiver: TcpEndpoint;
  readonly #pipe: Pipe = { lastArrivalUs: 0, interruption: 0 };
  #sentSegments = 0;
  #sentBytes = 0;
  /** Bytes that the peer is known to have read. */
  #takenBytes = 0;
  /** The latest data segment in flight. Data that would arrive at the same time is merged into it. */
  #newest: Segment | undefined;

  constructor(stack: NetStack, id: number, receiver: TcpEndpoint, out: Link, back: Link) {
    this.#stack = stack;
    this.#id = id;
    this.#receiver = receiver;
    this.out = out;
    this.back = back;
    this.outbox = new Outbox(stack.slab);
  }

  /** True if there is data that the peer is not known to have read. */
  get isUnanswered(): boolean {
    return this.#sentBytes > this.#takenBytes || this.outbox.sizeBytes > 0;
  }

  /** Sends as much as the window allows. Returns `reset` if the network reset the connection instead. */
  sendQueued(): 'done' | 'waiting' | 'reset' {
    while (this.outbox.sizeBytes > 0) {
      if (!this.back.isInterrupted) this.#takenBytes = this.#receiver.takenBytes;
      const room = this.#stack.limits.windowBytes - (this.#sentBytes - this.#takenBytes);
      if (room <= 0) {
        this.waitsForWindow = true;
        return 'waiting';
      }
      if (!this.#sendData(this.outbox.take(Math.min(room, this.outbox.sizeBytes, CHUNK_MAX_BYTES)))) return 'reset';
    }
    return 'done';
  }

  send(kind: SegmentKind, bytes?: Uint8Array): Segment {
    const segment = new Segment(kind, this.out, this.#pipe, this.#receiver, bytes);
    // Resets and window updates have no sequence number, so the receiver handles them without waiting for earlier data.
    if (kind !== 'reset' && kind !== 'window') segment.order = this.#sentSegments++;
    this.out.sendOrdered(segment);
    return segment;
  }

  #sendData(bytes: Uint8Array): boolean {
    const { digest } = this.#stack.engine;
    digest.fold(this.#id);
    digest.fold(hashBytes(bytes));
    this.#sentBytes += bytes.length;
    const { random, quality } = this.out;
    if (random.chance(quality.reset)) {
      this.out.disturbed += 1;
      this.send('reset');
      return false;
    }
    let from = 0;
    while (bytes.length - from > 1 && random.chance(quality.split)) {
      const to = from + 1 + random.below(bytes.length - from - 1);
      this.#newest = this.send('data', bytes.subarray(from, to));
      from = to;
    }
    if (from === 0) this.#sendOrJoin(bytes);
    else this.#newest = this.send('data', bytes.subarray(from));
    return true;
  }

  /** Sends data, merging it into the previous segment if both arrive at the same time. */
  #sendOrJoin(bytes: Uint8Array): void {
    const before = this.#newest;
    const segment = this.send('data', bytes);
    this.#newest = segment;
    const { queue } = this.#stack.engine;
    if (before === undefined || !queue.areTogether(before, segment)) return;
    if (before.sizeBytes + bytes.length > CHUNK_MAX_BYTES) return;
    const joined = this.#stack.slab.take(before.sizeBytes + bytes.length);
    joined.set(before.bytes!);
    joined.set(bytes, before.sizeBytes);
    before.bytes = joined;
    queue.cancel(segment);
    this.#sentSegments -= 1;
    this.#newest = before;
  }
}
