/**
 * Range-based set reconciliation (Meyer, "Range-Based Set Reconciliation", SRDS 2023, section 3). Two peers compare
 * fingerprints of ranges of their sorted sets, split the ranges that differ, and exchange the items of small ranges.
 *
 *     initiator                                       responder
 *       start() ---------- whole range: fingerprint ----->
 *       receive(…) <------ 16 ranges: fingerprints ------ receive(…)
 *       receive(…) ------- …, small ranges: items ------->
 *       receive(…) <------ items missing on each side ---- receive(…)
 *       undefined: done
 *
 * It takes O(d · log n) bytes and O(log n) round trips for d differences, and far less if they are clustered. If mostly
 * recent items differ, use items that sort by time.
 *
 * Only the last message sent and received are remembered. Either set may change during an exchange, and a retransmitted
 * message gets a response again.
 *
 * A fingerprint is the first 16 bytes of the digest over the sum of the items' digests and the item count. Pure.
 */
import { ByteReader, ByteWriter, binaryFromBytes } from '../base/index.ts';
import { type Digest, sameBytes } from './digest.ts';
import { type RangeSet, SUM_BYTES } from './range-set.ts';

export interface RangeReconciliationOptions {
  readonly digest: Digest<'adversaries'>;
  /** The number of parts into which a differing range is split. Default 16. */
  readonly parts?: number;
  /** A range with at most this many items is sent as a list rather than split. Default 32. */
  readonly listedMax?: number;
  /** Approximate maximum message size. The remaining ranges are deferred to the next message. Default 1 MiB. */
  readonly messageBytesMax?: number;
}

const FINGERPRINT_BYTES = 16;
const SKIP = 0;
const FINGERPRINT = 1;
const ITEMS = 2;
const ANSWER = 3;

const EMPTY: Uint8Array = new Uint8Array(0);

type Bound = Uint8Array | undefined;

/**
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/cluster/src/leaderless/replication/anti-entropy.ts.
 */
export class RangeReconciliation {
  readonly #set: RangeSet;
  readonly #digest: Digest<'adversaries'>;
  readonly #parts: number;
  readonly #listedMax: number;
  readonly #messageBytesMax: number;
  #missing = new DistinctItems();
  #surplus = new DistinctItems();
  /** The items listed in the last message sent, keyed by their range. */
  #listed = new Map<string, readonly Uint8Array[]>();
  /** The last message received. `#listedBefore` holds the lists that it responded to. */
  #lastReceived: Uint8Array = EMPTY;
  #listedBefore = this.#listed;

  constructor(set: RangeSet, options: RangeReconciliationOptions) {
    this.#set = set;
    this.#digest = options.digest;
    this.#parts = options.parts ?? 16;
    this.#listedMax = options.listedMax ?? 32;
    this.#messageBytesMax = options.messageBytesMax ?? 1 << 20;
    if (!(this.#parts >= 2)) throw new RangeError(`parts must be at least 2, not ${this.#parts}`);
    if (!(this.#listedMax >= this.#parts))
      throw new RangeError(`listedMax must be at least parts (${this.#parts}), not ${this.#listedMax}`);
  }

  /** The items that the peer has and this side lacked. Complete once the exchange has ended. */
  get missing(): readonly Uint8Array[] {
    return this.#missing.items;
  }

  /** The items that this side has and the peer lacks. */
  get surplus(): readonly Uint8Array[] {
    return this.#surplus.items;
  }

  /**
   * Returns the first message. Only one side calls this. Calling it again clears the results and starts a new exchange,
   * for which the peer must create a new instance.
   */
  start(): Uint8Array {
    const message = new RangeMessage();
    const { size } = this.#set;
    this.#listed = new Map();
    this.#lastReceived = EMPTY;
    this.#missing = new DistinctItems();
    this.#surplus = new DistinctItems();
    // Start with a single fingerprint, because the sets are usually equal.
    if (size > this.#listedMax) this.#fingerprint(message, undefined, 0, size);
    else this.#describe(message, EMPTY, undefined, 0, size);
    return message.take();
  }

  /**
   * Processes a message and returns the response, or undefined if the exchange is complete. Throws `BytesError` or
   * `RangeError` if the message is malformed.
   */
  receive(bytes: Uint8Array): Uint8Array | undefined {
    const before = this.#listed;
    // A retransmitted message refers to the lists sent before its first delivery, not to those in the response to it.
    const listed = sameBytes(bytes, this.#lastReceived) ? this.#listedBefore : before;
    this.#listed = new Map();
    try {
      const reply = this.#reply(bytes, listed);
      this.#lastReceived = bytes.slice();
      this.#listedBefore = listed;
      return reply;
    } catch (error) {
      // Restore the state, because the expected message may still arrive after this malformed one.
      this.#listed = before;
      throw error;
    }
  }

  #reply(bytes: Uint8Array, listed: ReadonlyMap<string, readonly Uint8Array[]>): Uint8Array | undefined {
    const reader = new ByteReader(bytes);
    const reply = new RangeMessage();
    let lower = EMPTY;
    let from = 0;
    while (reader.remaining > 0) {
      const upper = readBound(reader, this.#set.itemBytes);
      if (upper !== undefined && compareBytes(upper, lower) <= 0)
        throw new RangeError('the bounds of ranges must ascend');
      const to = this.#set.rank(upper);
      if (reply.length > this.#messageBytesMax) {
        // The message is full, so send the remainder as one range to be compared again.
        this.#fingerprint(reply, undefined, from, this.#set.size);
        return reply.take();
      }
      this.#answer(reader, reply, lower, upper, from, to, listed);
      if (upper === undefined) {
        reader.expectEnd();
        break;
      }
      lower = upper;
      from = to;
    }
    return reply.isEmpty ? undefined : reply.take();
  }

  #answer(
    reader: ByteReader,
    reply: RangeMessage,
    lower: Uint8Array,
    upper: Bound,
    from: number,
    to: number,
    listed: ReadonlyMap<string, readonly Uint8Array[]>,
  ): void {
    switch (reader.uint(ANSWER)) {
      case SKIP:
        return reply.skip(upper);
      case FINGERPRINT:
        if (sameBytes(reader.raw(FINGERPRINT_BYTES), this.#fingerprintOf(from, to))) return reply.skip(upper);
        return this.#describe(reply, lower, upper, from, to);
      case ITEMS:
        return this.#answerItems(reply, lower, upper, this.#readItems(reader), from, to);
      default:
        this.#takeAnswer(reader, listed.get(keyOf(lower, upper)) ?? []);
        return reply.skip(upper);
    }
  }

  /** Appends a range's items if there are few, and otherwise the fingerprints of its parts. */
  #describe(message: RangeMessage, lower: Uint8Array, upper: Bound, from: number, to: number): void {
    if (to - from <= this.#listedMax) {
      const items = this.#itemsOf(from, to);
      this.#listed.set(keyOf(lower, upper), items);
      message.range(upper, ITEMS);
      return message.items(items);
    }
    let start = from;
    for (let part = 1; part <= this.#parts; part++) {
      const end = part === this.#parts ? to : from + Math.floor(((to - from) * part) / this.#parts);
      const bound = part === this.#parts ? upper : shortestBetween(this.#set.at(end - 1), this.#set.at(end));
      this.#fingerprint(message, bound, start, end);
      start = end;
    }
  }

  #fingerprint(message: RangeMessage, upper: Bound, from: number, to: number): void {
    message.range(upper, FINGERPRINT);
    message.raw(this.#fingerprintOf(from, to));
  }

  #fingerprintOf(from: number, to: number): Uint8Array {
    const bytes = new Uint8Array(SUM_BYTES + 4);
    this.#set.sum(from, to, bytes);
    new DataView(bytes.buffer).setUint32(SUM_BYTES, to - from, true);
    return this.#digest.of(bytes).subarray(0, FINGERPRINT_BYTES);
  }

  #itemsOf(from: number, to: number): Uint8Array[] {
    return Array.from({ length: to - from }, (_, i) => this.#set.at(from + i));
  }

  #readItems(reader: ByteReader): Uint8Array[] {
    const count = reader.count(this.#set.itemBytes);
    return Array.from({ length: count }, () => reader.raw(this.#set.itemBytes).slice());
  }

  /** Compares the peer's item list for a range with the local items, and responds with the difference. */
  #answerItems(
    reply: RangeMessage,
    lower: Uint8Array,
    upper: Bound,
    theirs: readonly Uint8Array[],
    from: number,
    to: number,
  ): void {
    // This side has many more items in the range than the peer, so split it rather than sending them all.
    if (to - from > this.#parts * this.#listedMax) return this.#describe(reply, lower, upper, from, to);
    const mine = this.#itemsOf(from, to);
    const names = new Set(theirs.map((item) => binaryFromBytes(item)));
    const surplus = mine.filter((item) => !names.has(binaryFromBytes(item)));
    const missing = theirs.map((item) => !this.#set.has(item));
    this.#surplus.add(surplus);
    this.#missing.add(theirs.filter((_, i) => missing[i]));
    if (surplus.length === 0 && !missing.includes(true)) return reply.skip(upper);
    reply.range(upper, ANSWER);
    reply.items(surplus);
    reply.bits(missing);
  }

  #takeAnswer(reader: ByteReader, listed: readonly Uint8Array[]): void {
    this.#missing.add(this.#readItems(reader).filter((item) => !this.#set.has(item)));
    const bits = reader.bytes(Math.ceil(listed.length / 8));
    this.#surplus.add(listed.filter((_, i) => ((bits[i >> 3] ?? 0) >> (i & 7)) & 1));
  }
}

/** A list of items in insertion order that ignores duplicates, such as those from a retransmitted message. */
class DistinctItems {
  readonly items: Uint8Array[] = [];
  readonly #names = new Set<string>();

  add(items: readonly Uint8Array[]): void {
    for (const item of items) {
      const name = binaryFromBytes(item);
      if (this.#names.has(name)) continue;
      this.#names.add(name);
      this.items.push(item);
    }
  }
}

/** Builds a message from consecutive ranges. Adjacent skipped ranges are merged, and trailing ones are omitted. */
class RangeMessage {
  readonly #writer = new ByteWriter(1024);
  #skipped: { readonly upper: Bound } | undefined;

  get length(): number {
    return this.#writer.length;
  }

  get isEmpty(): boolean {
    return this.#writer.length === 0;
  }

  skip(upper: Bound): void {
    this.#skipped = { upper };
  }

  range(upper: Bound, mode: number): void {
    if (this.#skipped !== undefined) {
      writeBound(this.#writer, this.#skipped.upper);
      this.#writer.uint(SKIP);
      this.#skipped = undefined;
    }
    writeBound(this.#writer, upper);
    this.#writer.uint(mode);
  }

  items(items: readonly Uint8Array[]): void {
    this.#writer.uint(items.length);
    for (const item of items) this.#writer.raw(item);
  }

  bits(bits: readonly boolean[]): void {
    const bytes = new Uint8Array(Math.ceil(bits.length / 8));
    bits.forEach((bit, i) => {
      if (bit) bytes[i >> 3]! |= 1 << (i & 7);
    });
    this.#writer.bytes(bytes);
  }

  raw(bytes: Uint8Array): void {
    this.#writer.raw(bytes);
  }

  take(): Uint8Array {
    return this.#writer.take();
  }
}

/** Writes a bound as its length plus 1 and its bytes, or as 0 if it is unbounded. */
function writeBound(writer: ByteWriter, bound: Bound): void {
  writer.uint(bound === undefined ? 0 : bound.length + 1);
  if (bound !== undefined) writer.raw(bound);
}

function readBound(reader: ByteReader, itemBytes: number): Bound {
  const length = reader.uint(itemBytes + 1);
  return length === 0 ? undefined : reader.raw(length - 1).slice();
}

/** Returns the shortest byte string in (low, high]. Requires low < high and equal lengths. */
function shortestBetween(low: Uint8Array, high: Uint8Array): Uint8Array {
  let same = 0;
  while (low[same] === high[same]) same += 1;
  return high.subarray(0, same + 1);
}

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  for (let i = 0; i < Math.min(a.length, b.length); i++) if (a[i] !== b[i]) return a[i]! - b[i]!;
  return a.length - b.length;
}

/** Returns a map key for a range. It is unambiguous because an upper bound is never empty. */
function keyOf(lower: Uint8Array, upper: Bound): string {
  return `${lower.length}:${binaryFromBytes(lower)}${upper === undefined ? '' : binaryFromBytes(upper)}`;
}
