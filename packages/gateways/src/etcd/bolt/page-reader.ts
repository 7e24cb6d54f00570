import { damaged } from './errors.ts';
import { ELEMENT_BYTES, PAGE_HEADER_BYTES, PageKind } from './format.ts';
import type { BoltSource, Meta } from './meta.ts';

/** The maximum size of a page with its overflow pages, which hold large values. Anything larger is corruption. */
const PAGE_RUN_BYTES_MAX = 256 * 1024 * 1024;

/** A leaf or branch page that has been read into memory. */
export class Page {
  readonly number: number;
  readonly isLeaf: boolean;
  readonly count: number;
  readonly #bytes: Buffer;

  /** `bytes` starts with the page header. Throws `BoltError` if the elements do not fit into `bytes`. */
  constructor(number: number, bytes: Buffer) {
    this.number = number;
    this.#bytes = bytes;
    const kind = bytes.readUInt16LE(8);
    this.count = bytes.readUInt16LE(10);
    this.isLeaf = kind === PageKind.leaf;
    if (!this.isLeaf && kind !== PageKind.branch)
      throw damaged(number, `expected a leaf or branch page, found kind ${kind}`);
    if (PAGE_HEADER_BYTES + this.count * ELEMENT_BYTES > bytes.length) {
      throw damaged(number, `${this.count} elements do not fit into the page`);
    }
  }

  key(index: number): Buffer {
    return this.#part(index, 0, this.#bytes.readUInt32LE(this.#sizesAt(index)));
  }

  /** Returns the value of an element. Leaf pages only. */
  value(index: number): Buffer {
    const at = this.#sizesAt(index);
    return this.#part(index, this.#bytes.readUInt32LE(at), this.#bytes.readUInt32LE(at + 4));
  }

  /** Returns the flags of an element. Leaf pages only. */
  flags(index: number): number {
    return this.#bytes.readUInt32LE(this.#elementAt(index));
  }

  /** Returns the child page number of an element. Branch pages only. */
  child(index: number): number {
    return Number(this.#bytes.readBigUInt64LE(this.#elementAt(index) + 8));
  }

  #elementAt(index: number): number {
    return PAGE_HEADER_BYTES + index * ELEMENT_BYTES;
  }

  #sizesAt(index: number): number {
    return this.#elementAt(index) + (this.isLeaf ? 8 : 4);
  }

  /** Returns `length` bytes of an element's data, starting `skipped` bytes after the start of its key. */
  #part(index: number, skipped: number, length: number): Buffer {
    const element = this.#elementAt(index);
    const start = element + this.#bytes.readUInt32LE(element + (this.isLeaf ? 4 : 0)) + skipped;
    if (start + length > this.#bytes.length)
      throw damaged(this.number, `element ${index} extends beyond the end of the page`);
    return this.#bytes.subarray(start, start + length);
  }
}

export function readPage(source: BoltSource, { pageBytes, end }: Meta, number: number): Page {
  if (number < 2 || number >= end)
    throw damaged(number, `the page number is out of range (the last page is ${end - 1})`);
  const header = source.read(number * pageBytes, PAGE_HEADER_BYTES);
  if (Number(header.readBigUInt64LE(0)) !== number) {
    throw damaged(number, `its header has the page number ${header.readBigUInt64LE(0)}`);
  }
  const pages = 1 + header.readUInt32LE(12);
  if (number + pages > end || pages * pageBytes > PAGE_RUN_BYTES_MAX) {
    throw damaged(number, `its header has an impossible length of ${pages} pages`);
  }
  return new Page(number, source.read(number * pageBytes, pages * pageBytes));
}
