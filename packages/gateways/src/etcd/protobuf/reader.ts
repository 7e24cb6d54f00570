/** Reads protobuf's wire format (varint, fixed, length-delimited) from one buffer. */

export const WireType = { varint: 0, fixed64: 1, bytes: 2, startGroup: 3, endGroup: 4, fixed32: 5 } as const;

/** A message violates the wire format or its schema. The error text gives the location and the reason. */
export class ProtobufError extends Error {
  override readonly name = 'ProtobufError';
}

/** A message has more embedded messages than its reader allows. */
export class TooManyMessagesError extends ProtobufError {}

const TWO_32 = 4294967296;
/** The maximum nesting depth of messages. It protects the stack and is far above what valid requests need. */
export const DEPTH_MAX = 100;

/**
 * A protobuf decoder that returns integers as numbers. A 64-bit value outside ±(2^53 − 1) is rounded, but never to a
 * safe integer, so `Number.isSafeInteger` detects it.
 *
 * Byte fields are views into the input buffer, not copies.
 */
export class Reader {
  readonly #buffer: Buffer;
  readonly #start: number;
  pos: number;
  /** The end offset of the message being read. */
  end: number;
  #depth = 0;
  /** How many more embedded messages may be read. */
  messagesLeft: number = Number.POSITIVE_INFINITY;

  /** Reads `bytes` from `start` to `end`. */
  constructor(bytes: Uint8Array, start: number = 0, end: number = bytes.length) {
    this.#buffer = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#start = start;
    this.pos = start;
    this.end = end;
  }

  /** The number of bytes consumed, for error messages. */
  get offset(): number {
    return this.pos - this.#start;
  }

  /** A varint of up to 64 bits as a signed integer: the wire form of int64, int32, bool and enums. */
  int64(): number {
    const first = this.#byte();
    if (first < 0x80) return first;
    return this.#long(first, true);
  }

  /** A varint of up to 64 bits as an unsigned integer. */
  uint64(): number {
    const first = this.#byte();
    if (first < 0x80) return first;
    return this.#long(first, false);
  }

  /** Reads an unsigned varint without rounding, for ids that use all 64 bits. */
  uint64Exact(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.#byte();
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw new ProtobufError(`varint at byte ${this.offset} is longer than the 10 bytes of a 64-bit integer`);
  }

  /** Reads an unsigned 64-bit varint and clears its highest bit. */
  uint63(): number {
    const first = this.#byte();
    if (first < 0x80) return first;
    return this.#long(first, false, 0x7fffffff);
  }

  /**
   * Reads a tag: a field number and a wire type.
   *
   * @throws ProtobufError if the field number is out of range.
   */
  tag(): number {
    const first = this.#byte();
    if (first < 0x80) return first;
    const tag = this.#long(first, false);
    if (tag >= TWO_32) throw new ProtobufError(`invalid field number ${Math.floor(tag / 8)} at byte ${this.offset}`);
    return tag;
  }

  /** The lower 32 bits of a varint. */
  uint32(): number {
    const first = this.#byte();
    if (first < 0x80) return first;
    return this.#long(first, false) % TWO_32;
  }

  #long(first: number, signed: boolean, highMask = 0xffffffff): number {
    let low = first & 0x7f;
    let byte = 0x80;
    for (let shift = 7; shift < 28; shift += 7) {
      byte = this.#byte();
      low |= (byte & 0x7f) << shift;
      if (byte < 0x80) return low;
    }
    byte = this.#byte();
    low = (low | ((byte & 0x0f) << 28)) >>> 0;
    let high = (byte & 0x7f) >>> 4;
    for (let shift = 3; byte >= 0x80; shift += 7) {
      if (shift > 31)
        throw new ProtobufError(`varint at byte ${this.offset} is longer than the 10 bytes of a 64-bit integer`);
      byte = this.#byte();
      high |= (byte & 0x7f) << shift;
    }
    return (signed ? high | 0 : (high & highMask) >>> 0) * TWO_32 + low;
  }

  #byte(): number {
    if (this.pos >= this.end) throw new ProtobufError(`message ends inside a field, at byte ${this.offset}`);
    return this.#buffer[this.pos++]!;
  }

  bytes(): Uint8Array {
    const start = this.#take(this.uint64());
    return this.#buffer.subarray(start, this.pos);
  }

  string(): string {
    const start = this.#take(this.uint64());
    return this.#buffer.toString('utf8', start, this.pos);
  }

  /** Narrows the reader to an embedded message. Returns the outer end offset, to be passed to `leave`. */
  enter(): number {
    if (--this.messagesLeft < 0) throw new TooManyMessagesError('there are too many embedded messages');
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw new ProtobufError(`messages are embedded more than ${DEPTH_MAX} deep`);
    const outer = this.end;
    const length = this.uint64();
    this.end = this.#take(length) + length;
    this.pos = this.end - length;
    return outer;
  }

  leave(outer: number): void {
    this.#depth -= 1;
    this.end = outer;
  }

  /** Skips an unknown field whose tag has just been read. */
  skip(tag: number): void {
    const wireType = tag & 7;
    switch (wireType) {
      case WireType.varint:
        this.uint64();
        return;
      case WireType.fixed64:
        this.#take(8);
        return;
      case WireType.bytes:
        this.#take(this.uint64());
        return;
      case WireType.fixed32:
        this.#take(4);
        return;
      case WireType.startGroup:
        this.#skipGroup(tag + 1);
        return;
      default:
        throw new ProtobufError(`wire type ${wireType} at byte ${this.offset}: expected 0 to 3 or 5`);
    }
  }

  /** Skips all fields up to a group's end tag. Groups are deprecated, but parsers must still accept them. */
  #skipGroup(endTag: number): void {
    this.#depth += 1;
    if (this.#depth > DEPTH_MAX) throw new ProtobufError(`messages are embedded more than ${DEPTH_MAX} deep`);
    for (let tag = this.tag(); tag !== endTag; tag = this.tag()) {
      if (tag < 8) throw new ProtobufError(`field number 0 at byte ${this.offset}`);
      this.skip(tag);
    }
    this.#depth -= 1;
  }

  /** Advances by `length` bytes and returns their start offset. */
  #take(length: number): number {
    const start = this.pos;
    if (length > this.end - start) {
      throw new ProtobufError(
        `field at byte ${start - this.#start} claims ${length} bytes, ${this.end - start} are left`,
      );
    }
    this.pos = start + length;
    return start;
  }
}
