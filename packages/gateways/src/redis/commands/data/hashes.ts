import { toBinary } from '../../data/keyspace.ts';
import { toFiniteFloat, toInteger } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { ErrorReply, OK, type Reply } from '../../resp/reply.ts';
import { batched } from '../../work/batches.ts';
import { ELEMENT_WRITE } from '../../work/cost.ts';
import { runSliced } from '../../work/run-sliced.ts';
import { forEachSliced, mapSliced, type Steps } from '../../work/steps.ts';
import { randomElement, randomElements, sampleCost } from '../arguments/random-elements.ts';
import { scanCollection, scanCost } from '../arguments/scan.ts';
import {
  type Command,
  type CommandContext,
  type Commands,
  NEEDS_COORDINATION,
  syntaxError,
  unsupported,
} from '../command.ts';

/** Defines a command that reads a snapshot of a whole hash. */
const readAll = (read: (value: Value) => Steps<Reply>): Command => ({
  arity: 2,
  isSliced: true,
  cost: ([key], { sizeOf }) => sizeOf(key!),
  run: ([key], context) => runSliced(context, read(context.keyspace.read(toBinary(key!)))),
});

export const hashes: Commands = {
  HSET: batched(
    { width: 2, weight: ELEMENT_WRITE, combine: 'sum' },
    { arity: -4, run: (args, context) => setFields(args, context, 'hset') },
  ),
  HMSET: batched(
    { width: 2, weight: ELEMENT_WRITE, combine: 'last' },
    {
      arity: -4,
      run: async (args, context) => {
        await setFields(args, context, 'hmset');
        return OK;
      },
    },
  ),
  HGET: {
    arity: 3,
    run: ([key, field], { keyspace }) => keyspace.read(toBinary(key!)).field(toBinary(field!)) ?? null,
  },
  HMGET: batched(
    { weight: 1, combine: 'concat' },
    {
      arity: -3,
      run: ([key, ...fields], { keyspace }) => {
        const value = keyspace.read(toBinary(key!));
        return fields.map((field) => value.field(toBinary(field)) ?? null);
      },
    },
  ),
  HGETALL: readAll(function* (value) {
    const fields = new Map<string, Reply>();
    yield* forEachSliced(value.elements('hash'), (name) => fields.set(name, value.field(name)!));
    return fields;
  }),
  HKEYS: readAll((value) => mapSliced(value.elements('hash'), (name) => name)),
  HVALS: readAll((value) => mapSliced(value.elements('hash'), (name) => value.field(name)!)),
  HLEN: { arity: 2, run: ([key], { keyspace }) => keyspace.read(toBinary(key!)).order('hash').size },
  HSTRLEN: {
    arity: 3,
    run: ([key, field], { keyspace }) => keyspace.read(toBinary(key!)).field(toBinary(field!))?.length ?? 0,
  },
  HRANDFIELD: {
    arity: -2,
    cost: sampleCost(1),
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
    cost: scanCost,
    run: (args, { keyspace }) => scanCollection(args, keyspace, 'hash', (value, name) => [name, value.field(name)!]),
  },
  HSETNX: unsupported(4, NEEDS_COORDINATION),
  HEXISTS: {
    arity: 3,
    run: ([key, field], { keyspace }) => (keyspace.read(toBinary(key!)).field(toBinary(field!)) === undefined ? 0 : 1),
  },
  HDEL: batched(
    { weight: ELEMENT_WRITE, combine: 'sum' },
    {
      arity: -3,
      run: ([key, ...fields], { keyspace }) =>
        keyspace.edit(toBinary(key!), (edit) => {
          const existing = [...new Set(fields.map(toBinary))].filter((field) => edit.value.field(field) !== undefined);
          for (const field of existing) edit.removeField(field);
          return existing.length;
        }),
    },
  ),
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
