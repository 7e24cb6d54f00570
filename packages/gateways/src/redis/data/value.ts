/**
 * Redis values, stored as named cells. The first character of a cell's name is a tag.
 *
 * Concurrent writes merge as in Redis's active-active databases: increments add up, an add wins over a remove, and the
 * later of two strings wins.
 *
 *   t          the type (absent for strings)
 *   s          a string                        +          its increments, per writer
 *   hFIELD     a hash field                    iFIELD     its increments
 *   eMEMBER    a set member
 *   zMEMBER    the score of a member           yMEMBER    its increments
 *   lPOSITION  a list item
 *   x          the expiry time, or empty for "no expiry"
 *   -          counter resets: see `counter-resets.ts`
 */

import type { Cells } from '@quorate/cluster/store';
import type { Page } from '@quorate/patterns/crdt';
import { ErrorReply } from '../resp/reply.ts';
import { toFloat } from './numbers.ts';
import type { OrderCache, Scored } from './order-cache.ts';
import { SortedList } from './sorted-list.ts';
import {
  EXPIRY,
  INCREMENT_TAGS,
  LARGE_CELLS,
  TYPES,
  type TypeName,
  type TypeTag,
  typeTagOf,
  valueWithIncrements,
} from './type-tags.ts';

const PAGE_CELLS = 1000;
const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';

/** The value of a key at one instant. */
export class Value {
  readonly #key: string;
  readonly #cells: Cells;
  readonly #orderCache: OrderCache;
  readonly #tag: TypeTag | undefined;
  /** Undefined if the key does not expire. */
  readonly expiresAt: number | undefined;

  constructor(key: string, cells: Cells, orderCache: OrderCache, nowMs: number) {
    this.#key = key;
    this.#cells = cells;
    this.#orderCache = orderCache;
    this.expiresAt = expiryOf(cells);
    const isExpired = this.expiresAt !== undefined && this.expiresAt <= nowMs;
    this.#tag = isExpired ? undefined : typeTagOf(cells);
  }

  get type(): TypeName | 'none' {
    return this.#tag === undefined ? 'none' : TYPES[this.#tag];
  }

  /** Returns whether the key exists. Throws `WRONGTYPE` if it has another type. */
  is(type: TypeName): boolean {
    if (this.#tag !== undefined && this.type !== type) throw new ErrorReply(WRONG_TYPE);
    return this.#tag !== undefined;
  }

  get text(): Uint8Array | undefined {
    return this.is('string') ? valueWithIncrements(this.#cells, 's', '') : undefined;
  }

  field(name: string): Uint8Array | undefined {
    return this.is('hash') ? valueWithIncrements(this.#cells, 'h', name) : undefined;
  }

  hasMember(name: string): boolean {
    return this.is('set') && this.#cells.has(`e${name}`);
  }

  score(name: string): number | undefined {
    const text = this.is('zset') ? valueWithIncrements(this.#cells, 'z', name) : undefined;
    return text && toFloat(text);
  }

  /** Whether the list has this item at this position. */
  hasItem(position: string, item: Uint8Array): boolean {
    const found = this.#tag === 'l' ? this.#cells.get(`l${position}`) : undefined;
    return found !== undefined && (found === item || Buffer.compare(found, item) === 0);
  }

  item(position: string): Uint8Array {
    return this.#cells.get(`l${position}`)!;
  }

  /**
   * Returns hash fields or set members by name, list positions in order, or sorted-set members by score and then name.
   */
  order(type: Exclude<TypeName, 'string'>): SortedList<Scored> {
    return this.is(type)
      ? this.#orderCache.of(this.#key, this.#cells, this.#tag!)
      : new SortedList<Scored>([], () => 0);
  }

  names(type: 'hash' | 'set'): string[] {
    return this.order(type).items.map(([name]) => name);
  }

  /** An upper bound of the number of elements. O(1). */
  get cellCount(): number {
    return this.#tag === undefined ? 0 : this.#cells.size;
  }

  /**
   * Yields the fields or members. Unlike `order`, the iterator is unaffected by later writes, and is cheap to start for
   * a large value. Only a small hash or set comes sorted by name.
   */
  *elements(type: 'hash' | 'set' | 'zset'): Generator<string> {
    if (type !== 'zset' && this.cellCount <= LARGE_CELLS) return yield* this.names(type);
    let position = 0;
    do {
      const { keys, next } = this.page(type, position, PAGE_CELLS);
      yield* keys;
      position = next;
    } while (position !== 0);
  }

  /** Returns a page of fields or members. See `PersistentMap.page`. */
  page(type: 'hash' | 'set' | 'zset', position: number, count: number): Page<string> {
    if (!this.is(type)) return { keys: [], next: 0 };
    const [tag, added] = [this.#tag!, INCREMENT_TAGS[this.#tag!]];
    const { keys: names, next } = this.#cells.page(position, count);
    const isFirst = (name: string): boolean =>
      name[0] === tag || (name[0] === added && !this.#cells.has(tag + name.slice(1)));
    return { keys: names.filter(isFirst).map((name) => name.slice(1)), next };
  }

  /** The approximate memory use in bytes, estimated from a sample. */
  get size(): number {
    const { keys } = this.#cells.page(0, PAGE_CELLS);
    const bytes = keys.reduce((sum, name) => sum + name.length + (this.#cells.get(name)?.length ?? 0) + 100, 0);
    return 100 + Math.round((bytes * this.#cells.size) / Math.max(1, keys.length));
  }
}

/**
 * Of concurrent expiries the latest wins, and "no expiry" beats them all. The exception is an expiry or marker that
 * belongs to a string which lost against a concurrent one.
 */
function expiryOf(cells: Cells): number | undefined {
  if (cells.size === 1 && cells.has('s')) return undefined;
  const set = cells.all(EXPIRY);
  const times = set.filter(({ length }) => length > 0);
  if (times.length === 0) return undefined;
  const isPersistent = times.length === set.length ? isExpiryOfLosingStrings(cells) : !isPersistOverruled(cells);
  return isPersistent ? undefined : Math.max(...times.map(toFloat));
}

type Writer = ReturnType<Cells['writers']>[number];

/** Whether a write of the expiry cell belongs to a losing string. */
const isForLosingString = (texts: readonly Writer[], { actor, atMs }: Writer): boolean =>
  texts.some((text) => text.atMs > atMs) && texts.some((text) => text.actor === actor && text.atMs <= atMs);

/** Whether every expiry belongs to a losing string. The winner then has no expiry, but no cell says so. */
function isExpiryOfLosingStrings(cells: Cells): boolean {
  const texts = cells.writers('s');
  return texts.length > 1 && cells.writers(EXPIRY).every((writer) => isForLosingString(texts, writer));
}

/** Whether the winning string has an expiry, and every "no expiry" marker belongs to another string. */
function isPersistOverruled(cells: Cells): boolean {
  const texts = cells.writers('s');
  if (texts.length < 2) return false;
  const latest = texts.reduce((one, other) => (other.atMs > one.atMs ? other : one));
  return cells.writers(EXPIRY).some(({ actor }) => actor === latest.actor) && isPersistOfLosingStrings(cells);
}

/** Whether every "no expiry" marker belongs to a losing string. True if there is none. */
export function isPersistOfLosingStrings(cells: Cells): boolean {
  const texts = cells.writers('s');
  const persists = ({ actor }: Writer): boolean =>
    cells.shares(EXPIRY).some((share) => share.actor === actor && share.bytes.length === 0);
  const persistWriters = cells.writers(EXPIRY).filter(persists);
  return persistWriters.every((writer) => isForLosingString(texts, writer));
}
