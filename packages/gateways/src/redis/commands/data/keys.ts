import { randomBelow } from '@quorate/patterns/base';
import { compileGlob } from '../../data/glob.ts';
import { type Keyspace, toBinary } from '../../data/keyspace.ts';
import { isIntegerString, toInteger } from '../../data/numbers.ts';
import { SortedList } from '../../data/sorted-list.ts';
import type { Value } from '../../data/value.ts';
import { ErrorReply, OK, type Reply, Status } from '../../resp/reply.ts';
import { batched } from '../../work/batches.ts';
import { COST_MAX, ELEMENT_CLEAR, ELEMENT_WRITE, KEY_READ, KEY_WRITE, STRING_BYTE } from '../../work/cost.ts';
import { runSliced } from '../../work/run-sliced.ts';
import { READS_PER_SLICE, SliceCounter, type Steps, WRITES_PER_SLICE } from '../../work/steps.ts';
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

const remove: Command = { arity: -2, isSliced: true, run: (keys, context) => runSliced(context, del(keys, context)) };

const count: Command = batched(
  { prefix: 0, weight: KEY_READ, combine: 'sum' },
  { arity: -2, run: (names, { keyspace }) => names.filter((key) => keyspace.has(toBinary(key))).length },
);

const removeAll: Command = {
  arity: -1,
  isSliced: true,
  cost: (_args, { keyspace }) => keyspace.size * KEY_WRITE + keyspace.largeCellCount * ELEMENT_CLEAR,
  run: ([option, ...extra], context) => {
    if (extra.length > 0 || (option !== undefined && !/^(A?SYNC)$/i.test(toBinary(option)))) throw syntaxError();
    return runSliced(context, flush(context.keyspace));
  },
};

const copyCost: NonNullable<Command['cost']> = ([source], { keyspace, sizeOf }) => {
  const value = keyspace.read(toBinary(source!));
  return value.type === 'string' ? value.text!.length * STRING_BYTE : sizeOf(source!) * ELEMENT_WRITE;
};

const NO_DUMP = 'ERR DUMP and RESTORE are not supported: copy values with ordinary commands';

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
    cost: copyCost,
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
  COPY: { arity: -3, cost: copyCost, run: copy },
  KEYS: {
    arity: 2,
    isSliced: true,
    cost: (_args, { keyspace }) => keyspace.size * KEY_READ,
    run: ([pattern], context) => runSliced(context, matchingKeys(context.keyspace, compileGlob(toBinary(pattern!)))),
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
    cost: ([cursor, ...options]) => scanOptions(cursor!, options).count * KEY_READ,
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
  DUMP: unsupported(2, NO_DUMP),
  RESTORE: unsupported(-4, NO_DUMP),
};

function* del(args: readonly Uint8Array[], { keyspace }: CommandContext): Steps<Promise<number>> {
  const deletion = new Deletion(keyspace, args.length * KEY_WRITE <= COST_MAX ? COST_MAX : READS_PER_SLICE);
  let removed = 0;
  for (const arg of args) {
    const key = toBinary(arg);
    if (keyspace.has(key)) removed += 1;
    // A key that has expired here may still exist on a node with another clock or a later expiry.
    if (deletion.add(key)) yield deletion.takeWrites();
  }
  if (deletion.isEmpty) return keyspace.confirmUnchanged(toBinary(args[0]!));
  return (yield* deletion.finish()).then(() => removed);
}

function* flush(keyspace: Keyspace): Steps<Promise<Reply>> {
  const deletion = new Deletion(keyspace, keyspace.size * KEY_WRITE <= COST_MAX ? COST_MAX : READS_PER_SLICE);
  for (const keys of keyspace.storedPages(WRITES_PER_SLICE))
    for (const key of keys) if (deletion.add(key)) yield deletion.takeWrites();
  return (yield* deletion.finish()).then(() => OK);
}

/** Deletes keys in slices. A large collection is made to expire, which hides it at once, and is purged afterwards. */
class Deletion {
  isEmpty = true;
  readonly #keyspace: Keyspace;
  readonly #sliceCost: number;
  readonly #writes: Promise<unknown>[] = [];
  readonly #large: string[] = [];
  #cost = 0;

  constructor(keyspace: Keyspace, sliceCost: number) {
    this.#keyspace = keyspace;
    this.#sliceCost = sliceCost;
  }

  /** Deletes a key if it is stored. Returns true if the slice is full. */
  add(key: string): boolean {
    const keyspace = this.#keyspace;
    const cells = keyspace.cellCount(key);
    this.isEmpty &&= cells === 0;
    if (cells * ELEMENT_CLEAR > COST_MAX) {
      this.#large.push(key);
      if (keyspace.has(key)) this.#writes.push(keyspace.edit(key, (edit) => edit.expireAt(0)));
    } else if (cells > 0) {
      this.#writes.push(keyspace.edit(key, (edit) => edit.clear()));
      this.#cost += Math.max(0, cells - 3) * ELEMENT_CLEAR;
    }
    this.#cost += KEY_WRITE;
    return this.#cost > this.#sliceCost;
  }

  /** Ends the slice, and returns a promise for its writes. */
  takeWrites(): Promise<unknown> {
    this.#cost = 0;
    return Promise.all(this.#writes.splice(0));
  }

  *finish(): Steps<Promise<unknown>> {
    if (this.#large.length > 0) yield this.takeWrites();
    for (const key of this.#large) yield* this.#keyspace.purge(key);
    return this.takeWrites();
  }
}

function* matchingKeys(keyspace: Keyspace, matches: (key: string) => boolean): Steps<Reply> {
  const found = new SortedList<string>([], (a, b) => (a < b ? -1 : Number(a > b)));
  const slice = new SliceCounter();
  for (const keys of keyspace.storedPages(WRITES_PER_SLICE))
    for (const key of keys) {
      const isMatch = matches(key);
      if (isMatch && keyspace.has(key)) found.add(key);
      // Matching a long key takes longer.
      if (slice.add((isMatch ? KEY_READ : 0) + 1 + key.length / 64)) yield;
    }
  return found.items;
}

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
  const name = toBinary(subcommand!).toUpperCase();
  if (!['ENCODING', 'REFCOUNT', 'IDLETIME'].includes(name) || key === undefined)
    throw new ErrorReply(`ERR unknown subcommand '${name}': OBJECT supports ENCODING, REFCOUNT and IDLETIME`);
  const value = keyspace.read(toBinary(key));
  if (value.type === 'none') return null;
  if (name !== 'ENCODING') return name === 'REFCOUNT' ? 1 : 0;
  return value.type === 'string' ? encodingOf(value) : ENCODINGS[value.type];
}

function encodingOf({ text }: Value): string {
  if (isIntegerString(text!)) return 'int';
  return text!.length <= 44 ? 'embstr' : 'raw';
}
