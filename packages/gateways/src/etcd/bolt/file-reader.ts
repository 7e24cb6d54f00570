import { damaged } from './errors.ts';
import { BUCKET_BYTES } from './format.ts';
import { type BoltSource, type Meta, readMeta } from './meta.ts';
import { Page, readPage } from './page-reader.ts';

export interface StoredItem {
  readonly key: Buffer;
  readonly value: Buffer;
  /** The number of the page that contains the item, for error messages. */
  readonly page: number;
}

/** No valid tree that fits on a disk is this deep, so reaching this depth indicates corruption. */
const DEPTH_MAX = 32;

/**
 * Reads a bbolt file, keeping only one root-to-leaf path in memory. For any input, it either yields items in ascending
 * key order or throws `BoltError`. A traversal is limited by depth and by the number of pages in the file, so a cycle
 * of pages causes an error instead of an endless loop.
 */
export class BoltFileReader {
  readonly #source: BoltSource;
  readonly #meta: Meta;
  readonly #buckets: ReadonlyMap<string, Page>;

  constructor(source: BoltSource) {
    this.#source = source;
    this.#meta = readMeta(source);
    this.#buckets = this.#readBuckets();
  }

  /** The names of the top-level buckets. etcd does not use nested buckets. */
  get names(): readonly string[] {
    return [...this.#buckets.keys()];
  }

  /**
   * Yields a bucket's items, or nothing if the bucket does not exist. Pages whose keys are all below `from` are
   * skipped. The caller may keep the buffers.
   */
  items(bucket: string, from?: Buffer): Generator<StoredItem, void> {
    return this.#walk(this.#buckets.get(bucket), from);
  }

  /** Returns the item with the highest key in a bucket. */
  last(bucket: string): StoredItem | undefined {
    let page = this.#buckets.get(bucket);
    for (let depth = 0; page !== undefined && page.count > 0; depth++) {
      const index = page.count - 1;
      if (page.isLeaf) return { key: page.key(index), value: page.value(index), page: page.number };
      if (depth === DEPTH_MAX) throw damaged(page.number, `the tree is more than ${depth} pages deep`);
      page = readPage(this.#source, this.#meta, page.child(index));
    }
    return undefined;
  }

  *#walk(root: Page | undefined, from?: Buffer): Generator<StoredItem, void> {
    const path: { readonly page: Page; next: number }[] = root === undefined ? [] : [{ page: root, next: 0 }];
    let pagesLeft = this.#meta.end;
    let before: Buffer | undefined;
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const { page, next } = top;
      top.next += 1;
      if (next >= page.count) {
        path.pop();
      } else if (page.isLeaf) {
        const key = page.key(next);
        if (before !== undefined && Buffer.compare(before, key) >= 0) {
          throw damaged(page.number, `the key of element ${next} is out of order`);
        }
        before = key;
        yield { key, value: page.value(next), page: page.number };
      } else if (from === undefined || next + 1 === page.count || Buffer.compare(page.key(next + 1), from) > 0) {
        pagesLeft -= 1;
        if (path.length === DEPTH_MAX || pagesLeft < 0) throw damaged(page.number, 'its child pages form a cycle');
        path.push({ page: readPage(this.#source, this.#meta, page.child(next)), next: 0 });
      }
    }
  }

  #readBuckets(): ReadonlyMap<string, Page> {
    const buckets = new Map<string, Page>();
    const root = readPage(this.#source, this.#meta, this.#meta.root);
    for (const { key, value, page } of this.#walk(root)) {
      if (value.length < BUCKET_BYTES) throw damaged(page, `bucket ${key.toString('latin1')} has no root`);
      const number = Number(value.readBigUInt64LE(0));
      const isInline = number === 0;
      if (isInline && value.length < 2 * BUCKET_BYTES)
        throw damaged(page, `bucket ${key.toString('latin1')} has no content`);
      const content = isInline
        ? new Page(page, value.subarray(BUCKET_BYTES))
        : readPage(this.#source, this.#meta, number);
      buckets.set(key.toString('latin1'), content);
    }
    return buckets;
  }
}
