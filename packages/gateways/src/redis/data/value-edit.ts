import type { CellEdit } from '@quorate/cluster/store';
import { bytesFromBinary } from '@quorate/patterns/base';
import { ErrorReply } from '../resp/reply.ts';
import { positionBetween, positionsAt } from './list-positions.ts';
import { encodeNumber, toFloat, toInteger } from './numbers.ts';
import type { OrderCache } from './order-cache.ts';
import { EXPIRY, INCREMENT_TAGS, shadowedCells, sumOf, TYPE, type TypeTag } from './type-tags.ts';
import { Value } from './value.ts';

const EMPTY: Uint8Array = new Uint8Array(0);

/** One atomic change of a key. An expired value is cleared first. */
export class ValueEdit {
  readonly #key: string;
  readonly #edit: CellEdit;
  readonly #orderCache: OrderCache;
  readonly #nowMs: number;
  /** Whether this edit has cleared a value that had not expired. */
  hasCleared = false;
  /** Whether this edit has set a string without an expiry. */
  wasSetWithoutExpiry = false;

  constructor(key: string, edit: CellEdit, orderCache: OrderCache, nowMs: number) {
    this.#key = key;
    this.#edit = edit;
    this.#orderCache = orderCache;
    this.#nowMs = nowMs;
    if (edit.cells.size === 0) return;
    if (this.value.type === 'none') edit.clear();
    // Otherwise hidden cells would keep the key alive after its last visible element is removed.
    else for (const name of shadowedCells(edit.cells)) edit.remove(name);
  }

  /**
   * The value including the changes so far. Read its order before the first change, while the cached order still
   * applies.
   */
  get value(): Value {
    return new Value(this.#key, this.#edit.cells, this.#orderCache, this.#nowMs);
  }

  clear(): void {
    this.hasCleared ||= this.#edit.cells.size > 0;
    this.#edit.clear();
  }

  /** With `keepExpiry`, the key keeps its current expiry. */
  setString(bytes: Uint8Array, keepExpiry: boolean): void {
    const { cells } = this.#edit;
    // An ignored expiry belongs to a losing string. It would take effect once that string is overwritten.
    const endsExpiry =
      cells.all(EXPIRY).some(({ length }) => length > 0) && (!keepExpiry || this.value.expiresAt === undefined);
    const { expiresAt } = this.value;
    // The same applies to the "no expiry" marker of a losing string.
    const isContested = keepExpiry && expiresAt !== undefined && cells.all(EXPIRY).some(({ length }) => length === 0);
    this.wasSetWithoutExpiry ||= !keepExpiry;
    for (const name of cells.names) if (name !== 's' && !(keepExpiry && name === EXPIRY)) this.#edit.remove(name);
    this.#edit.set('s', bytes);
    // Like `PERSIST`, this must win against a concurrent extension of the expiry.
    if (endsExpiry) this.expireAt(undefined);
    if (isContested) this.expireAt(expiresAt);
  }

  add(by: number): number {
    return this.#addInteger('s', '', by, this.value.text);
  }

  addFloat(by: number): Uint8Array {
    return this.#addFloat('s', '', by, this.value.text, () => this.value.text!);
  }

  setField(name: string, bytes: Uint8Array): void {
    this.value.is('hash');
    this.#edit.remove(`i${name}`);
    this.#put('h', name, bytes);
  }

  addToField(name: string, by: number): number {
    return this.#addInteger('h', name, by, this.value.field(name));
  }

  addFloatToField(name: string, by: number): Uint8Array {
    return this.#addFloat('h', name, by, this.value.field(name), () => this.value.field(name)!);
  }

  removeField(name: string): void {
    this.#remove('h', name);
  }

  addMember(name: string): void {
    this.value.is('set');
    this.#put('e', name, EMPTY);
  }

  removeMember(name: string): void {
    this.#remove('e', name);
  }

  setScore(name: string, score: number): void {
    this.value.is('zset');
    this.#edit.remove(`y${name}`);
    this.#put('z', name, encodeNumber(score));
  }

  addToScore(name: string, by: number): number {
    const sum = (this.value.score(name) ?? 0) + by;
    if (Number.isNaN(sum)) throw new ErrorReply('ERR resulting score is not a number (NaN)');
    const shares = this.#edit.cells.shares(`y${name}`);
    // Opposite infinities sum to 0 and would absorb further increments, so set the score instead.
    if (shares.some(({ bytes }) => !Number.isFinite(toFloat(bytes)))) this.setScore(name, sum);
    else this.#add('z', name, by);
    // Read the score back, because summing the shares in another order may round differently.
    return this.value.score(name)!;
  }

  removeScore(name: string): void {
    this.#remove('z', name);
  }

  setItem(position: string, bytes: Uint8Array): void {
    this.#put('l', position, bytes);
  }

  /** Returns new positions. Those of a concurrent push sort entirely before or after them. */
  positionsAt(index: number, count: number): string[] {
    return positionsAt(index, count, this.#edit.actor);
  }

  positionBetween(before: string, after: string | undefined): string {
    return positionBetween(before, after, this.#edit.actor);
  }

  removeItem(position: string): void {
    this.#remove('l', position);
  }

  /** Undefined removes the expiry. */
  expireAt(atMs: number | undefined): void {
    this.#edit.set(EXPIRY, atMs === undefined ? EMPTY : encodeNumber(atMs));
  }

  /**
   * Marks a recreated key as persistent, so that a concurrent `EXPIRE` of the deleted value does not apply to it.
   * Counters are exempt, because a counter that never expires is the worse failure.
   */
  outliveOldExpiry(): void {
    const { cells } = this.#edit;
    if (cells.size === 0 || cells.has(EXPIRY) || cells.has(INCREMENT_TAGS.s!)) return;
    this.expireAt(undefined);
  }

  /** Replaces the value and expiry with those of another key. */
  copyFrom(other: Value): void {
    this.clear();
    if (other.type === 'string') this.#edit.set('s', other.text!);
    if (other.type === 'hash') for (const name of other.names('hash')) this.#put('h', name, other.field(name)!);
    if (other.type === 'set') for (const name of other.names('set')) this.#put('e', name, EMPTY);
    if (other.type === 'zset')
      for (const [name, score] of other.order('zset').items) this.#put('z', name, encodeNumber(score));
    if (other.type === 'list')
      for (const [position] of other.order('list').items) this.#put('l', position, other.item(position));
    if (other.expiresAt !== undefined) this.expireAt(other.expiresAt);
  }

  #put(tag: TypeTag, name: string, bytes: Uint8Array): void {
    this.#edit.set(tag + name, bytes);
    this.#declareType(tag);
  }

  /** Writes the type cell even if it exists, because a concurrent removal of the last element deletes it. */
  #declareType(tag: TypeTag): void {
    this.#edit.set(TYPE, bytesFromBinary(tag));
  }

  #addInteger(tag: TypeTag, name: string, by: number, now: Uint8Array | undefined): number {
    const sum = (now === undefined ? 0 : toInteger(now)) + by;
    if (!Number.isSafeInteger(sum)) throw new ErrorReply('ERR increment or decrement would overflow');
    const own = this.#edit.cells.shares(INCREMENT_TAGS[tag] + name).find(({ actor }) => actor === this.#edit.actor);
    if (own !== undefined && Math.abs(toFloat(own.bytes) + by) > Number.MAX_SAFE_INTEGER)
      throw new ErrorReply(
        "ERR increment or decrement would overflow this node's share of the counter: SET the key again",
      );
    this.#add(tag, name, by);
    return sum;
  }

  #addFloat(tag: TypeTag, name: string, by: number, now: Uint8Array | undefined, after: () => Uint8Array): Uint8Array {
    if (!Number.isFinite((now === undefined ? 0 : toFloat(now)) + by))
      throw new ErrorReply('ERR increment would produce NaN or Infinity');
    this.#add(tag, name, by);
    return after();
  }

  #add(tag: TypeTag, name: string, by: number): void {
    this.#edit.setOwn(INCREMENT_TAGS[tag] + name, (before) =>
      encodeNumber(sumOf(tag, before === undefined ? 0 : toFloat(before), by)),
    );
    this.#declareType(tag);
  }

  #remove(tag: TypeTag, name: string): void {
    const added = INCREMENT_TAGS[tag];
    if (added !== undefined) this.#edit.remove(added + name);
    this.#edit.remove(tag + name);
    if (this.value.type === 'none') this.clear();
  }
}
