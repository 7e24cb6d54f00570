import { PAGE_BYTES, PAGE_HEADER_BYTES } from './format.ts';

/** The maximum size of the chunks that `PageOutput.take` yields. */
export const CHUNK_BYTES: number = 32 * 1024;

/** Collects consecutive pages in a reusable buffer. If `writing` is false, pages are only counted. */
export class PageOutput {
  readonly writing: boolean;
  buffer: Buffer;
  /** The number of the next page. */
  next: number;
  #length = 0;

  constructor(first: number, writing: boolean) {
    this.next = first;
    this.writing = writing;
    this.buffer = Buffer.alloc(writing ? 2 * CHUNK_BYTES : 0);
  }

  /**
   * Starts a page whose header and content total `sizeBytes`. Returns the offset of the content in `buffer`. If pages
   * are only counted, the caller must not write there.
   */
  page(kind: number, count: number, sizeBytes: number): number {
    const number = this.next;
    const pages = Math.ceil(sizeBytes / PAGE_BYTES);
    this.next += pages;
    if (!this.writing) return 0;
    const at = this.#length;
    this.#reserve(pages * PAGE_BYTES);
    this.#length += pages * PAGE_BYTES;
    this.buffer.fill(0, at + sizeBytes, this.#length);
    this.buffer.writeUInt32LE(number, at);
    this.buffer.writeUInt32LE(Math.floor(number / 2 ** 32), at + 4);
    this.buffer.writeUInt16LE(kind, at + 8);
    this.buffer.writeUInt16LE(count, at + 10);
    this.buffer.writeUInt32LE(pages - 1, at + 12);
    return at + PAGE_HEADER_BYTES;
  }

  get full(): boolean {
    return this.#length >= CHUNK_BYTES;
  }

  /** Yields and clears the buffered bytes. Each chunk is valid only until the next is requested. */
  *take(): Generator<Uint8Array, void> {
    const length = this.#length;
    for (let at = 0; at < length; at += CHUNK_BYTES) {
      yield this.buffer.subarray(at, Math.min(at + CHUNK_BYTES, length));
    }
    this.#length = 0;
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes;
    if (needed <= this.buffer.length) return;
    const grown = Buffer.alloc(Math.max(needed, 2 * this.buffer.length));
    this.buffer.copy(grown, 0, 0, this.#length);
    this.buffer = grown;
  }
}
