import type { CellEdit } from '@quorate/cluster/store';
import { bytesFromBinary } from '@quorate/patterns/base';
import { Refusal } from '../resp/reply.ts';
import { placeBetween, placesAt } from './list-positions.ts';
import { numberOf, numberText, wholeNumberOf } from './numbers.ts';
import type { Orders } from './order-cache.ts';
import { ADDED, EXPIRY, type Letter, losersOf, sumOf, TYPE } from './type-tags.ts';
import { Value } from './value.ts';

const NOTHING: Uint8Array = new Uint8Array(0);

/** A change of a key, which sees nothing of what has expired. */
export class ValueEdit {
  readonly #key: string;
  readonly #edit: CellEdit;
  readonly #orders: Orders;
  readonly #nowMs: number;
  /** What the key was has been cleared, and had not expired. */
  hasCleared = false;
  /** A text was set without an expiry. */
  isSetToStay = false;

  constructor(key: string, edit: CellEdit, orders: Orders, nowMs: number) {
    this.#key = key;
    this.#edit = edit;
    this.#orders = orders;
    this.#nowMs = nowMs;
    if (edit.cells.size === 0) return;
    if (this.value.type === 'none') edit.clear();
    // They would keep the key there when the last of what it is has gone.
    else for (const name of losersOf(edit.cells)) edit.remove(name);
  }

  /** With the changes so far. Its order costs little before the first change only: ask first, then change. */
  get value(): Value {
    return new Value(this.#key, this.#edit.cells, this.#orders, this.#nowMs);
  }

  clear(): void {
    this.hasCleared ||= this.#edit.cells.size > 0;
    this.#edit.clear();
  }

  /** `keepExpiry`: the key goes when it was to go. */
  setText(bytes: Uint8Array, keepExpiry: boolean): void {
    const { cells } = this.#edit;
    // One that does not count was that of another text, which goes now, and with it the reason.
    const endsExpiry =
      cells.all(EXPIRY).some(({ length }) => length > 0) && (!keepExpiry || this.value.expiresAt === undefined);
    const { expiresAt } = this.value;
    // Nor must the "never" of such a text begin to count.
    const isContested = keepExpiry && expiresAt !== undefined && cells.all(EXPIRY).some(({ length }) => length === 0);
    this.isSetToStay ||= !keepExpiry;
    for (const name of cells.names) if (name !== 's' && !(keepExpiry && name === EXPIRY)) this.#edit.remove(name);
    this.#edit.set('s', bytes);
    // Like `PERSIST` it must win against who puts off that expiry at the same time.
    if (endsExpiry) this.expireAt(undefined);
    if (isContested) this.expireAt(expiresAt);
  }

  add(by: number): number {
    return this.#addWhole('s', '', by, this.value.text);
  }

  addFraction(by: number): Uint8Array {
    return this.#addFraction('s', '', by, this.value.text, () => this.value.text!);
  }

  setField(name: string, bytes: Uint8Array): void {
    this.value.is('hash');
    this.#edit.remove(`i${name}`);
    this.#put('h', name, bytes);
  }

  addToField(name: string, by: number): number {
    return this.#addWhole('h', name, by, this.value.field(name));
  }

  addFractionToField(name: string, by: number): Uint8Array {
    return this.#addFraction('h', name, by, this.value.field(name), () => this.value.field(name)!);
  }

  removeField(name: string): void {
    this.#remove('h', name);
  }

  addMember(name: string): void {
    this.value.is('set');
    this.#put('e', name, NOTHING);
  }

  removeMember(name: string): void {
    this.#remove('e', name);
  }

  setScore(name: string, score: number): void {
    this.value.is('zset');
    this.#edit.remove(`y${name}`);
    this.#put('z', name, numberText(score));
  }

  addToScore(name: string, by: number): number {
    const sum = (this.value.score(name) ?? 0) + by;
    if (Number.isNaN(sum)) throw new Refusal('ERR resulting score is not a number (NaN)');
    const shares = this.#edit.cells.shares(`y${name}`);
    // Infinities of both signs count as 0, and would swallow what is added to either.
    if (shares.some(({ bytes }) => !Number.isFinite(numberOf(bytes)))) this.setScore(name, sum);
    else this.#add('z', name, by);
    // As it is kept: additions in another order may round otherwise.
    return this.value.score(name)!;
  }

  removeScore(name: string): void {
    this.#remove('z', name);
  }

  setItem(place: string, bytes: Uint8Array): void {
    this.#put('l', place, bytes);
  }

  /** Who puts something there at the same time has other places, before or behind all of these. */
  placesAt(index: number, count: number): string[] {
    return placesAt(index, count, this.#edit.actor);
  }

  placeBetween(before: string, after: string | undefined): string {
    return placeBetween(before, after, this.#edit.actor);
  }

  removeItem(place: string): void {
    this.#remove('l', place);
  }

  /** Undefined: never. */
  expireAt(atMs: number | undefined): void {
    this.#edit.set(EXPIRY, atMs === undefined ? NOTHING : numberText(atMs));
  }

  /** For a value that is new where another was deleted: an expiry that somebody gives the old one at the same time must not end it. A bare count had better end than stay for ever. */
  outliveOldExpiry(): void {
    const { cells } = this.#edit;
    if (cells.size === 0 || cells.has(EXPIRY) || cells.has(ADDED.s!)) return;
    this.expireAt(undefined);
  }

  /** What another key is, with its expiry, in place of all that was here. */
  become(other: Value): void {
    this.clear();
    if (other.type === 'string') this.#edit.set('s', other.text!);
    if (other.type === 'hash') for (const name of other.names('hash')) this.#put('h', name, other.field(name)!);
    if (other.type === 'set') for (const name of other.names('set')) this.#put('e', name, NOTHING);
    if (other.type === 'zset')
      for (const [name, score] of other.order('zset').items) this.#put('z', name, numberText(score));
    if (other.type === 'list')
      for (const [place] of other.order('list').items) this.#put('l', place, other.item(place));
    if (other.expiresAt !== undefined) this.expireAt(other.expiresAt);
  }

  #put(letter: Letter, name: string, bytes: Uint8Array): void {
    this.#edit.set(letter + name, bytes);
    this.#say(letter);
  }

  /** Also when it was said: whoever takes the last of it away at the same time has not seen this. */
  #say(letter: Letter): void {
    this.#edit.set(TYPE, bytesFromBinary(letter));
  }

  #addWhole(letter: Letter, name: string, by: number, now: Uint8Array | undefined): number {
    const sum = (now === undefined ? 0 : wholeNumberOf(now)) + by;
    if (!Number.isSafeInteger(sum)) throw new Refusal('ERR increment or decrement would overflow');
    const own = this.#edit.cells.shares(ADDED[letter] + name).find(({ actor }) => actor === this.#edit.actor);
    if (own !== undefined && Math.abs(numberOf(own.bytes) + by) > Number.MAX_SAFE_INTEGER)
      throw new Refusal('ERR increment or decrement would overflow what this node has added: set the number anew');
    this.#add(letter, name, by);
    return sum;
  }

  #addFraction(
    letter: Letter,
    name: string,
    by: number,
    now: Uint8Array | undefined,
    after: () => Uint8Array,
  ): Uint8Array {
    if (!Number.isFinite((now === undefined ? 0 : numberOf(now)) + by))
      throw new Refusal('ERR increment would produce NaN or Infinity');
    this.#add(letter, name, by);
    return after();
  }

  #add(letter: Letter, name: string, by: number): void {
    this.#edit.setOwn(ADDED[letter] + name, (before) =>
      numberText(sumOf(letter, before === undefined ? 0 : numberOf(before), by)),
    );
    this.#say(letter);
  }

  #remove(letter: Letter, name: string): void {
    const added = ADDED[letter];
    if (added !== undefined) this.#edit.remove(added + name);
    this.#edit.remove(letter + name);
    if (this.value.type === 'none') this.clear();
  }
}
