import { nameOf } from '../../data/keyspace.ts';
import { finiteNumberOf, wholeNumberOf } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { OK, Refusal, type Reply } from '../../resp/reply.ts';
import { drawMany, drawOne } from '../arguments/random-elements.ts';
import { scanInside } from '../arguments/scan.ts';
import { type Caller, type Commands, NOT_ALONE, refusal, syntaxError } from '../command.ts';

export const hashes: Commands = {
  HSET: { arity: -4, run: (args, caller) => setFields(args, caller, 'hset') },
  HMSET: {
    arity: -4,
    run: async (args, caller) => {
      await setFields(args, caller, 'hmset');
      return OK;
    },
  },
  HGET: { arity: 3, run: ([key, field], { keyspace }) => keyspace.read(nameOf(key!)).field(nameOf(field!)) ?? null },
  HMGET: {
    arity: -3,
    run: ([key, ...fields], { keyspace }) => {
      const value = keyspace.read(nameOf(key!));
      return fields.map((field) => value.field(nameOf(field)) ?? null);
    },
  },
  HGETALL: { arity: 2, run: ([key], { keyspace }) => new Map(fieldsOf(keyspace.read(nameOf(key!)))) },
  HKEYS: { arity: 2, run: ([key], { keyspace }) => keyspace.read(nameOf(key!)).names('hash') },
  HVALS: { arity: 2, run: ([key], { keyspace }) => fieldsOf(keyspace.read(nameOf(key!))).map(([, text]) => text) },
  HLEN: { arity: 2, run: ([key], { keyspace }) => keyspace.read(nameOf(key!)).order('hash').size },
  HSTRLEN: {
    arity: 3,
    run: ([key, field], { keyspace }) => keyspace.read(nameOf(key!)).field(nameOf(field!))?.length ?? 0,
  },
  HRANDFIELD: {
    arity: -2,
    run: ([key, count, option, ...more], caller) => {
      const value = caller.keyspace.read(nameOf(key!));
      const withValues = option !== undefined && nameOf(option).toUpperCase() === 'WITHVALUES';
      if (more.length > 0 || (option !== undefined && !withValues)) throw syntaxError();
      const fields = value.order('hash');
      if (count === undefined) return drawOne(caller, fields)?.[0] ?? null;
      const drawn = drawMany(caller, fields, count).map(([name]) => name);
      if (!withValues) return drawn;
      const pairs = drawn.map((name) => [name, value.field(name)!]);
      return caller.version === 3 ? pairs : pairs.flat();
    },
  },
  HSCAN: {
    arity: -3,
    run: (args, { keyspace }) => scanInside(args, keyspace, 'hash', (value, name) => [name, value.field(name)!]),
  },
  HSETNX: refusal(4, NOT_ALONE),
  HEXISTS: {
    arity: 3,
    run: ([key, field], { keyspace }) => (keyspace.read(nameOf(key!)).field(nameOf(field!)) === undefined ? 0 : 1),
  },
  HDEL: {
    arity: -3,
    run: ([key, ...fields], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const there = [...new Set(fields.map(nameOf))].filter((field) => edit.value.field(field) !== undefined);
        for (const field of there) edit.removeField(field);
        return there.length;
      }),
  },
  HINCRBY: {
    arity: 4,
    run: ([key, field, by], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => edit.addToField(nameOf(field!), wholeNumberOf(by!))),
  },
  HINCRBYFLOAT: {
    arity: 4,
    run: ([key, field, by], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => edit.addFractionToField(nameOf(field!), finiteNumberOf(by!))),
  },
};

const fieldsOf = (value: Value): [string, Uint8Array][] =>
  value.names('hash').map((name) => [name, value.field(name)!]);

function setFields([key, ...pairs]: readonly Uint8Array[], { keyspace }: Caller, command: string): Promise<Reply> {
  if (pairs.length % 2 !== 0) throw new Refusal(`ERR wrong number of arguments for '${command}' command`);
  return keyspace.edit(nameOf(key!), (edit) => {
    let added = 0;
    for (let at = 0; at < pairs.length; at += 2) {
      const field = nameOf(pairs[at]!);
      if (edit.value.field(field) === undefined) added += 1;
      edit.setField(field, pairs[at + 1]!);
    }
    return added;
  });
}
