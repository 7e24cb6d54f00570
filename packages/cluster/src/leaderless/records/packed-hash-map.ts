/**
 * A hash map of small records that are stored back to back in one byte array, so that the garbage collector has
 * nothing to trace. The overhead is about 20 bytes per record. The index uses linear probing. Space left by deleted or
 * grown records is reclaimed when the array is full.
 *
 * A record is `u32 length, text key, value`, where the length includes itself. Records are copied in this form to the
 * disk and to other processes (see `packed-block.ts`), so the layout must not change.
 */
import { ByteReader, ByteWriter } from '@quorate/patterns/base';

/** Words per index slot: the hash, and the record's offset plus one. An offset word of 0 marks a free slot. */
const SLOT = 2;
const SLOTS_MIN = 8;
const RECORD_LENGTH_BYTES = 4;
const LOAD_MAX = 0.75;
/** The size of a new array relative to its contents. */
const GROWTH = 1.25;
/** The array shrinks when less than this fraction of it is used. */
const USED_MIN = 0.25;

const scratch: ByteWriter = new ByteWriter(2048);

export interface PackedRecord {
  readonly hash: number;
  readonly key: string;
  /** A view of the value, valid until the map changes. */
  readonly bytes: Uint8Array;
}

/** Every `hash` parameter is the key's hash, from 0 to 2^32 − 1. Hash ranges include `from` and exclude `to`. */
export class PackedHashMap {
  size = 0;
  #table: Uint32Array = new Uint32Array(SLOTS_MIN * SLOT);
  #bytes: Uint8Array = new Uint8Array(0);
  #end = 0;
  #usedBytes = 0;

  /** Returns a view of the value, valid until the map changes. */
  get(hash: number, key: string): Uint8Array | undefined {
    const slot = this.#slotOf(hash, key);
    if (this.#table[slot + 1] === 0) return undefined;
    const start = this.#table[slot + 1]! - 1;
    return this.#bytes.subarray(this.#valueAt(start), start + this.#lengthAt(start));
  }

  set(hash: number, key: string, value: Uint8Array): void {
    this.setRecord(hash, key, encodeRecord(key, value));
  }

  /** Like {@link set}, for a record that is already encoded. Returns whether the key is new. */
  setRecord(hash: number, key: string, record: Uint8Array): boolean {
    if ((this.size + 1) * SLOT > this.#table.length * LOAD_MAX) this.#rehash(this.#table.length * 2);
    const slot = this.#slotOf(hash, key);
    const before = this.#table[slot + 1] === 0 ? 0 : this.#lengthAt(this.#table[slot + 1]! - 1);
    this.size += Number(before === 0);
    this.#usedBytes -= before;
    if (record.length > before) {
      this.#table[slot + 1] = 0;
      if (this.#end + record.length > this.#bytes.length) this.#compact((this.#usedBytes + record.length) * GROWTH);
      this.#table[slot] = hash;
      this.#table[slot + 1] = this.#end + 1;
      this.#end += record.length;
    }
    this.#usedBytes += record.length;
    this.#bytes.set(record, this.#table[slot + 1]! - 1);
    return before === 0;
  }

  /** Makes room for a total of `sizeBytes`, which avoids repeated copying during a bulk load. */
  reserve(sizeBytes: number): void {
    if (sizeBytes > this.#bytes.length) this.#compact(sizeBytes);
  }

  /** Returns whether the key existed. */
  delete(hash: number, key: string): boolean {
    const slot = this.#slotOf(hash, key);
    if (this.#table[slot + 1] === 0) return false;
    this.size -= 1;
    this.#usedBytes -= this.#lengthAt(this.#table[slot + 1]! - 1);
    this.#free(slot);
    if (this.#usedBytes < this.#bytes.length * USED_MIN) this.#compact(this.#usedBytes * GROWTH);
    const { length } = this.#table;
    if (length > SLOTS_MIN * SLOT && this.size * SLOT < (length * USED_MIN) / 2) this.#rehash(length / 2);
    return true;
  }

  /** Returns the records in a hash range, in no particular order. `accepts` filters by the first byte of the value. */
  between(from: number, to: number, accepts?: (firstByte: number) => boolean): PackedRecord[] {
    const found: PackedRecord[] = [];
    for (const slot of this.#slotsBetween(from, to)) {
      const start = this.#table[slot + 1]! - 1;
      if (accepts?.(this.#bytes[this.#valueAt(start)]!) === false) continue;
      const reader = this.#readerAt(start);
      found.push({ hash: this.#table[slot]!, key: reader.text(), bytes: reader.rest() });
    }
    return found;
  }

  /** Returns a copy of the encoded records in a hash range, back to back, without decoding their keys. */
  copyBetween(from: number, to: number): { readonly count: number; readonly records: Uint8Array } {
    const starts = Uint32Array.from(this.#slotsBetween(from, to).map((slot) => this.#table[slot + 1]! - 1)).sort();
    const records = new Uint8Array(starts.reduce((sum, start) => sum + this.#lengthAt(start), 0));
    // Records that were loaded in bulk are adjacent, and are copied in one piece.
    for (let next = 0, at = 0; next < starts.length;) {
      const start = starts[next]!;
      let end = start;
      for (; next < starts.length && starts[next] === end; next++) end += this.#lengthAt(end);
      records.set(this.#bytes.subarray(start, end), at);
      at += end - start;
    }
    return { count: starts.length, records };
  }

  #slotsBetween(from: number, to: number): number[] {
    const table = this.#table;
    const slots: number[] = [];
    for (let slot = 0; slot < table.length; slot += SLOT) {
      const hash = table[slot]!;
      if (hash >= from && hash < to && table[slot + 1] !== 0) slots.push(slot);
    }
    return slots;
  }

  /** Returns the key's slot, or the free slot that it would get. */
  #slotOf(hash: number, key: string): number {
    const table = this.#table;
    const mask = table.length - 1;
    let slot = (hash * SLOT) & mask;
    while (table[slot + 1] !== 0 && (table[slot] !== hash || !this.#hasKey(table[slot + 1]! - 1, key)))
      slot = (slot + SLOT) & mask;
    return slot;
  }

  /** Compares short ASCII keys in place, because decoding them would allocate on every lookup. */
  #hasKey(start: number, key: string): boolean {
    const bytes = this.#bytes;
    const at = start + RECORD_LENGTH_BYTES;
    if (key.length < 0x80 && bytes[at] === key.length) {
      let same = 0;
      while (same < key.length && bytes[at + 1 + same] === key.charCodeAt(same) && key.charCodeAt(same) < 0x80) same++;
      if (same === key.length) return true;
    }
    return this.#readerAt(start).text() === key;
  }

  /** Returns a reader that is positioned at the record's key. */
  #readerAt(start: number): ByteReader {
    return new ByteReader(this.#bytes, start + RECORD_LENGTH_BYTES, start + this.#lengthAt(start));
  }

  #valueAt(start: number): number {
    const keyBytes = this.#bytes[start + RECORD_LENGTH_BYTES]!;
    if (keyBytes < 0x80) return start + RECORD_LENGTH_BYTES + 1 + keyBytes;
    const reader = this.#readerAt(start);
    reader.skip(reader.uint());
    return reader.offset;
  }

  #lengthAt(start: number): number {
    const bytes = this.#bytes;
    return bytes[start]! | (bytes[start + 1]! << 8) | (bytes[start + 2]! << 16) | (bytes[start + 3]! << 24);
  }

  /** Backward-shift deletion: later entries move into the hole unless that would put them before their home slot. */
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

  /** Copies the live records into a new array of the given capacity. */
  #compact(capacityBytes: number): void {
    const [table, bytes] = [this.#table, new Uint8Array(Math.ceil(capacityBytes))];
    if (this.#end === this.#usedBytes) bytes.set(this.#bytes.subarray(0, this.#end));
    else {
      this.#end = 0;
      for (let slot = 0; slot < table.length; slot += SLOT) {
        if (table[slot + 1] === 0) continue;
        const start = table[slot + 1]! - 1;
        const length = this.#lengthAt(start);
        bytes.set(this.#bytes.subarray(start, start + length), this.#end);
        table[slot + 1] = this.#end + 1;
        this.#end += length;
      }
    }
    this.#bytes = bytes;
  }
}

/** The result is valid until the next call. */
export function encodeRecord(key: string, value: Uint8Array): Uint8Array {
  scratch.u32(0);
  scratch.text(key);
  scratch.raw(value);
  scratch.patchU32(0, scratch.length);
  return scratch.lend();
}
