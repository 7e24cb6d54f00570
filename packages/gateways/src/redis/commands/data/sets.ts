import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { randomElement, randomElements } from '../arguments/random-elements.ts';
import { scanCollection } from '../arguments/scan.ts';
import { type CommandContext, type Commands, syntaxError } from '../command.ts';

type Combine = (values: readonly Value[]) => readonly string[];

const union: Combine = (values) => values.flatMap((value) => value.names('set'));
const intersection: Combine = (values) => {
  const smallest = values.reduce((a, b) => (b.order('set').size < a.order('set').size ? b : a));
  return smallest.names('set').filter((one) => values.every((value) => value.hasMember(one)));
};
const difference: Combine = ([first, ...rest]) =>
  first!.names('set').filter((one) => !rest.some((value) => value.hasMember(one)));

export const sets: Commands = {
  SADD: {
    arity: -3,
    run: ([key, ...members], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => {
        const { value } = edit;
        const named = new Set(members.map(toBinary));
        const added = [...named].filter((member) => !value.hasMember(member)).length;
        // Existing members are written too, so that this add wins over a concurrent remove.
        for (const member of named) edit.addMember(member);
        return added;
      }),
  },
  SREM: {
    arity: -3,
    run: ([key, ...members], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => {
        const { value } = edit;
        const removed = new Set(members.map(toBinary).filter((member) => value.hasMember(member)));
        for (const member of removed) edit.removeMember(member);
        return removed.size;
      }),
  },
  SMEMBERS: { arity: 2, run: ([key], { keyspace }) => new Set(keyspace.read(toBinary(key!)).names('set')) },
  SISMEMBER: {
    arity: 3,
    run: ([key, member], { keyspace }) => (keyspace.read(toBinary(key!)).hasMember(toBinary(member!)) ? 1 : 0),
  },
  SCARD: { arity: 2, run: ([key], { keyspace }) => keyspace.read(toBinary(key!)).order('set').size },
  SMISMEMBER: {
    arity: -3,
    run: ([key, ...members], { keyspace }) => {
      const value = keyspace.read(toBinary(key!));
      return members.map((member) => (value.hasMember(toBinary(member)) ? 1 : 0));
    },
  },
  SMOVE: {
    arity: 4,
    run: async ([from, to, given], { keyspace }) => {
      const [source, target, member] = [toBinary(from!), toBinary(to!), toBinary(given!)];
      const value = keyspace.read(source);
      if (value.type === 'none') return 0;
      value.is('set');
      keyspace.read(target).is('set');
      if (!value.hasMember(member)) return 0;
      const added = keyspace.edit(target, (edit) => edit.addMember(member));
      const removed = source !== target && keyspace.edit(source, (edit) => edit.removeMember(member));
      await Promise.all([added, removed]);
      return 1;
    },
  },
  SRANDMEMBER: {
    arity: -2,
    run: ([key, count, ...extra], context) => {
      if (extra.length > 0) throw syntaxError();
      const members = context.keyspace.read(toBinary(key!)).order('set');
      if (count === undefined) return randomElement(context, members)?.[0] ?? null;
      return randomElements(context, members, count).map(([member]) => member);
    },
  },
  SPOP: {
    arity: -2,
    run: ([key, count, ...extra], context) => {
      if (extra.length > 0) throw syntaxError();
      if (count !== undefined && toClampedInteger(count) < 0)
        throw new ErrorReply('ERR value is out of range, must be positive');
      return context.keyspace.edit(toBinary(key!), (edit) => {
        const members = edit.value.order('set');
        const drawn = count === undefined ? [randomElement(context, members)] : randomElements(context, members, count);
        const removed = drawn.flatMap((one) => one?.[0] ?? []);
        for (const member of removed) edit.removeMember(member);
        return count === undefined ? (removed[0] ?? null) : new Set(removed);
      });
    },
  },
  SSCAN: { arity: -3, run: (args, { keyspace }) => scanCollection(args, keyspace, 'set', (_value, name) => [name]) },
  SUNION: { arity: -2, run: (keys, context) => combined(keys, context, union) },
  SINTER: { arity: -2, run: (keys, context) => combined(keys, context, intersection) },
  SDIFF: { arity: -2, run: (keys, context) => combined(keys, context, difference) },
  SUNIONSTORE: { arity: -3, run: (keys, context) => store(keys, context, union) },
  SINTERSTORE: { arity: -3, run: (keys, context) => store(keys, context, intersection) },
  SDIFFSTORE: { arity: -3, run: (keys, context) => store(keys, context, difference) },
  SINTERCARD: {
    arity: -3,
    run: (args, context) => {
      const { keys, rest } = countedKeys(args);
      const limit = rest.length === 0 ? 0 : limitOf(rest);
      const { size } = combined(keys, context, intersection);
      return limit === 0 ? size : Math.min(limit, size);
    },
  },
};

function limitOf([option, value, ...extra]: readonly Uint8Array[]): number {
  if (toBinary(option!).toUpperCase() !== 'LIMIT' || value === undefined || extra.length > 0) throw syntaxError();
  const limit = toClampedInteger(value);
  if (limit < 0) throw new ErrorReply("ERR LIMIT can't be negative");
  return limit;
}

function combined(keys: readonly Uint8Array[], { keyspace }: CommandContext, combine: Combine): ReadonlySet<string> {
  const values = keys.map((key) => keyspace.read(toBinary(key)));
  for (const value of values) value.is('set');
  return new Set(combine(values));
}

function store([target, ...keys]: readonly Uint8Array[], context: CommandContext, combine: Combine): Promise<Reply> {
  const members = combined(keys, context, combine);
  return context.keyspace.edit(toBinary(target!), (edit) => {
    edit.clear();
    for (const member of members) edit.addMember(member);
    return members.size;
  });
}
