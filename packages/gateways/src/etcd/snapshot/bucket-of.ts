import type { BoltBucket } from '../bolt/file-writer.ts';
import type { BoltItem } from '../bolt/tree-writer.ts';

/** A key and its value in a small bucket. */
export type Entry = readonly [key: Uint8Array, value: Uint8Array];

/** Builds an in-memory bucket from entries in any order. */
export function bucketOf(name: string, entries: readonly Entry[]): BoltBucket {
  const sorted = [...entries].sort(([a], [b]) => Buffer.compare(a, b));
  return {
    name,
    *items() {
      for (const [key, value] of sorted) yield new EntryItem(key, value);
    },
  };
}

class EntryItem implements BoltItem {
  readonly #key: Uint8Array;
  readonly #value: Uint8Array;

  constructor(key: Uint8Array, value: Uint8Array) {
    this.#key = key;
    this.#value = value;
  }

  get keyBytes(): number {
    return this.#key.length;
  }

  get valueBytes(): number {
    return this.#value.length;
  }

  write(target: Buffer, at: number): void {
    target.set(this.#key, at);
    target.set(this.#value, at + this.#key.length);
  }
}
