/**
 * KSUID: 32 bits of seconds since 13 May 2014 and 128 random bits, encoded as 27 characters that sort by time. See
 * github.com/segmentio/ksuid.
 *
 * Ids are independent of each other. They are unpredictable and unordered within a second, and a backward clock jump
 * affects only their order.
 */
import type { WallTime } from '../base/index.ts';
import { type RandomFill, RandomPool } from './random-pool.ts';

const EPOCH_SECONDS = 1_400_000_000;
const ALPHABET = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const PAIRS: readonly string[] = Array.from(
  { length: 3844 },
  (_, i) => ALPHABET[Math.floor(i / 62)]! + ALPHABET[i % 62]!,
);
const VALUES: Int8Array = Int8Array.from({ length: 128 }, (_, code) => ALPHABET.indexOf(String.fromCharCode(code)));
const LENGTH = 27;
const WORDS = 5;
const BYTES = WORDS * 4;
/** Encode three base-62 digits per division, so that remainder · 2^32 + word stays below 2^53. */
const THREE = 62 ** 3;
const words: Float64Array = new Float64Array(WORDS);

/**
 * Generates KSUIDs: 27-character ids that sort by second.
 *
 * A reference implementation: no Quorate feature uses it. For the same problem in production, see
 * packages/engines/src/features/ids/ids.ts.
 */
export class KsuidGenerator {
  readonly #random: RandomPool;

  constructor(options: { readonly random: RandomFill }) {
    this.#random = new RandomPool(options.random);
  }

  /** Returns a new KSUID. Throws `RangeError` if `now` is outside the range from 2014 to 2150. */
  next(now: WallTime): string {
    words[0] = secondsOf(now);
    for (let i = 1; i < WORDS; i++) words[i] = this.#random.uint32();
    return wordsToText();
  }
}

function secondsOf(ms: number): number {
  const seconds = Math.floor(ms / 1000) - EPOCH_SECONDS;
  if (!(seconds >= 0 && seconds < 2 ** 32))
    throw new RangeError(`now must be from 2014 to 2150 for a KSUID, not ${ms} ms`);
  return seconds;
}

/** Encodes `words` in base 62 by repeated division, which leaves them zeroed. */
function wordsToText(): string {
  let text = '';
  let first = 0;
  for (let at = 0; at < LENGTH; at += 3) {
    let rest = 0;
    for (let i = first; i < WORDS; i++) {
      const value = rest * 0x1_0000_0000 + words[i]!;
      const quotient = Math.floor(value / THREE);
      words[i] = quotient;
      rest = value - quotient * THREE;
    }
    while (first < WORDS && words[first] === 0) first += 1;
    text = ALPHABET[Math.floor(rest / 3844)]! + PAIRS[rest % 3844]! + text;
  }
  return text;
}

/** Encodes 20 bytes as a KSUID. Throws `RangeError` for any other length. */
export function ksuidFromBytes(bytes: Uint8Array): string {
  if (bytes.length !== BYTES) throw new RangeError(`a KSUID has 20 bytes, not ${bytes.length}`);
  const view = new DataView(bytes.buffer, bytes.byteOffset, BYTES);
  for (let i = 0; i < WORDS; i++) words[i] = view.getUint32(4 * i);
  return wordsToText();
}

/**
 * Decodes a KSUID into 20 bytes. Returns undefined if the text is invalid or greater than aWgEPTl1tmebfsQzFP4bxwgy80V.
 */
export function ksuidToBytes(text: string): Uint8Array | undefined {
  if (text.length !== LENGTH) return undefined;
  const value = new Float64Array(WORDS);
  for (let at = 0; at < LENGTH; at++) {
    const digit = VALUES[text.charCodeAt(at)] ?? -1;
    if (digit < 0) return undefined;
    let carry = digit;
    for (let i = WORDS - 1; i >= 0; i--) {
      const sum = value[i]! * 62 + carry;
      value[i] = sum % 0x1_0000_0000;
      carry = Math.floor(sum / 0x1_0000_0000);
    }
    if (carry !== 0) return undefined;
  }
  const bytes = new Uint8Array(BYTES);
  const view = new DataView(bytes.buffer);
  for (let i = 0; i < WORDS; i++) view.setUint32(4 * i, value[i]!);
  return bytes;
}

/**
 * Returns a KSUID's timestamp in Unix milliseconds, with one-second resolution, or undefined if the text is invalid.
 */
export function ksuidTime(text: string): number | undefined {
  const bytes = ksuidToBytes(text);
  if (bytes === undefined) return undefined;
  return (new DataView(bytes.buffer).getUint32(0) + EPOCH_SECONDS) * 1000;
}
