import { randomBelow } from '@quorate/patterns/base';
import { compileGlob } from '../../data/glob.ts';
import { type Keyspace, toBinary } from '../../data/keyspace.ts';
import { isIntegerString, toInteger } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { ErrorReply, OK, type Reply, Status } from '../../resp/reply.ts';
import { expiryCondition } from '../arguments/expiry-options.ts';
import { scanOptions } from '../arguments/scan.ts';
import {
  type Command,
  type CommandContext,
  type Commands,
  needsCoordination,
  syntaxError,
  unsupported,
} from '../command.ts';

/** Keys that are removed at one go: others are served between, but for a transaction. */
const REMOVED_AT_ONCE = 1000;

const remove: Command = {
  arity: -2,
  run: async (keys, { keyspace }) => {
    const all = [...new Set(keys.map(toBinary))];
    const existing = all.filter((key) => keyspace.has(key));
    // A key that has expired here may still exist on a node with another clock or a later expiry.
    const kept = existing.length === all.length ? all : all.filter((key) => keyspace.isStored(key));
    if (kept.length === 0) return keyspace.confirmUnchanged(all[0]!);
    await Promise.all(kept.map((key) => keyspace.edit(key, (edit) => edit.clear())));
    return existing.length;
  },
};

const count: Command = {
  arity: -2,
  run: (names, { keyspace }) => names.filter((key) => keyspace.has(toBinary(key))).length,
};

const removeAll: Command = {
  arity: -1,
  blocksConnection: true,
  run: async ([option, ...extra], { keyspace, transaction }) => {
    if (extra.length > 0 || (option !== undefined && !/^(A?SYNC)$/i.test(toBinary(option)))) throw syntaxError();
    const keys = keyspace.stored;
    while (keys.length > 0) {
      const some = keys.splice(transaction.isRunning ? 0 : -REMOVED_AT_ONCE);
      await Promise.all(some.map((key) => keyspace.edit(key, (edit) => edit.clear())));
    }
    return OK;
  },
};

const NOT_DUMPED = 'ERR DUMP and RESTORE are not supported: copy values with ordinary commands';

export const keys: Commands = {
  DEL: remove,
  UNLINK: remove,
  EXISTS: count,
  TOUCH: count,
  TYPE: { arity: 2, run: ([key], { keyspace }) => new Status(keyspace.read(toBinary(key!)).type) },
  EXPIRE: { arity: -3, run: (args, context) => expire(args, context, (time, nowMs) => nowMs + time * 1000) },
  PEXPIRE: { arity: -3, run: (args, context) => expire(args, context, (time, nowMs) => nowMs + time) },
  EXPIREAT: { arity: -3, run: (args, context) => expire(args, context, (time) => time * 1000) },
  PEXPIREAT: { arity: -3, run: (args, context) => expire(args, context, (time) => time) },
  PERSIST: {
    arity: 2,
    run: async ([key], { keyspace }) => {
      const { type, expiresAt } = keyspace.read(toBinary(key!));
      if (type === 'none' || expiresAt === undefined) return keyspace.confirmUnchanged(toBinary(key!));
      await keyspace.edit(toBinary(key!), (edit) => edit.expireAt(undefined));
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
      await rename(keyspace, toBinary(from!), toBinary(to!));
      return OK;
    },
  },
  RENAMENX: {
    arity: 3,
    needsCore: () => true,
    run: async ([from, to], context) => {
      const { keyspace } = context;
      if (!keyspace.isLinearizable) throw needsCoordination(context);
      const [source, target] = [toBinary(from!), toBinary(to!)];
      if (keyspace.has(source) && keyspace.has(target)) return 0;
      await rename(keyspace, source, target);
      return 1;
    },
  },
  COPY: { arity: -3, run: copy },
  KEYS: {
    arity: 2,
    run: ([pattern], { keyspace }) => keyspace.keysMatching(compileGlob(toBinary(pattern!))).sort(),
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
      const { position, count, matches, type } = scanOptions(cursor!, options);
      const { keys, next } = keyspace.page(position, count);
      const isWanted = (key: string): boolean =>
        matches(key) && (type === undefined || keyspace.read(key).type === type);
      return [String(next), keys.filter(isWanted)];
    },
  },
  OBJECT: { arity: -2, run: object },
  MEMORY: {
    arity: -2,
    run: ([subcommand, key], { keyspace }) => {
      if (toBinary(subcommand!).toUpperCase() !== 'USAGE' || key === undefined)
        throw new ErrorReply('ERR only MEMORY USAGE is supported: see INFO for the memory of the process');
      const value = keyspace.read(toBinary(key));
      return value.type === 'none' ? null : value.size;
    },
  },
  DUMP: unsupported(2, NOT_DUMPED),
  RESTORE: unsupported(-4, NOT_DUMPED),
};

function expire(
  [key, time, ...options]: readonly Uint8Array[],
  { keyspace }: CommandContext,
  at: (time: number, nowMs: number) => number,
): number | Promise<number> {
  const expiresAt = at(toInteger(time!), keyspace.nowMs);
  if (!Number.isSafeInteger(expiresAt)) throw new ErrorReply("ERR invalid expire time in 'expire' command");
  const isWanted = expiryCondition(options);
  const value = keyspace.read(toBinary(key!));
  if (value.type === 'none' || !isWanted(value.expiresAt, expiresAt)) return keyspace.confirmUnchanged(toBinary(key!));
  return keyspace.edit(toBinary(key!), (edit) => {
    edit.expireAt(expiresAt);
    return 1;
  });
}

/** Returns -2 if the key does not exist, and -1 if it has no expiry. */
function timeOf(keyspace: Keyspace, key: Uint8Array, format: (atMs: number) => number): number {
  const { type, expiresAt } = keyspace.read(toBinary(key));
  if (type === 'none') return -2;
  return expiresAt === undefined ? -1 : format(expiresAt);
}

async function rename(keyspace: Keyspace, source: string, target: string): Promise<void> {
  const value = keyspace.read(source);
  if (value.type === 'none') throw new ErrorReply('ERR no such key');
  if (source === target) return;
  const copied = keyspace.edit(target, (edit) => edit.copyFrom(value));
  await Promise.all([copied, keyspace.edit(source, (edit) => edit.clear())]);
}

async function copy([from, to, ...options]: readonly Uint8Array[], { keyspace }: CommandContext): Promise<Reply> {
  const words = options.map((option) => toBinary(option).toUpperCase());
  const database = words.indexOf('DB');
  if (database >= 0 && words[database + 1] === '0') words.splice(database, 2);
  else if (database >= 0 && database < words.length - 1) throw new ErrorReply('ERR only database 0 exists');
  if (words.some((word) => word !== 'REPLACE')) throw syntaxError();
  const [source, target] = [toBinary(from!), toBinary(to!)];
  if (source === target) throw new ErrorReply('ERR source and destination objects are the same');
  const value = keyspace.read(source);
  if (value.type === 'none' || (words.length === 0 && keyspace.has(target))) return 0;
  await keyspace.edit(target, (edit) => edit.copyFrom(value));
  return 1;
}

const ENCODINGS = { hash: 'hashtable', set: 'hashtable', zset: 'skiplist', list: 'quicklist' } as const;

function object([subcommand, key]: readonly Uint8Array[], { keyspace }: CommandContext): Reply {
  const asked = toBinary(subcommand!).toUpperCase();
  if (!['ENCODING', 'REFCOUNT', 'IDLETIME'].includes(asked) || key === undefined)
    throw new ErrorReply(`ERR unknown subcommand '${asked}': OBJECT supports ENCODING, REFCOUNT and IDLETIME`);
  const value = keyspace.read(toBinary(key));
  if (value.type === 'none') return null;
  if (asked !== 'ENCODING') return asked === 'REFCOUNT' ? 1 : 0;
  return value.type === 'string' ? encodingOf(value) : ENCODINGS[value.type];
}

function encodingOf({ text }: Value): string {
  if (isIntegerString(text!)) return 'int';
  return text!.length <= 44 ? 'embstr' : 'raw';
}
