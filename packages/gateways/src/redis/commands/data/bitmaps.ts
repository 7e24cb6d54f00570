/** Bitmap commands. Bit 0 is the most significant bit of the first byte. */

import { type Keyspace, toBinary } from '../../data/keyspace.ts';
import { toClampedInteger, toInteger } from '../../data/numbers.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import { STRING_BYTE } from '../../work/cost.ts';
import { runSliced } from '../../work/run-sliced.ts';
import type { Steps } from '../../work/steps.ts';
import { type Command, type CommandContext, type Commands, syntaxError } from '../command.ts';
import { rewriteCost, zeroExtended } from './strings.ts';

const BITS_PER_SLICE = 8 * 2 * 1024 * 1024;
const OFFSET_MAX = 2 ** 32 - 1;
const EMPTY_STRING: Uint8Array = new Uint8Array(0);

export const bitmaps: Commands = {
  GETBIT: {
    arity: 3,
    run: ([key, offset], { keyspace }) => {
      const at = offsetOf(offset!);
      return bitAt(readString(keyspace, key!), at);
    },
  },
  SETBIT: {
    arity: 4,
    cost: ([key, offset], context) => rewriteCost(context, key!, offsetOf(offset!) / 8),
    run: ([key, offset, bit], { keyspace }) => {
      const [at, isSet] = [offsetOf(offset!), isOne(bit!, 'ERR bit is not an integer or out of range')];
      return keyspace.edit(toBinary(key!), (edit) => {
        const old = edit.value.text ?? EMPTY_STRING;
        const text = zeroExtended(old, (at >>> 3) + 1);
        const mask = 0x80 >> (at & 7);
        text[at >>> 3] = isSet ? text[at >>> 3]! | mask : text[at >>> 3]! & ~mask;
        edit.setString(text, true);
        return bitAt(old, at);
      });
    },
  },
  BITCOUNT: scanning(-2, bitcount),
  BITPOS: scanning(-3, bitpos),
  BITOP: {
    arity: -4,
    // Every source is combined over the length of the longest, which is then written.
    cost: ([, , ...keys], { keyspace }) =>
      (keys.length + 1) * keys.reduce((max, key) => Math.max(max, readString(keyspace, key).length), 0) * STRING_BYTE,
    run: bitop,
  },
};

/** Defines a command that scans a string, in slices if it is long. */
function scanning(
  arity: number,
  steps: (args: readonly Uint8Array[], context: CommandContext) => Steps<Reply>,
): Command {
  return {
    arity,
    isSliced: true,
    cost: ([key], { keyspace }) => 2 * readString(keyspace, key!).length * STRING_BYTE,
    run: (args, context) => runSliced(context, steps(args, context)),
  };
}

const readString = (keyspace: Keyspace, key: Uint8Array): Uint8Array =>
  keyspace.read(toBinary(key)).text ?? EMPTY_STRING;

const bitAt = (text: Uint8Array, at: number): number => ((text[at >>> 3] ?? 0) >> (7 - (at & 7))) & 1;

function offsetOf(bytes: Uint8Array): number {
  const offset = toInteger(bytes);
  if (offset < 0 || offset > OFFSET_MAX) throw new ErrorReply('ERR bit offset is not an integer or out of range');
  return offset;
}

function isOne(bytes: Uint8Array, message: string): boolean {
  const bit = toBinary(bytes);
  if (bit !== '0' && bit !== '1') throw new ErrorReply(message);
  return bit === '1';
}

/** Returns the half-open range of bits for two inclusive indexes, which count bytes unless `unit` is `BIT`. */
function spanOf(
  text: Uint8Array,
  from: Uint8Array,
  to: Uint8Array | undefined,
  unit: Uint8Array | undefined,
): [number, number] {
  const upper = unit === undefined ? 'BYTE' : toBinary(unit).toUpperCase();
  if (upper !== 'BYTE' && upper !== 'BIT') throw syntaxError();
  const size = upper === 'BIT' ? 1 : 8;
  const length = (text.length * 8) / size;
  const at = (index: number): number => Math.max(0, index < 0 ? index + length : index);
  const [first, last] = [toClampedInteger(from), to === undefined ? -1 : toClampedInteger(to)];
  return [at(first) * size, Math.min(length, at(last) + 1) * size];
}

function* bitcount([key, from, to, unit, ...extra]: readonly Uint8Array[], { keyspace }: CommandContext): Steps<Reply> {
  const text = readString(keyspace, key!);
  if (extra.length > 0 || (from === undefined) !== (to === undefined)) throw syntaxError();
  const [first, end] = from === undefined ? [0, text.length * 8] : spanOf(text, from, to, unit);
  // Redis clamps an end before the start of the string to the first byte, except in this case.
  if (
    from !== undefined &&
    toClampedInteger(from) < 0 &&
    toClampedInteger(to!) < 0 &&
    toClampedInteger(from) > toClampedInteger(to!)
  )
    return 0;
  let sum = 0;
  for (let at = first; at < end; at += BITS_PER_SLICE) {
    if (at > first) yield;
    sum += countBits(text, at, Math.min(end, at + BITS_PER_SLICE));
  }
  return sum;
}

function countBits(text: Uint8Array, first: number, end: number): number {
  let sum = 0;
  for (let at = first; at < end;) {
    const isWholeByte = (at & 7) === 0 && at + 8 <= end;
    sum += isWholeByte ? POPCOUNT[text[at >>> 3]!]! : bitAt(text, at);
    at += isWholeByte ? 8 : 1;
  }
  return sum;
}

/** Returns -1 if no bit in the range equals `target`. */
function findBit(text: Uint8Array, target: number, first: number, end: number): number {
  const skippedByte = target === 1 ? 0 : 0xff;
  for (let at = first; at < end;) {
    if ((at & 7) === 0 && text[at >>> 3] === skippedByte) at += 8;
    else if (bitAt(text, at) === target) return at;
    else at += 1;
  }
  return -1;
}

/** The number of set bits in each byte value. */
const POPCOUNT: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) => byte.toString(2).replaceAll('0', '').length);

function* bitpos(
  [key, bit, from, to, unit, ...extra]: readonly Uint8Array[],
  { keyspace }: CommandContext,
): Steps<Reply> {
  const target = isOne(bit!, 'ERR The bit argument must be 1 or 0.') ? 1 : 0;
  if (extra.length > 0) throw syntaxError();
  const { text } = keyspace.read(toBinary(key!));
  if (text === undefined) return target === 1 ? -1 : 0;
  const [first, end] = from === undefined ? [0, text.length * 8] : spanOf(text, from, to, unit);
  for (let at = first; at < end; at += BITS_PER_SLICE) {
    if (at > first) yield;
    const found = findBit(text, target, at, Math.min(end, at + BITS_PER_SLICE));
    if (found >= 0) return found;
  }
  // Without an explicit end, the string counts as padded with zeros.
  return target === 0 && to === undefined && first < end ? text.length * 8 : -1;
}

const BIT_OPERATIONS: Readonly<Record<string, (a: number, b: number) => number>> = {
  AND: (a, b) => a & b,
  OR: (a, b) => a | b,
  XOR: (a, b) => a ^ b,
  NOT: (a) => ~a,
};

function bitop([name, target, ...keys]: readonly Uint8Array[], { keyspace }: CommandContext): Reply | Promise<Reply> {
  const upper = toBinary(name!).toUpperCase();
  const operation = Object.hasOwn(BIT_OPERATIONS, upper) ? BIT_OPERATIONS[upper]! : undefined;
  if (operation === undefined) throw syntaxError();
  if (upper === 'NOT' && keys.length !== 1)
    throw new ErrorReply('ERR BITOP NOT must be called with a single source key.');
  const [first, ...others] = keys.map((key) => readString(keyspace, key)) as [Uint8Array, ...Uint8Array[]];
  const length = others.reduce((max, other) => Math.max(max, other.length), first.length);
  const toWords = (bytes: Uint8Array): Int32Array =>
    new Int32Array(zeroExtended(bytes, Math.ceil(length / 4) * 4).buffer);
  const words = toWords(first);
  for (const operand of upper === 'NOT' ? [words] : others.map(toWords))
    for (let at = 0; at < words.length; at++) words[at] = operation(words[at]!, operand[at]!);
  const result = new Uint8Array(words.buffer, 0, length);
  return keyspace.edit(toBinary(target!), (edit) => {
    if (result.length === 0) edit.clear();
    else edit.setString(result, false);
    return result.length;
  });
}
