import { ELEMENT_BYTES, PAGE_BYTES, PAGE_HEADER_BYTES, PageKind } from './format.ts';
import type { PageOutput } from './page-output.ts';

/** A key and its value. The writer consumes each item before requesting the next, so one object can be reused. */
export interface BoltItem {
  readonly keyBytes: number;
  readonly valueBytes: number;
  /** Writes the key followed by the value. */
  write(target: Buffer, at: number): void;
}

/**
 * A branch page is not split until it has this many elements, however long its keys are. bbolt rejects a branch with a
 * single child.
 */
const BRANCH_COUNT_MIN = 4;

/** The page that is being filled on one level of a tree. */
class OpenPage {
  readonly keys: number[] = [];
  /** For each element, the value length (in a leaf) or the child page number (in a branch). */
  readonly others: number[] = [];
  data: Buffer = Buffer.alloc(0);
  dataBytes = 0;
  /** The number of pages already written on this level. */
  written = 0;

  get sizeBytes(): number {
    return PAGE_HEADER_BYTES + this.keys.length * ELEMENT_BYTES + this.dataBytes;
  }

  /** Adds an element and returns the offset of its bytes in `data`. */
  add(keyBytes: number, other: number, dataBytes: number): number {
    const at = this.dataBytes;
    this.keys.push(keyBytes);
    this.others.push(other);
    this.dataBytes += dataBytes;
    return at;
  }

  reserve(): void {
    if (this.dataBytes <= this.data.length) return;
    const grown = Buffer.alloc(Math.max(PAGE_BYTES, 2 * this.dataBytes));
    this.data.copy(grown);
    this.data = grown;
  }

  /** Removes the first `count` elements, whose data totals `dataBytes`. */
  drop(count: number, dataBytes: number): void {
    this.keys.splice(0, count);
    this.others.splice(0, count);
    this.data.copyWithin(0, dataBytes, this.dataBytes);
    this.dataBytes -= dataBytes;
  }
}

/**
 * Builds a B+ tree bottom-up from items in key order. A page is written as soon as it is full, and its first key is
 * added to its parent. Only one page per level is kept in memory.
 */
export class TreeWriter {
  readonly #output: PageOutput;
  readonly #levels: OpenPage[] = [new OpenPage()];

  constructor(output: PageOutput) {
    this.#output = output;
  }

  add(item: BoltItem): void {
    const leaf = this.#levels[0]!;
    const { keyBytes, valueBytes } = item;
    const sizeBytes = ELEMENT_BYTES + keyBytes + valueBytes;
    if (leaf.keys.length > 0 && leaf.sizeBytes + sizeBytes > PAGE_BYTES) this.#close(0, leaf.keys.length);
    const at = leaf.add(keyBytes, valueBytes, keyBytes + valueBytes);
    if (!this.#output.writing) return;
    leaf.reserve();
    item.write(leaf.data, at);
  }

  /** Writes the remaining pages and returns the number of the root page. */
  finish(): number {
    for (let level = 0; ; level++) {
      const page = this.#levels[level]!;
      if (page.written === 0) return this.#write(level, page.keys.length);
      this.#close(level, page.keys.length);
    }
  }

  /** Writes the first `count` elements of the open page on `level`, and adds the new page to its parent. */
  #close(level: number, count: number): void {
    const page = this.#levels[level]!;
    const number = this.#write(level, count);
    page.written += 1;
    if (level + 1 === this.#levels.length) this.#levels.push(new OpenPage());
    const above = this.#levels[level + 1]!;
    const keyBytes = page.keys[0]!;
    const isFull = above.sizeBytes + ELEMENT_BYTES + keyBytes > PAGE_BYTES && above.keys.length >= BRANCH_COUNT_MIN;
    // Carry the last element over, so that the next branch page has at least two children.
    if (isFull) this.#close(level + 1, above.keys.length - 1);
    const at = above.add(keyBytes, number, keyBytes);
    if (this.#output.writing) {
      above.reserve();
      page.data.copy(above.data, at, 0, keyBytes);
    }
    page.drop(count, dataBytesOf(level, page, count));
  }

  #write(level: number, count: number): number {
    const output = this.#output;
    const page = this.#levels[level]!;
    const number = output.next;
    const dataBytes = dataBytesOf(level, page, count);
    const kind = level === 0 ? PageKind.leaf : PageKind.branch;
    let element = output.page(kind, count, PAGE_HEADER_BYTES + count * ELEMENT_BYTES + dataBytes);
    if (!output.writing) return number;
    const { buffer } = output;
    const data = element + count * ELEMENT_BYTES;
    page.data.copy(buffer, data, 0, dataBytes);
    let at = data;
    for (let i = 0; i < count; i++) {
      const [keyBytes, other] = [page.keys[i]!, page.others[i]!];
      if (level === 0) writeLeafElement(buffer, element, 0, at - element, keyBytes, other);
      else writeBranchElement(buffer, element, at - element, keyBytes, other);
      at += keyBytes + (level === 0 ? other : 0);
      element += ELEMENT_BYTES;
    }
    return number;
  }
}

function dataBytesOf(level: number, { keys, others, dataBytes }: OpenPage, count: number): number {
  let bytes = dataBytes;
  for (let i = count; i < keys.length; i++) bytes -= keys[i]! + (level === 0 ? others[i]! : 0);
  return bytes;
}

/** Writes the header of a leaf element. `distance` is the offset from the element to its key. */
export function writeLeafElement(
  target: Buffer,
  at: number,
  flags: number,
  distance: number,
  keyBytes: number,
  valueBytes: number,
): void {
  target.writeUInt32LE(flags, at);
  target.writeUInt32LE(distance, at + 4);
  target.writeUInt32LE(keyBytes, at + 8);
  target.writeUInt32LE(valueBytes, at + 12);
}

function writeBranchElement(target: Buffer, at: number, distance: number, keyBytes: number, page: number): void {
  target.writeUInt32LE(distance, at);
  target.writeUInt32LE(keyBytes, at + 4);
  target.writeUInt32LE(page, at + 8);
  target.writeUInt32LE(Math.floor(page / 2 ** 32), at + 12);
}
