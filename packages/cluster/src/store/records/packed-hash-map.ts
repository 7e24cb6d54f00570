/**
 * Small records by key, side by side in one array of bytes: the collector has nothing to look at, and a record takes some twenty bytes more than it is long. They are found by a table of
 * hashes with linear probing. Room that was left by records that went or grew is gathered when the array is full.
 */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';

/** Numbers of a slot of the table: the hash, and where the record begins, plus one. 0 there: the slot is free. */
const SLOT = 2;
const SLOTS_MIN = 8;
const LENGTH_BYTES = 4;
const LOAD_MAX = 0.75;
/** Of a new array, to what it has to hold. */
const ROOM = 1.25;
/** The array is made smaller when less of it is used. */
const USED_MIN = 0.25;

const writer: ByteWriter = new ByteWriter(2048);

export interface PackedRecord {
  readonly hash: number;
  readonly key: string;
  /** A view, that is good until the shelf changes. */
  readonly bytes: Uint8Array;
}

/** Each `hash` is that of the key, from 0 to 2^32 − 1. */
export class PackedHashMap {
  size = 0;
  #table: Uint32Array = new Uint32Array(SLOTS_MIN * SLOT);
  /** For each record its length, its key and its bytes. */
  #bytes: Uint8Array = new Uint8Array(0);
  #end = 0;
  #usedBytes = 0;

  /** A view, that is good until the shelf changes. */
  get(hash: number, key: string): Uint8Array | undefined {
    const slot = this.#slotOf(hash, key);
    if (this.#table[slot + 1] === 0) return undefined;
    const reader = this.#reader(slot);
    reader.skip(reader.uint());
    return reader.rest();
  }

  set(hash: number, key: string, bytes: Uint8Array): void {
    if ((this.size + 1) * SLOT > this.#table.length * LOAD_MAX) this.#rehash(this.#table.length * 2);
    const slot = this.#slotOf(hash, key);
    const record = recordOf(key, bytes);
    const before = this.#table[slot + 1] === 0 ? 0 : this.#lengthAt(slot);
    this.size += Number(before === 0);
    this.#usedBytes += record.length - before;
    if (record.length > before) {
      this.#table[slot + 1] = 0;
      if (this.#end + record.length > this.#bytes.length) this.#gather(record.length);
      this.#table[slot] = hash;
      this.#table[slot + 1] = this.#end + 1;
      this.#end += record.length;
    }
    this.#bytes.set(record, this.#table[slot + 1]! - 1);
  }

  delete(hash: number, key: string): void {
    const slot = this.#slotOf(hash, key);
    if (this.#table[slot + 1] === 0) return;
    this.size -= 1;
    this.#usedBytes -= this.#lengthAt(slot);
    this.#free(slot);
    if (this.#usedBytes < this.#bytes.length * USED_MIN) this.#gather(0);
    const { length } = this.#table;
    if (length > SLOTS_MIN * SLOT && this.size * SLOT < (length * USED_MIN) / 2) this.#rehash(length / 2);
  }

  /** Those whose hash is at least `from` and less than `to`, in no order that means anything. */
  between(from: number, to: number): PackedRecord[] {
    const table = this.#table;
    const found: PackedRecord[] = [];
    for (let slot = 0; slot < table.length; slot += SLOT) {
      const hash = table[slot]!;
      if (hash < from || hash >= to || table[slot + 1] === 0) continue;
      const reader = this.#reader(slot);
      found.push({ hash, key: reader.text(), bytes: reader.rest() });
    }
    return found;
  }

  /** That of the key, or the free one that it would get. */
  #slotOf(hash: number, key: string): number {
    const table = this.#table;
    const mask = table.length - 1;
    let slot = (hash * SLOT) & mask;
    while (table[slot + 1] !== 0 && (table[slot] !== hash || this.#reader(slot).text() !== key))
      slot = (slot + SLOT) & mask;
    return slot;
  }

  /** Of the key and the bytes. */
  #reader(slot: number): ByteReader {
    const start = this.#table[slot + 1]! - 1;
    return new ByteReader(this.#bytes, start + LENGTH_BYTES, start + this.#lengthAt(slot));
  }

  #lengthAt(slot: number): number {
    const [bytes, at] = [this.#bytes, this.#table[slot + 1]! - 1];
    return bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24);
  }

  /** Those behind it move up, unless they would then stand before the slot where the search for them begins. */
  #free(slot: number): void {
    const table = this.#table;
    const mask = table.length - 1;
    let hole = slot;
    for (let next = (hole + SLOT) & mask; table[next + 1] !== 0; next = (next + SLOT) & mask) {
      if (((next - table[next]! * SLOT) & mask) < ((next - hole) & mask)) continue;
      table.copyWithin(hole, next, next + SLOT);
      hole = next;
    }
    table[hole + 1] = 0;
  }

  #rehash(length: number): void {
    const [old, table] = [this.#table, new Uint32Array(length)];
    for (let from = 0; from < old.length; from += SLOT) {
      if (old[from + 1] === 0) continue;
      let slot = (old[from]! * SLOT) & (length - 1);
      while (table[slot + 1] !== 0) slot = (slot + SLOT) & (length - 1);
      table[slot] = old[from]!;
      table[slot + 1] = old[from + 1]!;
    }
    this.#table = table;
  }

  /** Into a new array. So many of the bytes that count as used are not there yet. */
  #gather(comingBytes: number): void {
    const [table, bytes] = [this.#table, new Uint8Array(Math.ceil(this.#usedBytes * ROOM))];
    if (this.#end === this.#usedBytes - comingBytes) bytes.set(this.#bytes.subarray(0, this.#end));
    else {
      this.#end = 0;
      for (let slot = 0; slot < table.length; slot += SLOT) {
        if (table[slot + 1] === 0) continue;
        const [start, length] = [table[slot + 1]! - 1, this.#lengthAt(slot)];
        bytes.set(this.#bytes.subarray(start, start + length), this.#end);
        table[slot + 1] = this.#end + 1;
        this.#end += length;
      }
    }
    this.#bytes = bytes;
  }
}

/** Good until the next one. */
function recordOf(key: string, bytes: Uint8Array): Uint8Array {
  writer.u32(0);
  writer.text(key);
  writer.raw(bytes);
  writer.patchU32(0, writer.length);
  return writer.lend();
}
