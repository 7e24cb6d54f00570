import { ANY, rejects, throws } from '@quorate/patterns/base';
import type { RangeResponse } from '../../protocol/requests.ts';
import { wholeNumber } from '../arguments.ts';
import type { KeyCalls } from '../key-calls.ts';
import { type Bytes, nameText } from '../keys.ts';
import { absent, get, type PutOptions, put, version } from '../operations.ts';
import { checkCalls, SIGNAL } from '../signatures.ts';

/** Numbers are padded to the width of the largest safe integer, so that keys sort numerically. */
const DIGITS = 16;

/**
 * Generates the numbers 1, 2, 3 and so on, each once and without gaps.
 *
 * The number is the version of one key, so `next` is a single unconditional write and does not slow down under
 * contention. Deleting the key restarts the sequence at 1.
 *
 * @example
 * const invoiceNumber = await client.sequence('invoices').next();
 */
export class Sequence {
  static {
    checkCalls(Sequence, {
      next: rejects(SIGNAL),
      current: rejects(SIGNAL),
      append: rejects(ANY, { lease: true, previous: true, signal: true }),
      keyOf: throws(ANY),
    });
  }

  /** The sequence's name, which is also its key. */
  readonly name: string;
  readonly #client: KeyCalls;

  /** Equivalent to `client.sequence(name)`. */
  constructor(client: KeyCalls, name: string) {
    this.#client = client;
    this.name = nameText(name);
  }

  /** Returns the next number. */
  async next(options?: { readonly signal?: AbortSignal | undefined }): Promise<number> {
    const { responses } = await this.#client.txn({ then: [put(this.name, ''), get(this.name)] }, options);
    return (responses[1] as RangeResponse).kvs[0]!.version;
  }

  /** Returns the last number generated, or 0 if there is none. */
  async current(options?: { readonly signal?: AbortSignal | undefined }): Promise<number> {
    return (await this.#client.get(this.name, options))?.version ?? 0;
  }

  /**
   * Stores `value` under the next number, in a key such as `name/0000000000000001`. Resolves with the number and the
   * key.
   *
   * The number and the key are written in one revision, so a reader that sees a key also sees all earlier ones. Retries
   * under contention. Skips numbers whose key is left over from a deleted sequence.
   */
  async append(
    value: Bytes,
    options?: PutOptions & { readonly signal?: AbortSignal | undefined },
  ): Promise<{ readonly number: number; readonly key: string; readonly revision: number }> {
    const call = { signal: options?.signal };
    let last = await this.current(call);
    for (;;) {
      const number = last + 1;
      const key = this.keyOf(number);
      const { succeeded, responses, revision } = await this.#client.txn(
        {
          if: [version(this.name, '=', last), absent(key)],
          then: [put(this.name, ''), put(key, value, options)],
          else: [get(this.name)],
        },
        call,
      );
      if (succeeded) return { number, key, revision };
      const present = (responses[0] as RangeResponse).kvs[0]?.version ?? 0;
      last = present === last ? await this.next(call) : present;
    }
  }

  /** Returns the key that {@link append} uses for `number`. */
  keyOf(number: number): string {
    return `${this.name}/${String(wholeNumber('number', number, 0)).padStart(DIGITS, '0')}`;
  }
}
