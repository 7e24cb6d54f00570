import { type Keyspace, toBinary } from '../../data/keyspace.ts';
import { toClampedInteger, toFloat, toInteger } from '../../data/numbers.ts';
import { ErrorReply, OK, type Reply } from '../../resp/reply.ts';
import { batched } from '../../work/batches.ts';
import { type CostContext, KEY_READ, KEY_WRITE, STRING_BYTE } from '../../work/cost.ts';
import { expiryOf, isExpiryUnit } from '../arguments/expiry-options.ts';
import { type Command, type CommandContext, type Commands, needsCoordination, syntaxError } from '../command.ts';

/** Every write of a string sends all of it to every node. */
const STRING_BYTES_MAX = 64 * 1024 * 1024;
const EMPTY_STRING: Uint8Array = new Uint8Array(0);

interface SetOptions {
  readonly expiresAt: number | undefined;
  readonly keepsExpiry: boolean;
  readonly returnsOld: boolean;
  readonly onlyIfExists: boolean;
  readonly onlyIfAbsent: boolean;
}

export const strings: Commands = {
  GET: {
    arity: 2,
    run: (args, { keyspace }) => {
      const key = toBinary(args[0]!);
      return keyspace.readPlainString(key) ?? keyspace.read(key).text ?? null;
    },
  },
  SET: {
    arity: -3,
    needsCore: (args) => args.slice(2).some((option) => toBinary(option).toUpperCase() === 'NX'),
    run: ([key, text, ...rest], context) => {
      const { keyspace } = context;
      const { expiresAt, keepsExpiry, returnsOld, onlyIfExists, onlyIfAbsent } = setOptions(rest, keyspace.nowMs);
      if (onlyIfAbsent && !keyspace.isLinearizable) throw needsCoordination(context);
      return keyspace.edit(toBinary(key!), (edit) => {
        const { value } = edit;
        const old = returnsOld ? (value.text ?? null) : undefined;
        if (value.type === 'none' ? onlyIfExists : onlyIfAbsent) return old ?? null;
        edit.setString(text!, keepsExpiry || expiresAt !== undefined);
        if (expiresAt !== undefined) edit.expireAt(expiresAt);
        return old === undefined ? OK : old;
      });
    },
  },
  SETNX: setIfAbsent(3),
  MSETNX: setIfAbsent(-3),
  SETEX: { arity: 4, run: ([key, time, text], context) => setWithTtl(context, key!, text!, 'EX', time!) },
  PSETEX: { arity: 4, run: ([key, time, text], context) => setWithTtl(context, key!, text!, 'PX', time!) },
  GETSET: {
    arity: 3,
    run: ([key, text], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => {
        const old = edit.value.text ?? null;
        edit.setString(text!, false);
        return old;
      }),
  },
  GETDEL: {
    arity: 2,
    run: ([key], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => {
        const old = edit.value.text ?? null;
        edit.clear();
        return old;
      }),
  },
  GETEX: { arity: -2, run: getAndExpire },
  MGET: batched(
    { prefix: 0, weight: KEY_READ, combine: 'concat' },
    {
      arity: -2,
      run: (keys, { keyspace }) =>
        keys.map((key) => {
          const plain = keyspace.readPlainString(toBinary(key));
          if (plain !== undefined) return plain;
          const value = keyspace.read(toBinary(key));
          return value.type === 'string' ? (value.text ?? null) : null;
        }),
    },
  ),
  MSET: batched(
    { prefix: 0, width: 2, weight: KEY_WRITE, combine: 'last' },
    {
      arity: -3,
      run: async (args, { keyspace }) => {
        await setAll(args, keyspace);
        return OK;
      },
    },
  ),
  STRLEN: { arity: 2, run: ([key], { keyspace }) => keyspace.read(toBinary(key!)).text?.length ?? 0 },
  GETRANGE: { arity: 4, run: getRange },
  SUBSTR: { arity: 4, run: getRange },
  SETRANGE: {
    arity: 4,
    cost: ([key, offset, part], context) => rewriteCost(context, key!, toInteger(offset!) + part!.length),
    run: ([key, offset, part], context) => {
      const from = toInteger(offset!);
      if (from < 0) throw new ErrorReply('ERR offset is out of range');
      return part!.length === 0
        ? (context.keyspace.read(toBinary(key!)).text?.length ?? 0)
        : overwrite(context, key!, part!, () => from);
    },
  },
  APPEND: {
    arity: 3,
    cost: ([key], context) => rewriteCost(context, key!, 0),
    run: ([key, extra], context) => overwrite(context, key!, extra!, (length) => length),
  },
  INCR: { arity: 2, run: ([key], context) => add(context, key!, 1) },
  DECR: { arity: 2, run: ([key], context) => add(context, key!, -1) },
  INCRBY: { arity: 3, run: ([key, by], context) => add(context, key!, toInteger(by!)) },
  DECRBY: { arity: 3, run: ([key, by], context) => add(context, key!, -toInteger(by!)) },
  INCRBYFLOAT: {
    arity: 3,
    run: ([key, by], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => {
        edit.value.is('string');
        return edit.addFloat(toFloat(by!));
      }),
  },
};

/** Defines `SETNX` or `MSETNX`, which write only if none of their keys exists. */
function setIfAbsent(arity: number): Command {
  return {
    arity,
    needsCore: () => true,
    run: async (args, context) => {
      const { keyspace } = context;
      if (args.length % 2 !== 0) throw new ErrorReply("ERR wrong number of arguments for 'msetnx' command");
      if (!keyspace.isLinearizable) throw needsCoordination(context);
      if (args.some((key, at) => at % 2 === 0 && keyspace.has(toBinary(key)))) return 0;
      await setAll(args, keyspace);
      return 1;
    },
  };
}

async function setAll(args: readonly Uint8Array[], keyspace: Keyspace): Promise<void> {
  if (args.length % 2 !== 0) throw new ErrorReply("ERR wrong number of arguments for 'mset' command");
  const pairs = Array.from({ length: args.length / 2 }, (_, i) => [args[2 * i]!, args[2 * i + 1]!] as const);
  await Promise.all(pairs.map(([key, text]) => keyspace.edit(toBinary(key), (edit) => edit.setString(text, false))));
}

function getRange([key, from, to]: readonly Uint8Array[], { keyspace }: CommandContext): Reply {
  const text = keyspace.read(toBinary(key!)).text ?? EMPTY_STRING;
  // Redis clamps an end before the start of the string to the first byte, except in this case.
  const [first, last] = [from!, to!].map(toClampedInteger) as [number, number];
  if (first < 0 && last < 0 && first > last) return EMPTY_STRING;
  const at = (index: number): number => Math.max(0, index < 0 ? index + text.length : index);
  return text.subarray(at(first), at(last) + 1);
}

/** Writes `part` at an offset, padding with zeros if needed. Returns the new length. */
function overwrite(
  { keyspace }: CommandContext,
  key: Uint8Array,
  part: Uint8Array,
  at: (length: number) => number,
): Promise<Reply> {
  return keyspace.edit(toBinary(key), (edit) => {
    const old = edit.value.text ?? EMPTY_STRING;
    const from = at(old.length);
    const text = zeroExtended(old, from + part.length);
    text.set(part, from);
    edit.setString(text, true);
    return text.length;
  });
}

/** The cost of rewriting a string that will be at least `length` bytes long. */
export function rewriteCost({ keyspace }: CostContext, key: Uint8Array, length: number): number {
  // Beyond the size limit, the command fails without doing the work.
  if (length > STRING_BYTES_MAX) return 0;
  return Math.max(length, keyspace.read(toBinary(key)).text?.length ?? 0) * STRING_BYTE;
}

/** Returns a copy that is padded with zeros to at least `length` bytes. */
export function zeroExtended(old: Uint8Array, length: number): Uint8Array {
  if (length > STRING_BYTES_MAX) throw new ErrorReply('ERR string exceeds maximum allowed size (64 MB)');
  const text = new Uint8Array(Math.max(old.length, length));
  text.set(old);
  return text;
}

function add({ keyspace }: CommandContext, key: Uint8Array, by: number): Promise<Reply> {
  return keyspace.edit(toBinary(key), (edit) => edit.add(by));
}

function setWithTtl(
  { keyspace }: CommandContext,
  key: Uint8Array,
  text: Uint8Array,
  unit: 'EX' | 'PX',
  time: Uint8Array,
): Promise<Reply> {
  const expiresAt = expiryOf(unit, time, keyspace.nowMs, unit === 'EX' ? 'setex' : 'psetex');
  return keyspace.edit(toBinary(key), (edit) => {
    edit.setString(text, true);
    edit.expireAt(expiresAt);
    return OK;
  });
}

function getAndExpire(
  [key, option, time, ...extra]: readonly Uint8Array[],
  { keyspace }: CommandContext,
): Reply | Promise<Reply> {
  const unit = option === undefined ? undefined : toBinary(option).toUpperCase();
  const isPersist = unit === 'PERSIST' && time === undefined;
  if (extra.length > 0 || (unit !== undefined && !isPersist && !(isExpiryUnit(unit) && time !== undefined)))
    throw syntaxError();
  const expiresAt = unit === undefined || isPersist ? undefined : expiryOf(unit, time!, keyspace.nowMs, 'getex');
  const { text } = keyspace.read(toBinary(key!));
  if (text === undefined || unit === undefined) return text ?? null;
  return keyspace.edit(toBinary(key!), (edit) => {
    edit.expireAt(expiresAt);
    return keyspace.trackReply(text);
  });
}

function setOptions(rest: readonly Uint8Array[], nowMs: number): SetOptions {
  let expiresAt: number | undefined;
  let unit: string | undefined;
  let keepsExpiry = false;
  let returnsOld = false;
  let onlyIfExists = false;
  let onlyIfAbsent = false;
  for (let at = 0; at < rest.length; at++) {
    const option = toBinary(rest[at]!).toUpperCase();
    if (option === 'GET') returnsOld = true;
    else if (option === 'XX' && !onlyIfAbsent) onlyIfExists = true;
    else if (option === 'NX' && !onlyIfExists) onlyIfAbsent = true;
    else if (option === 'KEEPTTL' && expiresAt === undefined) keepsExpiry = true;
    else if (isExpiryUnit(option) && rest[at + 1] !== undefined && (unit ?? option) === option && !keepsExpiry) {
      unit = option;
      at += 1;
      expiresAt = expiryOf(option, rest[at]!, nowMs, 'set');
    } else throw syntaxError();
  }
  return { expiresAt, keepsExpiry, returnsOld, onlyIfExists, onlyIfAbsent };
}
