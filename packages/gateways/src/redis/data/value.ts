/**
 * Redis's values, made of cells whose names begin with a letter for what they are. Changes that were made at once meet as in Redis's own replicated databases: increments add up, an
 * element that is added while others remove it stays, and of two texts the later is there.
 *
 *   t          which of these it is: not beside a text
 *   s          the text of a string            +          what was added to it, by each process
 *   hFIELD     a field of a hash               iFIELD     what was added to it
 *   eMEMBER    a member of a set
 *   zMEMBER    the score of a member           yMEMBER    what was added to it
 *   lPLACE     an item of a list
 *   x          when it expires; empty: never
 *   -          how much of what was added has been removed: see `taken.ts`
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
  TYPES,
  type TypeName,
  type TypeTag,
  typeTagOf,
  valueWithIncrements,
} from './type-tags.ts';

const WRONG_TYPE = 'WRONGTYPE Operation against a key holding the wrong kind of value';

/** What a key is at an instant. */
export class Value {
  readonly #key: string;
  readonly #cells: Cells;
  readonly #orderCache: OrderCache;
  readonly #tag: TypeTag | undefined;
  /** Undefined: never. */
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

  /** Whether it is there. Throws when it is something else. */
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

  item(place: string): Uint8Array {
    return this.#cells.get(`l${place}`)!;
  }

  /** The names of a hash or a set, sorted; the places of a list; the members of a sorted set by score, then by name. */
  order(type: Exclude<TypeName, 'string'>): SortedList<Scored> {
    return this.is(type)
      ? this.#orderCache.of(this.#key, this.#cells, this.#tag!)
      : new SortedList<Scored>([], () => 0);
  }

  names(type: 'hash' | 'set'): string[] {
    return this.order(type).items.map(([name]) => name);
  }

  /** Some names: see `PersistentMap.page`. */
  page(type: 'hash' | 'set' | 'zset', place: number, count: number): Page<string> {
    if (!this.is(type)) return { keys: [], next: 0 };
    const [tag, added] = [this.#tag!, INCREMENT_TAGS[this.#tag!]];
    const { keys: names, next } = this.#cells.page(place, count);
    const isFirst = (name: string): boolean =>
      name[0] === tag || (name[0] === added && !this.#cells.has(tag + name.slice(1)));
    return { keys: names.filter(isFirst).map((name) => name.slice(1)), next };
  }

  /** About how many bytes it takes. */
  get size(): number {
    return this.#cells.names.reduce((sum, name) => sum + name.length + (this.#cells.get(name)?.length ?? 0) + 100, 100);
  }
}

/** Of several expiries that were set at once the longest counts, and never is the longest, unless it was said of a text that has lost against one with an expiry. */
function expiryOf(cells: Cells): number | undefined {
  const set = cells.all(EXPIRY);
  const times = set.filter(({ length }) => length > 0);
  if (times.length === 0) return undefined;
  const isPersistent = times.length === set.length ? isExpiryOfLosingStrings(cells) : !isPersistOverruled(cells);
  return isPersistent ? undefined : Math.max(...times.map(toFloat));
}

type Writer = ReturnType<Cells['writers']>[number];

/** Whether that write of an expiry was for one of the texts that have lost. */
const isForLosingString = (texts: readonly Writer[], { actor, atMs }: Writer): boolean =>
  texts.some((text) => text.atMs > atMs) && texts.some((text) => text.actor === actor && text.atMs <= atMs);

/** Each expiry was given to a text that has lost against a later one, written at the same time and without any. That has no cell to say so, for most keys have only one. */
function isExpiryOfLosingStrings(cells: Cells): boolean {
  const texts = cells.writers('s');
  return texts.length > 1 && cells.writers(EXPIRY).every((writer) => isForLosingString(texts, writer));
}

/** Who wrote the latest text has given it an expiry, and each "never" was for another text. */
function isPersistOverruled(cells: Cells): boolean {
  const texts = cells.writers('s');
  if (texts.length < 2) return false;
  const latest = texts.reduce((one, other) => (other.atMs > one.atMs ? other : one));
  return cells.writers(EXPIRY).some(({ actor }) => actor === latest.actor) && isPersistOfLosingStrings(cells);
}

/** Each "never", if there is any, was said of a text that has lost. */
export function isPersistOfLosingStrings(cells: Cells): boolean {
  const texts = cells.writers('s');
  const persists = ({ actor }: Writer): boolean =>
    cells.shares(EXPIRY).some((share) => share.actor === actor && share.bytes.length === 0);
  const persistWriters = cells.writers(EXPIRY).filter(persists);
  return persistWriters.every((writer) => isForLosingString(texts, writer));
}
