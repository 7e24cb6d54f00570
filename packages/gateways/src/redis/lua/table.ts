import { ErrorReply } from '../resp/reply.ts';

/** A Lua value. Strings have one character per byte, and `nil` is undefined. */
export type ScriptValue = string | number | boolean | undefined | Table;
type Key = Exclude<ScriptValue, undefined>;

const isIndex = (key: Key): key is number => typeof key === 'number' && Number.isInteger(key) && key >= 1;

/** A Lua table. */
export class Table {
  readonly #entries: Map<Key, ScriptValue> = new Map();
  /** The number of keys that are positive integers, and their sum. The two together show whether there are holes. */
  #indexCount = 0;
  #indexSum = 0n;
  /** The number of items that the table was constructed with, until an index is next assigned. */
  #constructedLength: number | undefined;

  static of(items: readonly ScriptValue[]): Table {
    const table = new Table();
    for (const [at, item] of items.entries()) table.set(at + 1, item);
    table.#constructedLength = items.length;
    return table;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: ScriptValue): ScriptValue {
    return key === undefined ? undefined : this.#entries.get(key);
  }

  set(key: Key, value: ScriptValue): void {
    const change = Number(value !== undefined) - Number(this.#entries.has(key));
    if (value === undefined) this.#entries.delete(key);
    else this.#entries.set(key, value);
    if (change === 0 || !isIndex(key)) return;
    this.#indexCount += change;
    this.#indexSum += BigInt(change * key);
    this.#constructedLength = undefined;
  }

  /** The items from index 1 up to the first `nil`. */
  get items(): ScriptValue[] {
    const items: ScriptValue[] = [];
    for (let value = this.get(1); value !== undefined; value = this.get(items.length + 1)) items.push(value);
    return items;
  }

  /** The order of `pairs`: indexes in ascending order, then other keys in insertion order. */
  get keys(): Key[] {
    const keys = [...this.#entries.keys()];
    return [...keys.filter(isIndex).sort((a, b) => a - b), ...keys.filter((key) => !isIndex(key))];
  }

  /**
   * The `#` operator. With holes, Lua's result depends on its memory layout, which is known only after a constructor.
   */
  get length(): number {
    const count = this.#indexCount;
    if (this.#indexSum === BigInt((count * (count + 1)) / 2)) return count;
    if (this.#constructedLength === undefined)
      throw new ErrorReply('ERR the script needs the length of a table with nil between its items, which is undefined');
    let [present, absent] = [0, this.#constructedLength];
    if (this.#entries.has(absent)) return absent;
    while (absent - present > 1) {
      const middle = Math.floor((present + absent) / 2);
      if (this.#entries.has(middle)) present = middle;
      else absent = middle;
    }
    return present;
  }
}
