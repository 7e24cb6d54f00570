/** Bitmap commands. Bit 0 is the most significant bit of the first byte. */
import { type Keyspace, toBinary } from '../../data/keyspace.ts';
import { toClampedInteger, toInteger } from '../../data/numbers.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import { type CommandContext, type Commands, syntaxError } from '../command.ts';
import { zeroExtended } from './strings.ts';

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
  BITCOUNT: { arity: -2, run: bitcount },
  BITPOS: { arity: -3, run: bitpos },
  BITOP: { arity: -4, run: bitop },
};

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

function bitcount([key, from, to, unit, ...extra]: readonly Uint8Array[], { keyspace }: CommandContext): Reply {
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
  for (let at = first; at < end; ) {
    const isWholeByte = (at & 7) === 0 && at + 8 <= end;
    sum += isWholeByte ? POPCOUNT[text[at >>> 3]!]! : bitAt(text, at);
    at += isWholeByte ? 8 : 1;
  }
  return sum;
}

/** The number of set bits in each byte value. */
const POPCOUNT: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) => byte.toString(2).replaceAll('0', '').length);

function bitpos([key, bit, from, to, unit, ...extra]: readonly Uint8Array[], { keyspace }: CommandContext): Reply {
  const target = isOne(bit!, 'ERR The bit argument must be 1 or 0.') ? 1 : 0;
  if (extra.length > 0) throw syntaxError();
  const { text } = keyspace.read(toBinary(key!));
  if (text === undefined) return target === 1 ? -1 : 0;
  const [first, end] = from === undefined ? [0, text.length * 8] : spanOf(text, from, to, unit);
  const skippedByte = target === 1 ? 0 : 0xff;
  for (let at = first; at < end; ) {
    if ((at & 7) === 0 && text[at >>> 3] === skippedByte) at += 8;
    else if (bitAt(text, at) === target) return at;
    else at += 1;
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
  const result = new Uint8Array(Math.max(first.length, ...others.map(({ length }) => length)));
  result.set(first);
  if (upper === 'NOT') for (let at = 0; at < result.length; at++) result[at] = operation(result[at]!, 0);
  for (const other of others)
    for (let at = 0; at < result.length; at++) result[at] = operation(result[at]!, other[at] ?? 0);
  return keyspace.edit(toBinary(target!), (edit) => {
    if (result.length === 0) edit.clear();
    else edit.setString(result, false);
    return result.length;
  });
}
