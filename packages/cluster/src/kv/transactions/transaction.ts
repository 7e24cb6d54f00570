import type { Clock } from '@quorate/env';
import { ANY, binaryFromBytes, throws } from '@quorate/patterns/base';
import type { KvKey } from '../encoding/keys.ts';
import { checkLimit, denoOptions } from '../errors.ts';
import { deleteMutation, numericMutation, SET_OPTIONS, setMutation } from '../mutations.ts';
import { KvReader } from '../reads/reader.ts';
import { type KvListSelector, spanAfter, spanOf } from '../reads/spans.ts';
import { checkCalls, DENO, RANGE } from '../signatures.ts';
import { KV_LIMITS } from '../store.ts';
import type { KvSetOptions } from '../types.ts';
import type { Attempt } from './attempt.ts';

/**
 * The argument of a transaction's function. Reads see one snapshot and the transaction's own writes, whose versionstamp
 * is `ffffffffffffffffffff`. Writes are buffered until the function has returned.
 */
export class KvTransaction extends KvReader {
  static {
    checkCalls<Omit<KvTransaction, keyof KvReader>>(KvTransaction, {
      set: throws(ANY, ANY, DENO),
      delete: throws(ANY),
      sum: throws(ANY, ANY),
      min: throws(ANY, ANY),
      max: throws(ANY, ANY),
      deleteRange: throws(RANGE),
    });
  }

  readonly #attempt: Attempt;
  readonly #clock: Clock;

  /** @internal */
  constructor(attempt: Attempt, clock: Clock) {
    super(attempt);
    this.#attempt = attempt;
    this.#clock = clock;
  }

  /** Sets a key. The value is copied immediately. */
  set(key: KvKey, value: unknown, options?: KvSetOptions): void {
    this.#attempt.write(setMutation(this.#clock, key, value, denoOptions('set', options, SET_OPTIONS).expireIn));
  }

  /** Deletes a key, if it exists. */
  delete(key: KvKey): void {
    this.#attempt.write(deleteMutation(key));
  }

  /** Adds `n` to a {@link KvU64}, modulo 2^64. It does not read the key, so it causes no conflict. */
  sum(key: KvKey, n: bigint): void {
    this.#attempt.write(numericMutation('sum', key, n));
  }

  /** Lowers a {@link KvU64} to `n` if it is greater, without reading the key. */
  min(key: KvKey, n: bigint): void {
    this.#attempt.write(numericMutation('min', key, n));
  }

  /** Raises a {@link KvU64} to `n` if it is less, without reading the key. */
  max(key: KvKey, n: bigint): void {
    this.#attempt.write(numericMutation('max', key, n));
  }

  /**
   * Deletes the keys in a range, and resolves with their number. Await it, because it reads the range. Each key counts
   * towards the limit of 1,000 mutations.
   */
  async deleteRange(selector: KvListSelector): Promise<number> {
    const span = spanOf(selector);
    const limit = KV_LIMITS.mutations;
    const scan = { ...span, limit, reverse: false, keysOnly: true };
    const entries = await this.#attempt.scan(scan);
    if (entries.length === limit) {
      const rest = spanAfter(span, binaryFromBytes(entries.at(-1)!.key), false);
      checkLimit('the number of keys in the range', limit + (await this.#attempt.count(rest)), limit);
    }
    for (const { key } of entries) this.#attempt.write({ kind: 'delete', key });
    return entries.length;
  }
}
