import { WireError } from './error.ts';
import { describeForeignBytes } from './foreign.ts';
import { FRAME_BYTES_MAX, FRAME_HEADER_BYTES, HANDSHAKE_BYTES_MAX, PREFACE } from './frame.ts';
import { FRUGAL_MEMORY, type FrameMemory } from './frame-memory.ts';

/** Receives one complete frame. `payload` is never modified afterwards, unless the sink calls `release`. */
export type FrameSink = (kind: number, payload: Uint8Array) => void;

/**
 * Splits a stream of chunks into frames. A frame within one chunk is not copied. One that spans chunks is assembled in
 * a `FrameMemory` buffer, by default at most twice the size of the bytes received.
 *
 * It expects `PREFACE` first, and limits frames to `HANDSHAKE_BYTES_MAX` until `established` is called. It throws only
 * `WireError`, and must not be used afterwards.
 */
export class FrameDecoder {
  readonly #sink: FrameSink;
  #bytesMax: number = HANDSHAKE_BYTES_MAX;
  #memory: FrameMemory = FRUGAL_MEMORY;
  #prefaceSeen = 0;
  /** Collects a header that spans chunks. */
  readonly #header: Uint8Array = new Uint8Array(FRAME_HEADER_BYTES);
  #headerFilled = 0;
  /** The payload being assembled, or `undefined` between frames. */
  #partial: Uint8Array | undefined;
  #partialKind = 0;
  #partialFilled = 0;
  #partialLength = 0;
  /** The assembled payload that the sink is handling, and its buffer. */
  #handed: { readonly payload: Uint8Array; readonly buffer: Uint8Array } | undefined;
  #stopped = false;

  constructor(sink: FrameSink) {
    this.#sink = sink;
  }

  /** Ends the handshake. From the next frame on, up to `bytesMax` bytes are accepted. */
  established(bytesMax: number = FRAME_BYTES_MAX, memory: FrameMemory = FRUGAL_MEMORY): void {
    this.#bytesMax = bytesMax;
    this.#memory = memory;
  }

  /** Lets the payload's buffer be reused. Only the sink may call this, for the frame it is handling. */
  release(payload: Uint8Array): void {
    const handed = this.#handed;
    if (handed?.payload !== payload) return;
    this.#handed = undefined;
    this.#memory.give?.(handed.buffer);
  }

  /** Ignores the rest of the current chunk and all later ones. May be called by the sink. */
  stop(): void {
    this.#stopped = true;
    this.#partial = undefined;
  }

  /** Passes all frames that `chunk` completes to the sink, synchronously and in order. */
  push(chunk: Uint8Array): void {
    let at = this.#prefaceSeen < PREFACE.length ? this.#preface(chunk) : 0;
    while (at < chunk.length && !this.#stopped) {
      if (this.#partial !== undefined) at = this.#fill(chunk, at);
      else if (this.#headerFilled === 0 && chunk.length - at >= FRAME_HEADER_BYTES) at = this.#frame(chunk, at);
      else at = this.#headerByte(chunk, at);
    }
  }

  #preface(chunk: Uint8Array): number {
    let at = 0;
    while (at < chunk.length && this.#prefaceSeen < PREFACE.length) {
      if (chunk[at] !== PREFACE[this.#prefaceSeen]) {
        const seen = this.#prefaceSeen === at ? chunk : undefined;
        throw new WireError('wrong-protocol', `not Quorate's native protocol: ${describeForeignBytes(seen)}`);
      }
      at += 1;
      this.#prefaceSeen += 1;
    }
    return at;
  }

  /** Decodes a frame whose whole header is in this chunk. */
  #frame(chunk: Uint8Array, at: number): number {
    const length = (chunk[at]! | (chunk[at + 1]! << 8) | (chunk[at + 2]! << 16) | (chunk[at + 3]! << 24)) >>> 0;
    this.#check(length);
    const start = at + FRAME_HEADER_BYTES;
    const end = at + 4 + length;
    if (end <= chunk.length) {
      this.#sink(chunk[at + 4]!, chunk.subarray(start, end));
      return end;
    }
    this.#begin(chunk[at + 4]!, length - 1);
    return start;
  }

  #headerByte(chunk: Uint8Array, at: number): number {
    const header = this.#header;
    header[this.#headerFilled++] = chunk[at]!;
    if (this.#headerFilled < FRAME_HEADER_BYTES) return at + 1;
    this.#headerFilled = 0;
    const length = (header[0]! | (header[1]! << 8) | (header[2]! << 16) | (header[3]! << 24)) >>> 0;
    this.#check(length);
    if (length === 1) this.#sink(header[4]!, EMPTY);
    else if (chunk.length - at >= length) {
      this.#sink(header[4]!, chunk.subarray(at + 1, at + length));
      return at + length;
    } else this.#begin(header[4]!, length - 1);
    return at + 1;
  }

  #begin(kind: number, payloadBytes: number): void {
    this.#partial = this.#memory.take(payloadBytes);
    this.#partialKind = kind;
    this.#partialFilled = 0;
    this.#partialLength = payloadBytes;
  }

  #fill(chunk: Uint8Array, at: number): number {
    const length = this.#partialLength;
    const take = Math.min(chunk.length - at, length - this.#partialFilled);
    const filled = this.#partialFilled + take;
    let partial = this.#partial!;
    if (filled > partial.length) {
      const grown = new Uint8Array(Math.min(length, Math.max(filled, partial.length * 2)));
      grown.set(partial.subarray(0, this.#partialFilled));
      partial = grown;
      this.#partial = grown;
    }
    partial.set(chunk.subarray(at, at + take), this.#partialFilled);
    this.#partialFilled = filled;
    if (filled === length) this.#complete(partial);
    return at + take;
  }

  #complete(buffer: Uint8Array): void {
    const payload = buffer.length === this.#partialLength ? buffer : buffer.subarray(0, this.#partialLength);
    this.#partial = undefined;
    this.#handed = { payload, buffer };
    this.#sink(this.#partialKind, payload);
    this.#handed = undefined;
  }

  #check(length: number): void {
    if (length === 0) throw new WireError('malformed', 'a frame has length 0, but needs at least 1 byte for its kind');
    if (length > this.#bytesMax) {
      throw new WireError('too-large', `a frame has ${length} bytes, but the limit is ${this.#bytesMax}`);
    }
  }
}

const EMPTY: Uint8Array = new Uint8Array(0);
