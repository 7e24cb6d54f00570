/** Texts as rows of bits, the highest of the first byte first. */
import { type Keyspace, nameOf } from '../../data/keyspace.ts';
import { clampedOf, wholeNumberOf } from '../../data/numbers.ts';
import { Refusal, type Reply } from '../../resp/reply.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';
import { grown } from './strings.ts';

const OFFSET_MAX = 2 ** 32 - 1;
const NO_TEXT: Uint8Array = new Uint8Array(0);

export const bits: Commands = {
  GETBIT: {
    arity: 3,
    run: ([key, offset], { keyspace }) => {
      const at = offsetOf(offset!);
      return bitAt(textOf(keyspace, key!), at);
    },
  },
  SETBIT: {
    arity: 4,
    run: ([key, offset, bit], { keyspace }) => {
      const [at, isSet] = [offsetOf(offset!), isOne(bit!, 'ERR bit is not an integer or out of range')];
      return keyspace.edit(nameOf(key!), (edit) => {
        const old = edit.value.text ?? NO_TEXT;
        const text = grown(old, (at >>> 3) + 1);
        const mask = 0x80 >> (at & 7);
        text[at >>> 3] = isSet ? text[at >>> 3]! | mask : text[at >>> 3]! & ~mask;
        edit.setText(text, true);
        return bitAt(old, at);
      });
    },
  },
  BITCOUNT: { arity: -2, run: count },
  BITPOS: { arity: -3, run: find },
  BITOP: { arity: -4, run: combine },
};

const textOf = (keyspace: Keyspace, key: Uint8Array): Uint8Array => keyspace.read(nameOf(key)).text ?? NO_TEXT;

const bitAt = (text: Uint8Array, at: number): number => ((text[at >>> 3] ?? 0) >> (7 - (at & 7))) & 1;

function offsetOf(bytes: Uint8Array): number {
  const offset = wholeNumberOf(bytes);
  if (offset < 0 || offset > OFFSET_MAX) throw new Refusal('ERR bit offset is not an integer or out of range');
  return offset;
}

function isOne(bytes: Uint8Array, otherwise: string): boolean {
  const bit = nameOf(bytes);
  if (bit !== '0' && bit !== '1') throw new Refusal(otherwise);
  return bit === '1';
}

/** The bits from `from` to `to`, in bytes unless `unit` says `BIT`: the first, and the one after the last. */
function spanOf(
  text: Uint8Array,
  from: Uint8Array,
  to: Uint8Array | undefined,
  unit: Uint8Array | undefined,
): [number, number] {
  const named = unit === undefined ? 'BYTE' : nameOf(unit).toUpperCase();
  if (named !== 'BYTE' && named !== 'BIT') throw syntaxError();
  const size = named === 'BIT' ? 1 : 8;
  const length = (text.length * 8) / size;
  const at = (index: number): number => Math.max(0, index < 0 ? index + length : index);
  const [first, last] = [clampedOf(from), to === undefined ? -1 : clampedOf(to)];
  return [at(first) * size, Math.min(length, at(last) + 1) * size];
}

function count([key, from, to, unit, ...more]: readonly Uint8Array[], { keyspace }: Caller): Reply {
  const text = textOf(keyspace, key!);
  if (more.length > 0 || (from === undefined) !== (to === undefined)) throw syntaxError();
  const [first, end] = from === undefined ? [0, text.length * 8] : spanOf(text, from, to, unit);
  // Unlike elsewhere an end before the first byte is the first.
  if (from !== undefined && clampedOf(from) < 0 && clampedOf(to!) < 0 && clampedOf(from) > clampedOf(to!)) return 0;
  let sum = 0;
  for (let at = first; at < end; ) {
    const isWhole = (at & 7) === 0 && at + 8 <= end;
    sum += isWhole ? ONES[text[at >>> 3]!]! : bitAt(text, at);
    at += isWhole ? 8 : 1;
  }
  return sum;
}

/** How many bits of each byte are set. */
const ONES: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) => byte.toString(2).replaceAll('0', '').length);

function find([key, bit, from, to, unit, ...more]: readonly Uint8Array[], { keyspace }: Caller): Reply {
  const wanted = isOne(bit!, 'ERR The bit argument must be 1 or 0.') ? 1 : 0;
  if (more.length > 0) throw syntaxError();
  const { text } = keyspace.read(nameOf(key!));
  if (text === undefined) return wanted === 1 ? -1 : 0;
  const [first, end] = from === undefined ? [0, text.length * 8] : spanOf(text, from, to, unit);
  const none = wanted === 1 ? 0 : 0xff;
  for (let at = first; at < end; ) {
    if ((at & 7) === 0 && text[at >>> 3] === none) at += 8;
    else if (bitAt(text, at) === wanted) return at;
    else at += 1;
  }
  // Behind the text there are zeros, unless it was said where to end.
  return wanted === 0 && to === undefined && first < end ? text.length * 8 : -1;
}

const OPERATIONS: Readonly<Record<string, (a: number, b: number) => number>> = {
  AND: (a, b) => a & b,
  OR: (a, b) => a | b,
  XOR: (a, b) => a ^ b,
  NOT: (a) => ~a,
};

function combine([name, target, ...keys]: readonly Uint8Array[], { keyspace }: Caller): Reply | Promise<Reply> {
  const named = nameOf(name!).toUpperCase();
  const operation = Object.hasOwn(OPERATIONS, named) ? OPERATIONS[named]! : undefined;
  if (operation === undefined) throw syntaxError();
  if (named === 'NOT' && keys.length !== 1) throw new Refusal('ERR BITOP NOT must be called with a single source key.');
  const [first, ...others] = keys.map((key) => textOf(keyspace, key)) as [Uint8Array, ...Uint8Array[]];
  const result = new Uint8Array(Math.max(first.length, ...others.map(({ length }) => length)));
  result.set(first);
  if (named === 'NOT') for (let at = 0; at < result.length; at++) result[at] = operation(result[at]!, 0);
  for (const other of others)
    for (let at = 0; at < result.length; at++) result[at] = operation(result[at]!, other[at] ?? 0);
  return keyspace.edit(nameOf(target!), (edit) => {
    if (result.length === 0) edit.clear();
    else edit.setText(result, false);
    return result.length;
  });
}
