import { type Keyspace, nameOf } from '../../data/keyspace.ts';
import { clampedOf, numberOf, wholeNumberOf } from '../../data/numbers.ts';
import { OK, Refusal, type Reply } from '../../resp/reply.ts';
import { expiryOf, isExpiryUnit } from '../arguments/expiry-options.ts';
import { type Caller, type Command, type Commands, notAlone, syntaxError } from '../command.ts';

/** No text may grow longer: it goes to every node. */
const TEXT_BYTES_MAX = 64 * 1024 * 1024;
const NO_TEXT: Uint8Array = new Uint8Array(0);

interface SetOptions {
  readonly expiresAt: number | undefined;
  readonly keepsExpiry: boolean;
  readonly givesOld: boolean;
  readonly ifThere: boolean;
  readonly ifNew: boolean;
}

export const strings: Commands = {
  GET: { arity: 2, run: ([key], { keyspace }) => keyspace.read(nameOf(key!)).text ?? null },
  SET: {
    arity: -3,
    needsCore: (args) => args.slice(2).some((option) => nameOf(option).toUpperCase() === 'NX'),
    run: ([key, text, ...rest], caller) => {
      const { keyspace } = caller;
      const { expiresAt, keepsExpiry, givesOld, ifThere, ifNew } = setOptions(rest, keyspace.nowMs);
      if (ifNew && !keyspace.decides) throw notAlone(caller);
      return keyspace.edit(nameOf(key!), (edit) => {
        const { value } = edit;
        const old = givesOld ? (value.text ?? null) : undefined;
        if (value.type === 'none' ? ifThere : ifNew) return old ?? null;
        edit.setText(text!, keepsExpiry || expiresAt !== undefined);
        if (expiresAt !== undefined) edit.expireAt(expiresAt);
        return old === undefined ? OK : old;
      });
    },
  },
  SETNX: setIfNew(3),
  MSETNX: setIfNew(-3),
  SETEX: { arity: 4, run: ([key, time, text], caller) => setFor(caller, key!, text!, 'EX', time!) },
  PSETEX: { arity: 4, run: ([key, time, text], caller) => setFor(caller, key!, text!, 'PX', time!) },
  GETSET: {
    arity: 3,
    run: ([key, text], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const old = edit.value.text ?? null;
        edit.setText(text!, false);
        return old;
      }),
  },
  GETDEL: {
    arity: 2,
    run: ([key], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const old = edit.value.text ?? null;
        edit.clear();
        return old;
      }),
  },
  GETEX: { arity: -2, run: getAndExpire },
  MGET: {
    arity: -2,
    run: (keys, { keyspace }) =>
      keys.map((key) => {
        const value = keyspace.read(nameOf(key));
        return value.type === 'string' ? (value.text ?? null) : null;
      }),
  },
  MSET: {
    arity: -3,
    run: async (args, { keyspace }) => {
      await setAll(args, keyspace);
      return OK;
    },
  },
  STRLEN: { arity: 2, run: ([key], { keyspace }) => keyspace.read(nameOf(key!)).text?.length ?? 0 },
  GETRANGE: { arity: 4, run: partOf },
  SUBSTR: { arity: 4, run: partOf },
  SETRANGE: {
    arity: 4,
    run: ([key, offset, part], caller) => {
      const from = wholeNumberOf(offset!);
      if (from < 0) throw new Refusal('ERR offset is out of range');
      return part!.length === 0
        ? (caller.keyspace.read(nameOf(key!)).text?.length ?? 0)
        : write(caller, key!, part!, () => from);
    },
  },
  APPEND: { arity: 3, run: ([key, more], caller) => write(caller, key!, more!, (length) => length) },
  INCR: { arity: 2, run: ([key], caller) => add(caller, key!, 1) },
  DECR: { arity: 2, run: ([key], caller) => add(caller, key!, -1) },
  INCRBY: { arity: 3, run: ([key, by], caller) => add(caller, key!, wholeNumberOf(by!)) },
  DECRBY: { arity: 3, run: ([key, by], caller) => add(caller, key!, -wholeNumberOf(by!)) },
  INCRBYFLOAT: {
    arity: 3,
    run: ([key, by], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        edit.value.is('string');
        return edit.addFraction(numberOf(by!));
      }),
  },
};

/** Of one key, or of several when all of them are new. */
function setIfNew(arity: number): Command {
  return {
    arity,
    needsCore: () => true,
    run: async (args, caller) => {
      const { keyspace } = caller;
      if (args.length % 2 !== 0) throw new Refusal("ERR wrong number of arguments for 'msetnx' command");
      if (!keyspace.decides) throw notAlone(caller);
      if (args.some((key, at) => at % 2 === 0 && keyspace.has(nameOf(key)))) return 0;
      await setAll(args, keyspace);
      return 1;
    },
  };
}

async function setAll(args: readonly Uint8Array[], keyspace: Keyspace): Promise<void> {
  if (args.length % 2 !== 0) throw new Refusal("ERR wrong number of arguments for 'mset' command");
  const pairs = Array.from({ length: args.length / 2 }, (_, i) => [args[2 * i]!, args[2 * i + 1]!] as const);
  await Promise.all(pairs.map(([key, text]) => keyspace.edit(nameOf(key), (edit) => edit.setText(text, false))));
}

function partOf([key, from, to]: readonly Uint8Array[], { keyspace }: Caller): Reply {
  const text = keyspace.read(nameOf(key!)).text ?? NO_TEXT;
  // Unlike elsewhere an end before the first byte is the first.
  const [first, last] = [from!, to!].map(clampedOf) as [number, number];
  if (first < 0 && last < 0 && first > last) return NO_TEXT;
  const at = (index: number): number => Math.max(0, index < 0 ? index + text.length : index);
  return text.subarray(at(first), at(last) + 1);
}

/** The length that the text has then. What lies between its end and the new part is zeros. */
function write(
  { keyspace }: Caller,
  key: Uint8Array,
  part: Uint8Array,
  at: (length: number) => number,
): Promise<Reply> {
  return keyspace.edit(nameOf(key), (edit) => {
    const old = edit.value.text ?? NO_TEXT;
    const from = at(old.length);
    const text = grown(old, from + part.length);
    text.set(part, from);
    edit.setText(text, true);
    return text.length;
  });
}

/** A copy that is at least so long, with zeros behind what was there. */
export function grown(old: Uint8Array, length: number): Uint8Array {
  if (length > TEXT_BYTES_MAX) throw new Refusal('ERR a text may have 64 MB here');
  const text = new Uint8Array(Math.max(old.length, length));
  text.set(old);
  return text;
}

function add({ keyspace }: Caller, key: Uint8Array, by: number): Promise<Reply> {
  return keyspace.edit(nameOf(key), (edit) => edit.add(by));
}

function setFor(
  { keyspace }: Caller,
  key: Uint8Array,
  text: Uint8Array,
  unit: 'EX' | 'PX',
  time: Uint8Array,
): Promise<Reply> {
  const expiresAt = expiryOf(unit, time, keyspace.nowMs, unit === 'EX' ? 'setex' : 'psetex');
  return keyspace.edit(nameOf(key), (edit) => {
    edit.setText(text, true);
    edit.expireAt(expiresAt);
    return OK;
  });
}

function getAndExpire(
  [key, option, time, ...more]: readonly Uint8Array[],
  { keyspace }: Caller,
): Reply | Promise<Reply> {
  const unit = option === undefined ? undefined : nameOf(option).toUpperCase();
  const isLasting = unit === 'PERSIST' && time === undefined;
  if (more.length > 0 || (unit !== undefined && !isLasting && !(isExpiryUnit(unit) && time !== undefined)))
    throw syntaxError();
  const expiresAt = unit === undefined || isLasting ? undefined : expiryOf(unit, time!, keyspace.nowMs, 'getex');
  const { text } = keyspace.read(nameOf(key!));
  if (text === undefined || unit === undefined) return text ?? null;
  return keyspace.edit(nameOf(key!), (edit) => {
    edit.expireAt(expiresAt);
    return keyspace.heldBack(text);
  });
}

function setOptions(rest: readonly Uint8Array[], nowMs: number): SetOptions {
  let expiresAt: number | undefined;
  let unit: string | undefined;
  let keepsExpiry = false;
  let givesOld = false;
  let ifThere = false;
  let ifNew = false;
  for (let at = 0; at < rest.length; at++) {
    const option = nameOf(rest[at]!).toUpperCase();
    if (option === 'GET') givesOld = true;
    else if (option === 'XX' && !ifNew) ifThere = true;
    else if (option === 'NX' && !ifThere) ifNew = true;
    else if (option === 'KEEPTTL' && expiresAt === undefined) keepsExpiry = true;
    else if (isExpiryUnit(option) && rest[at + 1] !== undefined && (unit ?? option) === option && !keepsExpiry) {
      unit = option;
      at += 1;
      expiresAt = expiryOf(option, rest[at]!, nowMs, 'set');
    } else throw syntaxError();
  }
  return { expiresAt, keepsExpiry, givesOld, ifThere, ifNew };
}
