/**
 * Size of a frame header. A frame is a 4-byte length of the remainder, a 4-byte id and the payload, all big-endian. The
 * reader returns payloads as views into the received chunks, and copies only frames that span chunks.
 */
import { assert } from '../base/index.ts';

export const FRAME_HEADER_BYTES: number = 8;

/** The peer sent a malformed or oversized frame. The connection must be closed. */
export class FrameError extends Error {
  override readonly name = 'FrameError';
}

/** Accumulates frames in one buffer, so that they can be sent in a single write. */
export class FrameWriter {
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;

  constructor(initialBytes = 4_096) {
    assert(initialBytes >= FRAME_HEADER_BYTES, `initialBytes must be at least ${FRAME_HEADER_BYTES}`);
    this.#bytes = new Uint8Array(initialBytes);
    this.#view = new DataView(this.#bytes.buffer);
  }

  get length(): number {
    return this.#length;
  }

  /** Appends a frame. `id` must be in [0, 2^32). O(payload). */
  add(id: number, payload: Uint8Array): void {
    const end = this.#length + FRAME_HEADER_BYTES + payload.length;
    if (end > this.#bytes.length) this.#grow(end);
    this.#view.setUint32(this.#length, payload.length + 4);
    this.#view.setUint32(this.#length + 4, id);
    this.#bytes.set(payload, this.#length + FRAME_HEADER_BYTES);
    this.#length = end;
  }

  /** Returns the frames added since the last call, or undefined if there are none. The caller owns the bytes. */
  take(): Uint8Array | undefined {
    if (this.#length === 0) return undefined;
    const taken = this.#bytes.slice(0, this.#length);
    this.#length = 0;
    return taken;
  }

  #grow(neededBytes: number): void {
    const bytes = new Uint8Array(Math.max(neededBytes, this.#bytes.length * 2));
    bytes.set(this.#bytes.subarray(0, this.#length));
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/** Splits a byte stream into frames. */
export class FrameReader {
  readonly #payloadMax: number;
  /** The buffer for an incomplete frame, the bytes received so far, and the bytes needed. */
  #partial: Uint8Array = new Uint8Array(FRAME_HEADER_BYTES);
  #have = 0;
  #need: number = FRAME_HEADER_BYTES;

  constructor(payloadMaxBytes: number) {
    assert(payloadMaxBytes >= 0, `payloadMaxBytes must be >= 0, not ${payloadMaxBytes}`);
    this.#payloadMax = payloadMaxBytes;
  }

  /**
   * Calls `frame` for each frame that `chunk` completes. After it throws `FrameError`, the reader must not be used
   * again.
   */
  read(chunk: Uint8Array, frame: (id: number, payload: Uint8Array) => void): void {
    let at = 0;
    while (this.#have > 0 && at < chunk.length) at = this.#readPartial(chunk, at, frame);
    const view = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
    while (chunk.length - at >= FRAME_HEADER_BYTES) {
      const end = at + this.#lengthOf(view.getUint32(at));
      if (end > chunk.length) break;
      frame(view.getUint32(at + 4), chunk.subarray(at + FRAME_HEADER_BYTES, end));
      at = end;
    }
    if (at < chunk.length) this.#keep(chunk.subarray(at));
  }

  /** Whether the stream may end here. */
  get isBetweenFrames(): boolean {
    return this.#have === 0;
  }

  #readPartial(chunk: Uint8Array, from: number, frame: (id: number, payload: Uint8Array) => void): number {
    const part = chunk.subarray(from, from + this.#need - this.#have);
    this.#partial.set(part, this.#have);
    this.#have += part.length;
    if (this.#have < this.#need) return from + part.length;
    const view = new DataView(this.#partial.buffer);
    if (this.#need === FRAME_HEADER_BYTES) {
      this.#need = this.#lengthOf(view.getUint32(0));
      const whole = new Uint8Array(this.#need);
      whole.set(this.#partial.subarray(0, FRAME_HEADER_BYTES));
      this.#partial = whole;
      if (this.#have < this.#need) return from + part.length;
    }
    const whole = this.#partial;
    this.#partial = new Uint8Array(FRAME_HEADER_BYTES);
    this.#have = 0;
    this.#need = FRAME_HEADER_BYTES;
    frame(view.getUint32(4), whole.subarray(FRAME_HEADER_BYTES));
    return from + part.length;
  }

  #keep(rest: Uint8Array): void {
    if (rest.length >= FRAME_HEADER_BYTES) {
      this.#need = this.#lengthOf(new DataView(rest.buffer, rest.byteOffset, 4).getUint32(0));
      this.#partial = new Uint8Array(this.#need);
    }
    this.#partial.set(rest);
    this.#have = rest.length;
  }

  /** Validates a length field and returns the size of the whole frame. */
  #lengthOf(length: number): number {
    if (length < 4 || length - 4 > this.#payloadMax) {
      throw new FrameError(
        `received a frame of ${length} bytes, expected 4 to ${this.#payloadMax + 4}: close the connection`,
      );
    }
    return length + 4;
  }
}
