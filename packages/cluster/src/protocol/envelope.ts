import type { ByteWriter } from '@quorate/patterns/base';
import { FRAME_HEADER_BYTES, WireError } from '../wire/index.ts';

const ITEM_HEADER_BYTES = 9;
/** A frame is closed at this size, so that the receiver can start on it before the rest arrives. */
const FRAME_BYTES_SOFT = 256 * 1024;

/**
 * Batches requests or responses into frames, encoding each body directly into the output buffer. Call `begin`, write
 * the body to the returned writer, then call `end`.
 */
export class ItemWriter {
  readonly #writer: ByteWriter;
  readonly #frameKind: number;
  /** The offset of the open frame, or −1 if none is open. */
  #frame = -1;
  #item = 0;

  constructor(writer: ByteWriter, frameKind: number) {
    this.#writer = writer;
    this.#frameKind = frameKind;
  }

  /** The number of bytes buffered. */
  get length(): number {
    return this.#writer.length;
  }

  begin(id: number, code: number): ByteWriter {
    const writer = this.#writer;
    writer.reserve(FRAME_HEADER_BYTES + ITEM_HEADER_BYTES);
    if (this.#frame < 0) {
      this.#frame = writer.length;
      writer.u32(0);
      writer.u8(this.#frameKind);
    }
    this.#item = writer.length;
    writer.u32(id);
    writer.u8(code);
    writer.u32(0);
    return writer;
  }

  /** The offset of the current item's body in the buffer that `take` will return. */
  get bodyStart(): number {
    return this.#item + ITEM_HEADER_BYTES;
  }

  end(): void {
    const bodyBytes = this.#writer.length - this.#item - ITEM_HEADER_BYTES;
    this.#writer.patchU32(this.#item + 5, bodyBytes);
    if (this.#writer.length - this.#frame >= FRAME_BYTES_SOFT) this.#closeFrame();
  }

  /** Discards the current item. */
  cancel(): void {
    this.#writer.truncate(this.#item);
    if (this.#item === this.#frame + FRAME_HEADER_BYTES) {
      this.#writer.truncate(this.#frame);
      this.#frame = -1;
    }
  }

  /** Closes the open frame, and returns all buffered frames. */
  take(): Uint8Array {
    this.#closeFrame();
    return this.#writer.take();
  }

  #closeFrame(): void {
    if (this.#frame < 0) return;
    this.#writer.patchU32(this.#frame, this.#writer.length - this.#frame - 4);
    this.#frame = -1;
  }
}

/** Receives the items of a frame. Each body is `payload` from `start` to `end`. */
export interface ItemSink {
  item(id: number, code: number, payload: Uint8Array, start: number, end: number): void;
}

/** Passes each item of a frame to `sink`. Throws `WireError` unless the items fill the frame exactly. */
export function readItems(payload: Uint8Array, sink: ItemSink): void {
  let at = 0;
  while (at < payload.length) {
    if (payload.length - at < ITEM_HEADER_BYTES) {
      throw new WireError(
        'malformed',
        `a frame ends in a truncated item header: ${payload.length - at} of ${ITEM_HEADER_BYTES} bytes are present`,
      );
    }
    const id = u32(payload, at);
    const start = at + ITEM_HEADER_BYTES;
    const length = u32(payload, at + 5);
    if (length > payload.length - start) {
      throw new WireError(
        'malformed',
        `an item claims ${length} bytes, but its frame has ${payload.length - start} left`,
      );
    }
    at = start + length;
    sink.item(id, payload[start - 5]!, payload, start, at);
  }
}

function u32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}
