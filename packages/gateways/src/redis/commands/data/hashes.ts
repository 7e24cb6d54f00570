import { toBinary } from '../../data/keyspace.ts';
import { toFiniteFloat, toInteger } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { ErrorReply, OK, type Reply } from '../../resp/reply.ts';
import { randomElement, randomElements } from '../arguments/random-elements.ts';
import { scanCollection } from '../arguments/scan.ts';
import { type CommandContext, type Commands, NEEDS_COORDINATION, syntaxError, unsupported } from '../command.ts';

export const hashes: Commands = {
  HSET: { arity: -4, run: (args, context) => setFields(args, context, 'hset') },
  HMSET: {
    arity: -4,
    run: async (args, context) => {
      await setFields(args, context, 'hmset');
      return OK;
    },
  },
  HGET: {
    arity: 3,
    run: ([key, field], { keyspace }) => keyspace.read(toBinary(key!)).field(toBinary(field!)) ?? null,
  },
  HMGET: {
    arity: -3,
    run: ([key, ...fields], { keyspace }) => {
      const value = keyspace.read(toBinary(key!));
      return fields.map((field) => value.field(toBinary(field)) ?? null);
    },
  },
  HGETALL: { arity: 2, run: ([key], { keyspace }) => new Map(fieldsOf(keyspace.read(toBinary(key!)))) },
  HKEYS: { arity: 2, run: ([key], { keyspace }) => keyspace.read(toBinary(key!)).names('hash') },
  HVALS: { arity: 2, run: ([key], { keyspace }) => fieldsOf(keyspace.read(toBinary(key!))).map(([, text]) => text) },
  HLEN: { arity: 2, run: ([key], { keyspace }) => keyspace.read(toBinary(key!)).order('hash').size },
  HSTRLEN: {
    arity: 3,
    run: ([key, field], { keyspace }) => keyspace.read(toBinary(key!)).field(toBinary(field!))?.length ?? 0,
  },
  HRANDFIELD: {
    arity: -2,
    run: ([key, count, option, ...extra], context) => {
      const value = context.keyspace.read(toBinary(key!));
      const withValues = option !== undefined && toBinary(option).toUpperCase() === 'WITHVALUES';
      if (extra.length > 0 || (option !== undefined && !withValues)) throw syntaxError();
      const fields = value.order('hash');
      if (count === undefined) return randomElement(context, fields)?.[0] ?? null;
      const drawn = randomElements(context, fields, count).map(([name]) => name);
      if (!withValues) return drawn;
      const pairs = drawn.map((name) => [name, value.field(name)!]);
      return context.version === 3 ? pairs : pairs.flat();
    },
  },
  HSCAN: {
    arity: -3,
    run: (args, { keyspace }) => scanCollection(args, keyspace, 'hash', (value, name) => [name, value.field(name)!]),
  },
  HSETNX: unsupported(4, NEEDS_COORDINATION),
  HEXISTS: {
    arity: 3,
    run: ([key, field], { keyspace }) => (keyspace.read(toBinary(key!)).field(toBinary(field!)) === undefined ? 0 : 1),
  },
  HDEL: {
    arity: -3,
    run: ([key, ...fields], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => {
        const existing = [...new Set(fields.map(toBinary))].filter((field) => edit.value.field(field) !== undefined);
        for (const field of existing) edit.removeField(field);
        return existing.length;
      }),
  },
  HINCRBY: {
    arity: 4,
    run: ([key, field, by], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => edit.addToField(toBinary(field!), toInteger(by!))),
  },
  HINCRBYFLOAT: {
    arity: 4,
    run: ([key, field, by], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => edit.addFloatToField(toBinary(field!), toFiniteFloat(by!))),
  },
};

const fieldsOf = (value: Value): [string, Uint8Array][] =>
  value.names('hash').map((name) => [name, value.field(name)!]);

function setFields(
  [key, ...pairs]: readonly Uint8Array[],
  { keyspace }: CommandContext,
  command: string,
): Promise<Reply> {
  if (pairs.length % 2 !== 0) throw new ErrorReply(`ERR wrong number of arguments for '${command}' command`);
  return keyspace.edit(toBinary(key!), (edit) => {
    let added = 0;
    for (let at = 0; at < pairs.length; at += 2) {
      const field = toBinary(pairs[at]!);
      if (edit.value.field(field) === undefined) added += 1;
      edit.setField(field, pairs[at + 1]!);
    }
    return added;
  });
}
