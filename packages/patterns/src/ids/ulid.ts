/**
 * ULID: 48 bits of milliseconds and 80 random bits, encoded as 26 characters that sort by time. See
 * github.com/ulid/spec.
 *
 * A generator is monotonic: within one millisecond it increments the random part. One ULID therefore reveals the next.
 * For unpredictable ids, use KSUID or a new generator for each id.
 */
import type { WallTime } from '../base/index.ts';
import { HeldTime, type HeldTimeOptions } from './held-time.ts';
import { type RandomFill, RandomPool } from './random-pool.ts';

/** Crockford's base 32. */
const ALPHABET = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';
/** The two-character encoding of every 10-bit value. */
const PAIRS: readonly string[] = Array.from({ length: 1024 }, (_, i) => ALPHABET[i >> 5]! + ALPHABET[i & 31]!);
const VALUES: Int8Array = Int8Array.from({ length: 128 }, (_, code) =>
  ALPHABET.indexOf(String.fromCharCode(code).toUpperCase()),
);
const LENGTH = 26;
/** The number of characters that encode the time. */
const TIME_LENGTH = 10;
const BYTES = 16;
/** The random part is kept as four integers of 20 bits: four characters each. */
const PART = 2 ** 20;

export interface UlidOptions extends HeldTimeOptions {
  readonly random: RandomFill;
  /**
   * What to do if the random part overflows within a millisecond. `fail` throws `UlidOverflowError`, as the
   * specification requires. `borrow` continues with the next millisecond. Default `fail`.
   */
  readonly onOverflow?: 'fail' | 'borrow';
}

/** The random part overflowed within one millisecond. Retry in the next millisecond. */
export class UlidOverflowError extends Error {
  override readonly name = 'UlidOverflowError';
  constructor() {
    super('the random part of the ULID overflowed within one millisecond; try again in the next one');
  }
}

/** Generates monotonic ULIDs. */
export class UlidGenerator {
  readonly #time: HeldTime;
  readonly #random: RandomPool;
  readonly #onOverflow: 'fail' | 'borrow';
  #a = 0;
  #b = 0;
  #c = 0;
  #d = 0;
  /** Cached encoding of the time and the first three parts, which rarely change. */
  #head = '';

  constructor(options: UlidOptions) {
    this.#time = new HeldTime(options);
    this.#random = new RandomPool(options.random);
    this.#onOverflow = options.onOverflow ?? 'fail';
  }

  /** Returns a ULID greater than all earlier ones. Throws `UlidOverflowError` or `ClockRegressionError`. */
  next(now: WallTime): string {
    if (this.#time.advance(now)) this.#draw();
    else if (this.#d + 1 < PART) this.#d += 1;
    else this.#carry();
    return this.#head + PAIRS[this.#d >>> 10]! + PAIRS[this.#d & 1023]!;
  }

  #draw(): void {
    const random = this.#random;
    // Each 20-bit part takes one 16-bit draw plus 4 bits of a fifth draw.
    const rest = random.uint16();
    this.#a = (random.uint16() << 4) | (rest >>> 12);
    this.#b = (random.uint16() << 4) | ((rest >>> 8) & 15);
    this.#c = (random.uint16() << 4) | ((rest >>> 4) & 15);
    this.#d = (random.uint16() << 4) | (rest & 15);
    this.#rewriteHead();
  }

  #carry(): void {
    if (this.#a + 1 === PART && this.#b + 1 === PART && this.#c + 1 === PART) {
      if (this.#onOverflow === 'fail') throw new UlidOverflowError();
      this.#time.borrow();
      return this.#draw();
    }
    this.#d = 0;
    this.#c = (this.#c + 1) % PART;
    if (this.#c === 0) this.#b = (this.#b + 1) % PART;
    if (this.#c === 0 && this.#b === 0) this.#a += 1;
    this.#rewriteHead();
  }

  #rewriteHead(): void {
    let head = timeText(this.#time.last);
    for (const part of [this.#a, this.#b, this.#c]) head += PAIRS[part >>> 10]! + PAIRS[part & 1023]!;
    this.#head = head;
  }
}

/** Encodes the 48-bit time as ten characters, padded with two zero bits. */
function timeText(ms: number): string {
  const high = Math.floor(ms / PART);
  const low = ms % PART;
  return (
    PAIRS[Math.floor(high / PART)]! +
    PAIRS[(high >>> 10) & 1023]! +
    PAIRS[high & 1023]! +
    PAIRS[low >>> 10]! +
    PAIRS[low & 1023]!
  );
}

/**
 * Decodes a ULID into 16 big-endian bytes. Returns undefined if the text is invalid or greater than
 * 7ZZZZZZZZZZZZZZZZZZZZZZZZZ.
 */
export function ulidToBytes(text: string): Uint8Array | undefined {
  if (text.length !== LENGTH) return undefined;
  const bytes = new Uint8Array(BYTES);
  let held = 0;
  // 26 · 5 = 130 bits. The first two must be 0 and are skipped.
  let bits = -2;
  let at = 0;
  for (let i = 0; i < LENGTH; i++) {
    const value = VALUES[text.charCodeAt(i)] ?? -1;
    if (value < 0 || (i === 0 && value > 7)) return undefined;
    held = ((held << 5) | value) & 0xfff;
    bits += 5;
    if (bits >= 8) {
      bits -= 8;
      bytes[at++] = held >>> bits;
    }
  }
  return bytes;
}

/** Encodes 16 bytes as a ULID. Throws `RangeError` for any other length. */
export function ulidFromBytes(bytes: Uint8Array): string {
  if (bytes.length !== BYTES) throw new RangeError(`a ULID has 16 bytes, not ${bytes.length}`);
  let text = '';
  let held = 0;
  let bits = 2;
  for (const byte of bytes) {
    held = ((held << 8) | byte) & 0xffff;
    bits += 8;
    for (; bits >= 5; bits -= 5) text += ALPHABET[(held >>> (bits - 5)) & 31]!;
  }
  return text;
}

/** Returns a ULID's timestamp in Unix milliseconds, or undefined if the text is invalid. */
export function ulidTime(text: string): number | undefined {
  if (text.length !== LENGTH) return undefined;
  let ms = 0;
  for (let i = 0; i < LENGTH; i++) {
    const value = VALUES[text.charCodeAt(i)] ?? -1;
    if (value < 0 || (i === 0 && value > 7)) return undefined;
    if (i < TIME_LENGTH) ms = ms * 32 + value;
  }
  return ms;
}
