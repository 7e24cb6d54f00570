import { ByteWriter } from '@quorate/patterns/base';
import { FRAME_HEADER_BYTES } from './frame.ts';

/** Parts of at least this size are passed by reference. Smaller ones are cheaper to copy. */
export const SHARED_BYTES_MIN = 2048;

/**
 * Collects frames into as few buffers as possible. Small payloads are copied and large ones referenced, so that all
 * followers can share one encoded batch. Payloads must not be modified afterwards.
 */
export class FrameWriter {
  readonly #writer: ByteWriter = new ByteWriter(512);
  #pieces: Uint8Array[] = [];
  #pieceBytes = 0;

  get sizeBytes(): number {
    return this.#pieceBytes + this.#writer.length;
  }

  /** Adds a frame whose payload is `prefix` followed by `parts`. */
  frame(kind: number, parts: readonly Uint8Array[], prefix?: (writer: ByteWriter) => void): void {
    const writer = this.#writer;
    const start = writer.length;
    writer.u32(0);
    writer.u8(kind);
    prefix?.(writer);
    let length = writer.length - start - 4;
    for (const part of parts) length += part.length;
    writer.patchU32(start, length);
    for (const part of parts) this.#append(part);
  }

  /** Adds a frame with a single-part payload. */
  simple(kind: number, payload: Uint8Array): void {
    const writer = this.#writer;
    writer.reserve(FRAME_HEADER_BYTES);
    writer.u32(payload.length + 1);
    writer.u8(kind);
    this.#append(payload);
  }

  /** Returns the collected buffers in order, and empties the writer. */
  take(): Uint8Array[] {
    if (this.#writer.length > 0) this.#close();
    const pieces = this.#pieces;
    this.#pieces = [];
    this.#pieceBytes = 0;
    return pieces;
  }

  #append(part: Uint8Array): void {
    if (part.length < SHARED_BYTES_MIN) {
      this.#writer.raw(part);
      return;
    }
    if (this.#writer.length > 0) this.#close();
    this.#pieces.push(part);
    this.#pieceBytes += part.length;
  }

  #close(): void {
    const piece = this.#writer.take();
    this.#pieces.push(piece);
    this.#pieceBytes += piece.length;
  }
}
