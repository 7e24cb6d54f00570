import { binaryFromBytes, bytesFromBinary, shownValue } from '@quorate/patterns/base';
import { checkLimit, checkPositiveInteger, denoOptions, invalid, unlessAborted } from '../errors.ts';
import { KV_LIMITS, type KvStoredEntry } from '../store.ts';
import type { KvListOptions } from '../types.ts';
import { contains, type KvListSelector, type Page, type ReadSource, type Span, spanAfter, spanOf } from './spans.ts';

const OPTIONS = ['limit', 'cursor', 'reverse', 'batchSize', 'consistency', 'signal'];
const DEFAULT_BATCH_SIZE = 100;
/** Without `batchSize`, a `limit` up to this is fetched in one request. */
const IMPLIED_BATCH_SIZE_MAX = 500;

/** An iterator over a range of keys, which fetches them in batches. */
export interface KvListIterator<Item> extends AsyncIterableIterator<Item> {
  /**
   * The position after the last item that was returned. Pass it as the `cursor` option, with the same selector, to
   * continue from there. It is the empty string once the range is exhausted.
   */
  readonly cursor: string;
}

export class ListIterator<Item> implements KvListIterator<Item> {
  readonly #source: ReadSource;
  readonly #span: Span;
  readonly #reverse: boolean;
  readonly #keysOnly: boolean;
  readonly #batchSize: number;
  readonly #signal: AbortSignal | undefined;
  readonly #convert: (entry: KvStoredEntry) => Item;
  /** The number of entries that may still be fetched. */
  #allowance: number;
  /** The part of the span that has not been fetched, or undefined if it is known to be empty. */
  #rest: Span | undefined;
  #page: Page = [];
  #index = 0;
  #fetching: Promise<void> | undefined;
  /** The last key that was returned, or a cursor. */
  #position: Uint8Array | string;

  constructor(
    source: ReadSource,
    selector: KvListSelector,
    options: KvListOptions | undefined,
    keysOnly: boolean,
    convert: (entry: KvStoredEntry) => Item,
  ) {
    const read = denoOptions(keysOnly ? 'keys' : 'list', options, OPTIONS);
    const { cursor = '', reverse = false, signal } = read;
    const [limit, batchSize] = [read.limit, read.batchSize].map((n) => (typeof n === 'number' ? Math.trunc(n) : n));
    this.#allowance = limit === undefined || limit === Infinity ? Infinity : checkPositiveInteger('limit', limit);
    this.#batchSize = checkPositiveInteger(
      'batchSize',
      batchSize ?? Math.min(limit ?? DEFAULT_BATCH_SIZE, IMPLIED_BATCH_SIZE_MAX),
    );
    checkLimit('batchSize', this.#batchSize, KV_LIMITS.readEntries);
    this.#source = source;
    this.#span = spanOf(selector);
    this.#reverse = Boolean(reverse);
    this.#keysOnly = keysOnly;
    this.#signal = signal;
    this.#convert = convert;
    this.#position = cursor;
    this.#rest = cursor === '' ? this.#span : spanAfter(this.#span, keyOfCursor(this.#span, cursor), reverse);
  }

  get cursor(): string {
    const position = this.#position;
    return typeof position === 'string' ? position : cursorOf(this.#span, binaryFromBytes(position));
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    while (this.#index === this.#page.length) {
      if (this.#rest === undefined) this.#position = '';
      if (this.#rest === undefined || this.#allowance === 0) return { done: true, value: undefined };
      this.#fetching ??= this.#fetch(this.#rest).finally(() => {
        this.#fetching = undefined;
      });
      await this.#fetching;
    }
    const entry = this.#page[this.#index++]!;
    this.#position = entry.key;
    return { done: false, value: this.#convert(entry) };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #fetch(rest: Span): Promise<void> {
    const limit = Math.min(this.#batchSize, this.#allowance);
    const scan = { start: rest.start, end: rest.end, limit, reverse: this.#reverse, keysOnly: this.#keysOnly };
    const page = rest.start < rest.end ? await unlessAborted(this.#signal, () => this.#source.scan(scan)) : [];
    this.#page = page;
    this.#index = 0;
    this.#allowance -= page.length;
    this.#rest = page.length < limit ? undefined : spanAfter(rest, binaryFromBytes(page.at(-1)!.key), this.#reverse);
  }
}

/** The bytes that all keys of a span begin with. It is shorter than `start`, so that no cursor is empty. */
function commonPrefix({ start, end }: Span): string {
  let length = 0;
  while (length < start.length - 1 && start[length] === end[length]) length += 1;
  return start.slice(0, length);
}

/** A cursor is the rest of the key in base64url, so it reveals nothing of the prefix. */
const cursorOf = (span: Span, key: string): string =>
  bytesFromBinary(key.slice(commonPrefix(span).length)).toBase64({ alphabet: 'base64url' });

const BASE64URL = /^(?:[\w-]{4})*(?:[\w-]{2}(?:==)?|[\w-]{3}=?)?$/;

function keyOfCursor(span: Span, cursor: string): string {
  if (typeof cursor === 'string' && cursor.length <= 2 * KV_LIMITS.keyBytes && BASE64URL.test(cursor)) {
    const key = commonPrefix(span) + binaryFromBytes(Uint8Array.fromBase64(cursor, { alphabet: 'base64url' }));
    if (contains(span, key) && key.length <= KV_LIMITS.keyBytes) return key;
  }
  throw invalid(`the cursor ${shownValue(cursor)} does not belong to this selector`);
}
