import { randomBelow } from '@quorate/patterns/base';
import { globOf } from '../../data/glob.ts';
import { type Keyspace, nameOf } from '../../data/keyspace.ts';
import { isWholeNumber, wholeNumberOf } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { OK, Refusal, type Reply, Status } from '../../resp/reply.ts';
import { expiryCondition } from '../arguments/expiry-options.ts';
import { scanOptions } from '../arguments/scan.ts';
import { type Caller, type Command, type Commands, notAlone, refusal, syntaxError } from '../command.ts';

/** Keys that are removed at one go: others are served between, but for a transaction. */
const REMOVED_AT_ONCE = 1000;

const remove: Command = {
  arity: -2,
  run: async (keys, { keyspace }) => {
    const all = [...new Set(keys.map(nameOf))];
    const there = all.filter((key) => keyspace.has(key));
    // One that has expired here may live on elsewhere, by another clock or with a later end.
    const kept = there.length === all.length ? all : all.filter((key) => keyspace.isStored(key));
    if (kept.length === 0) return keyspace.unchanged(all[0]!);
    await Promise.all(kept.map((key) => keyspace.edit(key, (edit) => edit.clear())));
    return there.length;
  },
};

const count: Command = {
  arity: -2,
  run: (names, { keyspace }) => names.filter((key) => keyspace.has(nameOf(key))).length,
};

const removeAll: Command = {
  arity: -1,
  isAwaited: true,
  run: async ([option, ...more], { keyspace, transaction }) => {
    if (more.length > 0 || (option !== undefined && !/^(A?SYNC)$/i.test(nameOf(option)))) throw syntaxError();
    const keys = keyspace.stored;
    while (keys.length > 0) {
      const some = keys.splice(transaction.isRunning ? 0 : -REMOVED_AT_ONCE);
      await Promise.all(some.map((key) => keyspace.edit(key, (edit) => edit.clear())));
    }
    return OK;
  },
};

const NOT_DUMPED =
  'ERR values have no form of their own here that another server could read: copy them command by command';

export const keys: Commands = {
  DEL: remove,
  UNLINK: remove,
  EXISTS: count,
  TOUCH: count,
  TYPE: { arity: 2, run: ([key], { keyspace }) => new Status(keyspace.read(nameOf(key!)).type) },
  EXPIRE: { arity: -3, run: (args, caller) => expire(args, caller, (time, nowMs) => nowMs + time * 1000) },
  PEXPIRE: { arity: -3, run: (args, caller) => expire(args, caller, (time, nowMs) => nowMs + time) },
  EXPIREAT: { arity: -3, run: (args, caller) => expire(args, caller, (time) => time * 1000) },
  PEXPIREAT: { arity: -3, run: (args, caller) => expire(args, caller, (time) => time) },
  PERSIST: {
    arity: 2,
    run: async ([key], { keyspace }) => {
      const { type, expiresAt } = keyspace.read(nameOf(key!));
      if (type === 'none' || expiresAt === undefined) return keyspace.unchanged(nameOf(key!));
      await keyspace.edit(nameOf(key!), (edit) => edit.expireAt(undefined));
      return 1;
    },
  },
  TTL: {
    arity: 2,
    run: ([key], { keyspace }) => timeOf(keyspace, key!, (at) => Math.round((at - keyspace.nowMs) / 1000)),
  },
  PTTL: { arity: 2, run: ([key], { keyspace }) => timeOf(keyspace, key!, (at) => Math.round(at - keyspace.nowMs)) },
  EXPIRETIME: { arity: 2, run: ([key], { keyspace }) => timeOf(keyspace, key!, (at) => Math.round(at / 1000)) },
  PEXPIRETIME: { arity: 2, run: ([key], { keyspace }) => timeOf(keyspace, key!, Math.floor) },
  RENAME: {
    arity: 3,
    run: async ([from, to], { keyspace }) => {
      await rename(keyspace, nameOf(from!), nameOf(to!));
      return OK;
    },
  },
  RENAMENX: {
    arity: 3,
    needsCore: () => true,
    run: async ([from, to], caller) => {
      const { keyspace } = caller;
      if (!keyspace.decides) throw notAlone(caller);
      const [source, target] = [nameOf(from!), nameOf(to!)];
      if (keyspace.has(source) && keyspace.has(target)) return 0;
      await rename(keyspace, source, target);
      return 1;
    },
  },
  COPY: { arity: -3, run: copy },
  KEYS: {
    arity: 2,
    run: ([pattern], { keyspace }) => keyspace.keysThat(globOf(nameOf(pattern!))).sort(),
  },
  RANDOMKEY: {
    arity: 1,
    run: (_args, { keyspace, random }) => {
      const { keys } = keyspace.page(randomBelow(random, 2 ** 32), 1);
      return keys[0] ?? keyspace.page(0, 100).keys[0] ?? null;
    },
  },
  DBSIZE: { arity: 1, run: (_args, { keyspace }) => keyspace.size },
  FLUSHDB: removeAll,
  FLUSHALL: removeAll,
  SCAN: {
    arity: -2,
    run: ([cursor, ...options], { keyspace }) => {
      const { place, count, matches, type } = scanOptions(cursor!, options);
      const { keys, next } = keyspace.page(place, count);
      const isWanted = (key: string): boolean =>
        matches(key) && (type === undefined || keyspace.read(key).type === type);
      return [String(next), keys.filter(isWanted)];
    },
  },
  OBJECT: { arity: -2, run: object },
  MEMORY: {
    arity: -2,
    run: ([what, key], { keyspace }) => {
      if (nameOf(what!).toUpperCase() !== 'USAGE' || key === undefined)
        throw new Refusal('ERR of MEMORY there is USAGE here: the memory of the process is in INFO');
      const value = keyspace.read(nameOf(key));
      return value.type === 'none' ? null : value.size;
    },
  },
  DUMP: refusal(2, NOT_DUMPED),
  RESTORE: refusal(-4, NOT_DUMPED),
};

function expire(
  [key, time, ...options]: readonly Uint8Array[],
  { keyspace }: Caller,
  at: (time: number, nowMs: number) => number,
): number | Promise<number> {
  const expiresAt = at(wholeNumberOf(time!), keyspace.nowMs);
  if (!Number.isSafeInteger(expiresAt)) throw new Refusal("ERR invalid expire time in 'expire' command");
  const isWanted = expiryCondition(options);
  const value = keyspace.read(nameOf(key!));
  if (value.type === 'none' || !isWanted(value.expiresAt, expiresAt)) return keyspace.unchanged(nameOf(key!));
  return keyspace.edit(nameOf(key!), (edit) => {
    edit.expireAt(expiresAt);
    return 1;
  });
}

/** −2: there is no such key; −1: it stays. */
function timeOf(keyspace: Keyspace, key: Uint8Array, shown: (atMs: number) => number): number {
  const { type, expiresAt } = keyspace.read(nameOf(key));
  if (type === 'none') return -2;
  return expiresAt === undefined ? -1 : shown(expiresAt);
}

async function rename(keyspace: Keyspace, source: string, target: string): Promise<void> {
  const value = keyspace.read(source);
  if (value.type === 'none') throw new Refusal('ERR no such key');
  if (source === target) return;
  const copied = keyspace.edit(target, (edit) => edit.become(value));
  await Promise.all([copied, keyspace.edit(source, (edit) => edit.clear())]);
}

async function copy([from, to, ...options]: readonly Uint8Array[], { keyspace }: Caller): Promise<Reply> {
  const words = options.map((option) => nameOf(option).toUpperCase());
  const database = words.indexOf('DB');
  if (database >= 0 && words[database + 1] === '0') words.splice(database, 2);
  else if (database >= 0 && database < words.length - 1) throw new Refusal('ERR there is one database here, 0');
  if (words.some((word) => word !== 'REPLACE')) throw syntaxError();
  const [source, target] = [nameOf(from!), nameOf(to!)];
  if (source === target) throw new Refusal('ERR source and destination objects are the same');
  const value = keyspace.read(source);
  if (value.type === 'none' || (words.length === 0 && keyspace.has(target))) return 0;
  await keyspace.edit(target, (edit) => edit.become(value));
  return 1;
}

const ENCODINGS = { hash: 'hashtable', set: 'hashtable', zset: 'skiplist', list: 'quicklist' } as const;

function object([what, key]: readonly Uint8Array[], { keyspace }: Caller): Reply {
  const asked = nameOf(what!).toUpperCase();
  if (!['ENCODING', 'REFCOUNT', 'IDLETIME'].includes(asked) || key === undefined)
    throw new Refusal(`ERR of OBJECT there are ENCODING, REFCOUNT and IDLETIME here, not '${asked}'`);
  const value = keyspace.read(nameOf(key));
  if (value.type === 'none') return null;
  if (asked !== 'ENCODING') return asked === 'REFCOUNT' ? 1 : 0;
  return value.type === 'string' ? encodingOf(value) : ENCODINGS[value.type];
}

function encodingOf({ text }: Value): string {
  if (isWholeNumber(text!)) return 'int';
  return text!.length <= 44 ? 'embstr' : 'raw';
}
