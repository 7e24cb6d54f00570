import { assert } from '@quorate/patterns/base';
import {
  BUCKET_BYTES,
  ELEMENT_BYTES,
  IS_BUCKET,
  META_BYTES,
  META_MAGIC,
  META_OFFSETS,
  META_VERSION,
  metaChecksum,
  PAGE_BYTES,
  PAGE_HEADER_BYTES,
  PageKind,
} from './format.ts';
import { PageOutput } from './page-output.ts';
import { type BoltItem, TreeWriter, writeLeafElement } from './tree-writer.ts';

export interface BoltBucket {
  readonly name: string;
  /** Yields the items in key order, identically on every call. `undefined` marks a point to yield to the event loop. */
  items(): Iterable<BoltItem | undefined>;
}

/** The file layout: two meta pages, the freelist, the root bucket, and then the other buckets. */
const FREELIST_PAGE = 2;
const ROOT_PAGE = 3;
const FIRST_PAGE = 4;
/** The number of items to process before yielding to the event loop. */
const ITEMS_PER_SLICE = 4096;

/**
 * Writes a complete bbolt file from buckets that can be iterated twice. The first pages contain the file size and the
 * root page numbers, so one pass measures the buckets and a second pass writes them. Each pass keeps only a few pages
 * in memory.
 */
export class BoltFile {
  readonly sizeBytes: number;
  readonly #buckets: readonly BoltBucket[];
  /** The root page of each bucket. */
  readonly #roots: readonly number[];

  private constructor(buckets: readonly BoltBucket[], roots: readonly number[], pages: number) {
    this.#buckets = buckets;
    this.#roots = roots;
    this.sizeBytes = pages * PAGE_BYTES;
  }

  /** Runs the measuring pass. Yields periodically so that the caller can let other work run. */
  static *measure(buckets: readonly BoltBucket[]): Generator<undefined, BoltFile> {
    const sorted = [...buckets].sort((a, b) => (a.name < b.name ? -1 : 1));
    const output = new PageOutput(FIRST_PAGE, false);
    const roots: number[] = [];
    for (const bucket of sorted) {
      const tree = new TreeWriter(output);
      let count = 0;
      for (const item of bucket.items()) {
        count += 1;
        if (item !== undefined) tree.add(item);
        if (item === undefined || count % ITEMS_PER_SLICE === 0) yield undefined;
      }
      roots.push(tree.finish());
    }
    return new BoltFile(sorted, roots, output.next);
  }

  /**
   * Yields the file's bytes. Each chunk is valid only until the next is requested. `undefined` marks a point to yield
   * to the event loop.
   */
  *chunks(): Generator<Uint8Array | undefined, void> {
    const output = new PageOutput(0, true);
    // Meta page 0 gets the higher transaction id, so bbolt's next transaction overwrites page 1.
    this.#writeMeta(output, 2);
    this.#writeMeta(output, 1);
    output.page(PageKind.freelist, 0, PAGE_HEADER_BYTES);
    this.#writeRoot(output);
    for (const [i, bucket] of this.#buckets.entries()) {
      const tree = new TreeWriter(output);
      for (const item of bucket.items()) {
        if (item === undefined) yield undefined;
        else tree.add(item);
        if (output.full) yield* output.take();
      }
      assert(
        tree.finish() === this.#roots[i],
        `bucket ${bucket.name} must not change between the measuring pass and the writing pass`,
      );
    }
    yield* output.take();
  }

  #writeMeta(output: PageOutput, transaction: number): void {
    const at = output.page(PageKind.meta, 0, PAGE_HEADER_BYTES + META_BYTES);
    const meta = output.buffer.subarray(at, at + META_BYTES).fill(0);
    meta.writeUInt32LE(META_MAGIC, META_OFFSETS.magic);
    meta.writeUInt32LE(META_VERSION, META_OFFSETS.version);
    meta.writeUInt32LE(PAGE_BYTES, META_OFFSETS.pageBytes);
    meta.writeBigUInt64LE(BigInt(ROOT_PAGE), META_OFFSETS.root);
    meta.writeBigUInt64LE(BigInt(FREELIST_PAGE), META_OFFSETS.freelist);
    meta.writeBigUInt64LE(BigInt(this.sizeBytes / PAGE_BYTES), META_OFFSETS.end);
    meta.writeBigUInt64LE(BigInt(transaction), META_OFFSETS.transaction);
    meta.writeBigUInt64LE(metaChecksum(meta), META_OFFSETS.checksum);
  }

  #writeRoot(output: PageOutput): void {
    const count = this.#buckets.length;
    let sizeBytes = PAGE_HEADER_BYTES;
    for (const { name } of this.#buckets) sizeBytes += ELEMENT_BYTES + name.length + BUCKET_BYTES;
    assert(sizeBytes <= PAGE_BYTES, 'the names of all buckets must fit into one page');
    let element = output.page(PageKind.leaf, count, sizeBytes);
    let at = element + count * ELEMENT_BYTES;
    for (const [i, { name }] of this.#buckets.entries()) {
      writeLeafElement(output.buffer, element, IS_BUCKET, at - element, name.length, BUCKET_BYTES);
      output.buffer.write(name, at, 'latin1');
      output.buffer.writeBigUInt64LE(BigInt(this.#roots[i]!), at + name.length);
      output.buffer.writeBigUInt64LE(0n, at + name.length + 8);
      element += ELEMENT_BYTES;
      at += name.length + BUCKET_BYTES;
    }
  }
}
