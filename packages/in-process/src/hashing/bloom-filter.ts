import { bloomSize, BloomFilter as Filter, type SketchKey } from '@quorate/patterns/sketches';
import { type Bytes, bytes } from '../platform/bytes.ts';
import { checkOptions, count, type Rules } from '../platform/options.ts';

/** Options of {@link bloomFilter}. */
export interface BloomFilterOptions {
  /** Expected number of keys. The filter accepts more, but its false positive rate then rises. Default 100,000. */
  readonly items?: number | undefined;
  /** False positive rate when the filter holds `items` keys. Default 0.01. */
  readonly falsePositives?: number | undefined;
  /** Initial state, as returned by `save()`. It determines the size, so the other options are then ignored. */
  readonly saved?: Uint8Array | undefined;
}

/** A Bloom filter. Keys cannot be removed. */
export interface BloomFilter {
  /** Returns false if `key` was never added, and true if it probably was. */
  has(key: SketchKey): boolean;
  /** Adds `key`. */
  add(key: SketchKey): void;
  /** The estimated number of distinct keys. */
  readonly size: number;
  /** Adds all keys of a saved filter, which must have been created with the same `items` and `falsePositives`. */
  merge(saved: Uint8Array): void;
  /** Serialises the filter. */
  save(): Bytes;
}

const RULES: Rules<BloomFilterOptions> = { items: count, falsePositives: rate, saved: bytes };

/**
 * Creates a Bloom filter: a compact set, about ten bits per key by default, with false positives but no false
 * negatives.
 *
 * @example
 * const seen = bloomFilter({ items: 1_000_000 });
 * seen.add('ann@example.com');
 * seen.has('ann@example.com'); // true
 */
export function bloomFilter(options: BloomFilterOptions = {}): BloomFilter {
  checkOptions('bloomFilter', options, RULES);
  const { items = 100_000, falsePositives = 0.01, saved } = options;
  const filter = saved === undefined ? new Filter(bloomSize(items, falsePositives)) : Filter.decode(saved);
  return {
    has: (key) => filter.has(key),
    add: (key) => filter.add(key),
    get size() {
      return Math.round(filter.estimateItems());
    },
    merge: (other) => filter.merge(Filter.decode(other)),
    save: () => filter.encode() as Bytes,
  };
}

function rate(value: unknown): string | undefined {
  return typeof value === 'number' && value > 0 && value < 1 ? undefined : 'a number between 0 and 1';
}
