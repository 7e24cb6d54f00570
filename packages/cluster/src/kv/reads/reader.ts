import { ANY, rejects, shownValue, throws } from '@quorate/patterns/base';
import { decodeKey, type KvKey, packKey } from '../encoding/keys.ts';
import { decodeValue } from '../encoding/values.ts';
import { checkLimit, denoOptions, invalid, unlessAborted } from '../errors.ts';
import { checkCalls, DENO, RANGE } from '../signatures.ts';
import { KV_LIMITS, type KvStoredEntry } from '../store.ts';
import type { KvEntry, KvEntryMaybe, KvListOptions, KvReadOptions } from '../types.ts';
import { type KvListIterator, ListIterator } from './list-iterator.ts';
import { type KvListSelector, type ReadSource, spanOf } from './spans.ts';

const OPTIONS = ['consistency', 'signal'];

/** The read operations, which the store, its snapshots and its transactions have in common. */
export class KvReader {
  static {
    checkCalls(KvReader, {
      get: rejects(ANY, DENO),
      getMany: rejects(ANY, DENO),
      list: throws(ANY, DENO),
      keys: throws(ANY, DENO),
      count: rejects(RANGE, { consistency: true, signal: true }),
    });
  }

  readonly #source: ReadSource;

  /** @internal */
  constructor(source: ReadSource) {
    this.#source = source;
  }

  /**
   * Reads a key. `T` is the type of its value, which is not checked. Concurrent calls share a request.
   *
   * @example
   * const { value, versionstamp } = await kv.get<number>(['accounts', 'ann']);
   */
  async get<T = unknown>(key: KvKey, options?: KvReadOptions): Promise<KvEntryMaybe<T>> {
    const { signal } = denoOptions('get', options, OPTIONS);
    const keys = [packKey(key)];
    const pages = await unlessAborted(signal, () => this.#source.get(keys));
    return entryOf(key, pages[0]![0]);
  }

  /** Reads up to 1,000 keys from one consistent state. The results are in the order of `keys`. */
  async getMany<T extends readonly unknown[]>(
    keys: readonly [...{ [Index in keyof T]: KvKey }],
    options?: KvReadOptions,
  ): Promise<{ [Index in keyof T]: KvEntryMaybe<T[Index]> }> {
    const { signal } = denoOptions('getMany', options, OPTIONS);
    const packed = packKeys(keys, KV_LIMITS.scans);
    const pages = packed.length === 0 ? [] : await unlessAborted(signal, () => this.#source.get(packed));
    return pages.map((page, index) => entryOf(keys[index]!, page[0])) as { [Index in keyof T]: KvEntryMaybe<T[Index]> };
  }

  /**
   * Iterates over a range in key order. Outside a snapshot or transaction, each batch is read from a newer state.
   *
   * @example
   * for await (const { key, value } of kv.list({ prefix: ['accounts'] })) console.log(key, value);
   */
  list<T = unknown>(selector: KvListSelector, options?: KvListOptions): KvListIterator<KvEntry<T>> {
    const convert = (entry: KvStoredEntry): KvEntry<T> => entryOf(decodeKey(entry.key), entry) as KvEntry<T>;
    return new ListIterator(this.#source, selector, options, false, convert);
  }

  /** Like `list`, but yields only the keys and does not transfer the values. */
  keys(selector: KvListSelector, options?: KvListOptions): KvListIterator<KvKey> {
    return new ListIterator(this.#source, selector, options, true, ({ key }) => decodeKey(key));
  }

  /** Counts the keys in a range, in one consistent state. It takes time in proportion to their number. */
  async count(selector: KvListSelector, options?: KvReadOptions): Promise<number> {
    const span = spanOf(selector);
    return span.start < span.end ? unlessAborted(options?.signal, () => this.#source.count(span)) : 0;
  }
}

export function packKeys(keys: readonly KvKey[], limit: number): string[] {
  if (!Array.isArray(keys)) throw invalid(`keys must be an array of keys, not ${shownValue(keys)}`);
  checkLimit('the number of keys', keys.length, limit);
  return Array.from(keys, packKey);
}

export function entryOf<T>(key: KvKey, stored: KvStoredEntry | undefined): KvEntryMaybe<T> {
  if (stored === undefined) return { key, value: null, versionstamp: null };
  return { key, value: decodeValue(stored) as T, versionstamp: stored.versionstamp };
}
