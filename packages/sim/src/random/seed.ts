import { assert } from '@quorate/patterns/base';

/** A run's 64-bit seed, as a bigint or as decimal or `0x` hex text. It determines all randomness in the run. */
export type SeedInput = bigint | string;

/** A parsed seed: two halves of 32 bits. */
export interface Seed {
  readonly high: number;
  readonly low: number;
}

const LIMIT = 1n << 64n;

/** Parses a seed. Throws `RangeError` unless `input` is an integer in [0, 2^64). */
export function parseSeed(input: SeedInput): Seed {
  const value = typeof input === 'bigint' ? input : parseText(input);
  if (value < 0n || value >= LIMIT) throw new RangeError(`a seed must be in [0, 2^64), but was ${value}`);
  return { high: Number(value >> 32n), low: Number(value & 0xffffffffn) };
}

function parseText(text: string): bigint {
  const trimmed = text.trim();
  if (!/^(0x[0-9a-f]+|[0-9]+)$/i.test(trimmed)) {
    throw new RangeError(`a seed must be a decimal or 0x-hex integer, but was ${JSON.stringify(text)}`);
  }
  return BigInt(trimmed);
}

/** Formats a seed as hex text that `parseSeed` accepts. */
export function formatSeed(seed: Seed): string {
  return `0x${hex32(seed.high)}${hex32(seed.low)}`;
}

/** Formats a 32-bit word as eight hex digits. */
export function hex32(word: number): string {
  return (word >>> 0).toString(16).padStart(8, '0');
}

/** Derives an independent seed for a label. Adding a label does not affect the others. */
export function deriveSeed(seed: Seed, label: string): Seed {
  const words = new Uint32Array(4);
  expandSeed(seed, label, words);
  return { high: words[0]!, low: words[1]! };
}

/** Hashes seed and label into four words, using two multiply-rotate lanes over the label and a finaliser. */
export function expandSeed(seed: Seed, label: string, words: Uint32Array): void {
  assert(words.length === 4, 'expandSeed needs an array of exactly four words');
  let a = seed.high ^ 0x9e3779b9;
  let b = seed.low ^ 0x85ebca6b;
  for (let i = 0; i < label.length; i++) {
    const unit = label.charCodeAt(i);
    a = Math.imul(rotate(a ^ unit, 13), 0xcc9e2d51) + b;
    b = Math.imul(rotate(b ^ unit, 17), 0x1b873593) + a;
  }
  a ^= label.length;
  for (let i = 0; i < 4; i++) {
    a = finalise(a + 0x9e3779b9);
    b = finalise(b ^ a);
    words[i] = a ^ rotate(b, i * 7 + 1);
  }
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}

/** The 32-bit finaliser of MurmurHash3 (Appleby, public domain): every input bit reaches every output bit. */
function finalise(word: number): number {
  let h = word | 0;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}
