import { BinaryReader } from '@bufbuild/protobuf/wire';

/** A message violates the wire format or its schema. */
export class ProtobufError extends Error {
  override readonly name = 'ProtobufError';
}

/** A message has more embedded messages than its reader allows. */
export class TooManyMessagesError extends ProtobufError {}

/** The maximum nesting depth of messages. It protects the stack and is far above what valid requests need. */
export const DEPTH_MAX = 100;

/** A varint of up to this many bytes fits into a signed or unsigned 32-bit integer. */
const SHORT_VARINT_BYTES = 4;

/**
 * The library's reader, with limits on embedded messages and with integers as numbers. A 64-bit value outside
 * ±(2^53 − 1) is rounded, but never to a safe integer, so `Number.isSafeInteger` detects it.
 */
export class Reader extends BinaryReader {
  #depth = 0;
  #messagesLeft: number;

  constructor(bytes: Uint8Array, messagesMax: number) {
    super(bytes);
    this.#messagesLeft = messagesMax;
  }

  /** Reads a 64-bit varint. Small values, which are the usual case, allocate no bigint. */
  number(type: 'int64' | 'uint64'): number {
    const start = this.pos;
    const low = this.uint32();
    if (this.pos - start <= SHORT_VARINT_BYTES) return low;
    this.pos = start;
    return Number(this[type]());
  }

  /**
   * Checks that the next length-delimited value ends by `end`, without consuming it. The library checks only against
   * the whole buffer, and only the lower 32 bits of the length.
   */
  checkLength(end: number): void {
    const start = this.pos;
    const length = this.number('uint64');
    const left = Math.max(0, end - this.pos);
    if (length > left) throw new ProtobufError(`field at byte ${this.pos} claims ${length} bytes, ${left} are left`);
    this.pos = start;
  }

  /** Enters an embedded message, and returns its end offset. Call `leave` after reading it. */
  enter(): number {
    if (--this.#messagesLeft < 0) throw new TooManyMessagesError('there are too many embedded messages');
    if (++this.#depth > DEPTH_MAX) throw new ProtobufError(`messages are embedded more than ${DEPTH_MAX} deep`);
    const length = this.uint32();
    return this.pos + length;
  }

  leave(): void {
    this.#depth -= 1;
  }
}
