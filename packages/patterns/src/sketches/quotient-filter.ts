/**
 * A quotient filter: a set with false positives that supports removal, and can be resized and merged without the
 * original keys. Bender et al., "Don't Thrash: How to Cache Your Hash on Flash", VLDB 2012, section 3.
 *
 * A key's fingerprint has q + r bits. The quotient (q bits) selects its canonical slot, and the remainder (r bits) is
 * stored. The sorted remainders of one quotient form a run, and runs that displace each other form a cluster. Each slot
 * has three metadata bits:
 *
 *     occupied      some stored fingerprint has this slot as its canonical slot
 *     continuation  this remainder belongs to the same run as the previous one
 *     shifted       this remainder is not in its canonical slot
 *
 * A fingerprint is stored once per `add`, up to `copiesMax` times. At that limit its true count is unknown, so it is
 * never removed. There are therefore no false negatives, provided that only added keys are removed. Each doubling takes
 * one bit from the remainder and doubles the false-positive rate, until `remainderBits` is 1.
 */
import { ByteReader, ByteWriter } from '../base/index.ts';
import type { Hash64 } from '../integrity/index.ts';
import { hashKey, type SketchKey } from './key-hash.ts';
import { QUOTIENT_LOAD_MAX, type QuotientSize, quotientRate } from './sizing.ts';

const VERSION = 1;
const OCCUPIED = 1;
const CONTINUATION = 2;
const SHIFTED = 4;
const STATE = 7;
/** The default of `copiesMax`. */
const COPIES_MAX = 15;
const hash: Hash64 = { high: 0, low: 0 };

export interface QuotientFilterOptions extends QuotientSize {
  /** From 3 to 28. The filter has 2^quotientBits slots. */
  readonly quotientBits: number;
  /** From 1 to 29. A slot takes 1 byte for up to 5 bits, 2 bytes for up to 13, and otherwise 4 bytes. */
  readonly remainderBits: number;
  /** Maximum number of copies of one fingerprint, at least 2. Default 15. */
  readonly copiesMax?: number;
}

/**
 * A reference implementation: no Quorate feature uses it.
 */
export class QuotientFilter {
  readonly copiesMax: number;
  #quotientBits: number;
  #remainderBits: number;
  #slots: Uint8Array | Uint16Array | Uint32Array;
  #size = 0;

  constructor(options: QuotientFilterOptions) {
    const { quotientBits: q, remainderBits: r, copiesMax = COPIES_MAX } = options;
    if (!Number.isInteger(q) || q < 3 || q > 28)
      throw new RangeError(`quotientBits must be an integer from 3 to 28, not ${q}`);
    if (!Number.isInteger(r) || r < 1 || r > 29)
      throw new RangeError(`remainderBits must be an integer from 1 to 29, not ${r}`);
    if (!Number.isInteger(copiesMax) || copiesMax < 2)
      throw new RangeError(`copiesMax must be an integer of at least 2, not ${copiesMax}`);
    this.#quotientBits = q;
    this.#remainderBits = r;
    this.copiesMax = copiesMax;
    this.#slots = slotsFor(q, r);
  }

  /** Decodes the output of `encode`. Throws `BytesError` or `RangeError` if the input is malformed. */
  static decode(bytes: Uint8Array): QuotientFilter {
    const reader = new ByteReader(bytes);
    const version = reader.u8();
    if (version !== VERSION)
      throw new RangeError(`version ${VERSION} of a quotient filter was expected, not ${version}`);
    const [quotientBits, remainderBits, copiesMax] = [reader.u8(), reader.u8(), reader.uint()];
    const entries = reader.count(2);
    if (entries > 2 ** quotientBits * QUOTIENT_LOAD_MAX + 1)
      throw new RangeError(`${entries} entries do not fit in a filter with 2^${quotientBits} slots`);
    const filter = new QuotientFilter({ quotientBits, remainderBits, copiesMax });
    let quotient = 0;
    for (let i = 0; i < entries; i++) {
      quotient += reader.int();
      if (quotient < 0 || quotient >= filter.#slots.length) throw new RangeError(`there is no slot ${quotient}`);
      filter.#insert(quotient, reader.uint(2 ** remainderBits - 1));
    }
    reader.expectEnd();
    return filter;
  }

  /** The number of fingerprints stored. */
  get size(): number {
    return this.#size;
  }

  get quotientBits(): number {
    return this.#quotientBits;
  }

  get remainderBits(): number {
    return this.#remainderBits;
  }

  get sizeBytes(): number {
    return this.#slots.byteLength;
  }

  /** The false-positive rate at the current load. */
  get falsePositiveRate(): number {
    return quotientRate({ quotientBits: this.#quotientBits, remainderBits: this.#remainderBits }, this.#size);
  }

  /**
   * Adds a key, doubling the filter when it is 80% full. Throws `RangeError`, without adding the key, if it cannot
   * grow. Expected O(1).
   */
  add(key: SketchKey): void {
    hashKey(key, hash);
    this.addHash(hash.high, hash.low);
  }

  /** Returns false if the key is definitely absent, and true if it is probably present. Expected O(1). */
  has(key: SketchKey): boolean {
    hashKey(key, hash);
    return this.hasHash(hash.high, hash.low);
  }

  /**
   * Undoes one `add` of the key, which must have been added. Returns false if it definitely was not.
   *
   * A key that has reached `copiesMax` is never removed, and this keeps returning true. Call it once per `add`, not in
   * a loop until it returns false. Expected O(1).
   */
  remove(key: SketchKey): boolean {
    hashKey(key, hash);
    return this.removeHash(hash.high, hash.low);
  }

  addHash(high: number, low: number): void {
    if (this.#size >= this.#slots.length * QUOTIENT_LOAD_MAX) this.grow();
    this.#insert(this.#quotientOf(high), this.#remainderOf(high, low));
  }

  hasHash(high: number, low: number): boolean {
    return this.#find(this.#quotientOf(high), this.#remainderOf(high, low)) >= 0;
  }

  removeHash(high: number, low: number): boolean {
    const quotient = this.#quotientOf(high);
    const remainder = this.#remainderOf(high, low);
    const at = this.#find(quotient, remainder);
    if (at < 0) return false;
    if (this.#copies(at) < this.copiesMax) this.#removeAt(at, quotient);
    return true;
  }

  /**
   * Doubles the number of slots by taking one bit from the remainders. Throws `RangeError` if only one bit is left.
   * O(slots).
   */
  grow(): void {
    this.#rebuild(this.#quotientBits + 1);
  }

  /**
   * Adds all fingerprints of `other`, growing as needed. Throws `RangeError` and changes nothing if the fingerprint
   * lengths or `copiesMax` differ, or if the filter cannot grow enough. O(slots of both).
   */
  merge(other: QuotientFilter): void {
    const mine = this.#quotientBits + this.#remainderBits;
    const theirs = other.#quotientBits + other.#remainderBits;
    if (mine !== theirs) throw new RangeError(`cannot merge: expected fingerprints of ${mine} bits, got ${theirs}`);
    // With different limits, a saturated fingerprint of `other` could become removable here.
    if (other.copiesMax !== this.copiesMax)
      throw new RangeError(`cannot merge: expected a copiesMax of ${this.copiesMax}, got ${other.copiesMax}`);
    let bits = Math.max(this.#quotientBits, other.#quotientBits);
    while (this.#size + other.#size > 2 ** bits * QUOTIENT_LOAD_MAX) bits += 1;
    // Copy first if the filter is merged with itself.
    const added = other === this ? other.#copy() : other;
    if (bits > this.#quotientBits) this.#rebuild(bits);
    added.#forEach((quotient, remainder) => {
      this.#insertFrom(added.#quotientBits, quotient, remainder);
    });
  }

  /** Encodes the fingerprints in order, at about 1 + remainderBits / 7 bytes each. O(slots). */
  encode(): Uint8Array {
    const writer = new ByteWriter(16 + this.#size * 4);
    writer.u8(VERSION);
    writer.u8(this.#quotientBits);
    writer.u8(this.#remainderBits);
    writer.uint(this.copiesMax);
    writer.uint(this.#size);
    let last = 0;
    this.#forEach((quotient, remainder) => {
      writer.int(quotient - last);
      writer.uint(remainder);
      last = quotient;
    });
    return writer.take();
  }

  #copy(): QuotientFilter {
    const copy = new QuotientFilter({
      quotientBits: this.#quotientBits,
      remainderBits: this.#remainderBits,
      copiesMax: this.copiesMax,
    });
    copy.#slots = this.#slots.slice();
    copy.#size = this.#size;
    return copy;
  }

  #rebuild(quotientBits: number): void {
    const remainderBits = this.#remainderBits - (quotientBits - this.#quotientBits);
    if (remainderBits < 1 || quotientBits > 28)
      throw new RangeError(
        `the filter cannot have 2^${quotientBits} slots; start with more remainderBits, or build a larger filter from the keys`,
      );
    const old = this.#copy();
    this.#quotientBits = quotientBits;
    this.#remainderBits = remainderBits;
    this.#slots = slotsFor(quotientBits, remainderBits);
    this.#size = 0;
    old.#forEach((quotient, remainder) => {
      this.#insertFrom(old.#quotientBits, quotient, remainder);
    });
  }

  /** Inserts a fingerprint from a filter with `quotientBits`, which must not exceed this filter's. */
  #insertFrom(quotientBits: number, quotient: number, remainder: number): void {
    const moved = this.#quotientBits - quotientBits;
    const rest = this.#remainderBits;
    this.#insert(((quotient << moved) | (remainder >>> rest)) >>> 0, remainder & ((1 << rest) - 1));
  }

  #quotientOf(high: number): number {
    return high >>> (32 - this.#quotientBits);
  }

  /** Returns the r bits of the hash that follow the first q. */
  #remainderOf(high: number, low: number): number {
    const q = this.#quotientBits;
    return ((high << q) | (low >>> (32 - q))) >>> (32 - this.#remainderBits);
  }

  /**
   * Returns the slot where an occupied quotient's run starts, or where it must start if the quotient was just marked.
   */
  #runStart(quotient: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let run = quotient;
    while ((slots[run]! & SHIFTED) !== 0) run = (run - 1) & mask;
    let at = run;
    while (run !== quotient) {
      do at = (at + 1) & mask;
      while ((slots[at]! & CONTINUATION) !== 0);
      do run = (run + 1) & mask;
      while ((slots[run]! & OCCUPIED) === 0);
    }
    return at;
  }

  /** The first slot with that fingerprint, or −1. */
  #find(quotient: number, remainder: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    if ((slots[quotient]! & OCCUPIED) === 0) return -1;
    let at = this.#runStart(quotient);
    do {
      const here = slots[at]! >>> 3;
      if (here >= remainder) return here === remainder ? at : -1;
      at = (at + 1) & mask;
    } while ((slots[at]! & CONTINUATION) !== 0);
    return -1;
  }

  /** Counts the consecutive slots, starting at `at`, that hold the same fingerprint. */
  #copies(at: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    const remainder = slots[at]! >>> 3;
    let copies = 1;
    for (let i = (at + 1) & mask; (slots[i]! & CONTINUATION) !== 0 && slots[i]! >>> 3 === remainder; i = (i + 1) & mask)
      copies += 1;
    return copies;
  }

  #insert(quotient: number, remainder: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    const there = slots[quotient]!;
    if ((there & STATE) === 0) {
      slots[quotient] = (remainder << 3) | OCCUPIED;
      this.#size += 1;
      return;
    }
    const known = (there & OCCUPIED) !== 0;
    slots[quotient] = there | OCCUPIED;
    const start = this.#runStart(quotient);
    let at = start;
    let state = 0;
    if (known) {
      do {
        if (slots[at]! >>> 3 >= remainder) break;
        at = (at + 1) & mask;
      } while ((slots[at]! & CONTINUATION) !== 0);
      // Copies of a fingerprint are adjacent, and `at` is the first of them if any exist.
      const inRun = at === start || (slots[at]! & CONTINUATION) !== 0;
      if (inRun && slots[at]! >>> 3 === remainder && this.#copies(at) >= this.copiesMax) return;
      if (at === start) slots[start]! |= CONTINUATION;
      else state = CONTINUATION;
    }
    if (at !== quotient) state |= SHIFTED;
    this.#shiftIn(at, (remainder << 3) | state);
    this.#size += 1;
  }

  /** Inserts an entry at `at`, shifting the following entries by one up to the next free slot. */
  #shiftIn(at: number, entry: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let moving = entry;
    for (let i = at; ; i = (i + 1) & mask) {
      const there = slots[i]!;
      // The occupied bit belongs to the slot rather than the entry, so it does not move.
      slots[i] = moving | (there & OCCUPIED);
      if ((there & STATE) === 0) return;
      moving = (there & ~OCCUPIED) | SHIFTED;
    }
  }

  /** Removes an entry and rewrites its cluster. */
  #removeAt(at: number, quotient: number): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let start = quotient;
    while ((slots[start]! & SHIFTED) !== 0) start = (start - 1) & mask;
    const quotients: number[] = [];
    const remainders: number[] = [];
    const length = this.#readCluster(start, (offset, remainder, i) => {
      if (((start + i) & mask) === at) return;
      quotients.push(offset);
      remainders.push(remainder);
    });
    for (let i = 0; i < length; i++) slots[(start + i) & mask] = 0;
    let place = -1;
    for (let i = 0; i < quotients.length; i++) {
      const offset = quotients[i]!;
      const follows = i > 0 && quotients[i - 1] === offset;
      place = Math.max(place + 1, offset);
      const state = (follows ? CONTINUATION : 0) | (place === offset ? 0 : SHIFTED);
      slots[(start + place) & mask] = (remainders[i]! << 3) | state | (slots[(start + place) & mask]! & OCCUPIED);
      slots[(start + offset) & mask]! |= OCCUPIED;
    }
    this.#size -= 1;
  }

  /**
   * Calls `each` for every entry of the cluster at `start`, with its quotient as an offset from `start`. Returns the
   * cluster's length.
   */
  #readCluster(start: number, each: (offset: number, remainder: number, i: number) => void): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    let offset = -1;
    for (let i = 0; ; i++) {
      const slot = slots[(start + i) & mask]!;
      if ((slot & STATE) === 0 || (i > 0 && (slot & (CONTINUATION | SHIFTED)) === 0)) return i;
      if ((slot & CONTINUATION) === 0) {
        do offset += 1;
        while ((slots[(start + offset) & mask]! & OCCUPIED) === 0);
      }
      each(offset, slot >>> 3, i);
    }
  }

  #forEach(each: (quotient: number, remainder: number) => void): void {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let start = 0; start < slots.length; start++) {
      const state = slots[start]! & STATE;
      // Only a remainder in its own slot, not shifted, starts a cluster.
      if (state !== OCCUPIED) continue;
      this.#readCluster(start, (offset, remainder) => each((start + offset) & mask, remainder));
    }
  }
}

function slotsFor(quotientBits: number, remainderBits: number): Uint8Array | Uint16Array | Uint32Array {
  const slots = 2 ** quotientBits;
  if (remainderBits <= 5) return new Uint8Array(slots);
  return remainderBits <= 13 ? new Uint16Array(slots) : new Uint32Array(slots);
}
