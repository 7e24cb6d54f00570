import { nameOf } from '../../data/keyspace.ts';
import { clampedOf } from '../../data/numbers.ts';
import type { Value } from '../../data/value.ts';
import { Refusal, type Reply } from '../../resp/reply.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { drawMany, drawOne } from '../arguments/random-elements.ts';
import { scanInside } from '../arguments/scan.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';

type Combine = (values: readonly Value[]) => readonly string[];

const union: Combine = (values) => values.flatMap((value) => value.names('set'));
const common: Combine = (values) => {
  const smallest = values.reduce((a, b) => (b.order('set').size < a.order('set').size ? b : a));
  return smallest.names('set').filter((one) => values.every((value) => value.hasMember(one)));
};
const others: Combine = ([first, ...rest]) =>
  first!.names('set').filter((one) => !rest.some((value) => value.hasMember(one)));

export const sets: Commands = {
  SADD: {
    arity: -3,
    run: ([key, ...members], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const { value } = edit;
        const named = new Set(members.map(nameOf));
        const added = [...named].filter((member) => !value.hasMember(member)).length;
        // Also those that are there: who removes them elsewhere at this moment has not seen this.
        for (const member of named) edit.addMember(member);
        return added;
      }),
  },
  SREM: {
    arity: -3,
    run: ([key, ...members], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const { value } = edit;
        const gone = new Set(members.map(nameOf).filter((member) => value.hasMember(member)));
        for (const member of gone) edit.removeMember(member);
        return gone.size;
      }),
  },
  SMEMBERS: { arity: 2, run: ([key], { keyspace }) => new Set(keyspace.read(nameOf(key!)).names('set')) },
  SISMEMBER: {
    arity: 3,
    run: ([key, member], { keyspace }) => (keyspace.read(nameOf(key!)).hasMember(nameOf(member!)) ? 1 : 0),
  },
  SCARD: { arity: 2, run: ([key], { keyspace }) => keyspace.read(nameOf(key!)).order('set').size },
  SMISMEMBER: {
    arity: -3,
    run: ([key, ...members], { keyspace }) => {
      const value = keyspace.read(nameOf(key!));
      return members.map((member) => (value.hasMember(nameOf(member)) ? 1 : 0));
    },
  },
  SMOVE: {
    arity: 4,
    run: async ([from, to, given], { keyspace }) => {
      const [source, target, member] = [nameOf(from!), nameOf(to!), nameOf(given!)];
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
    run: ([key, count, ...more], caller) => {
      if (more.length > 0) throw syntaxError();
      const members = caller.keyspace.read(nameOf(key!)).order('set');
      if (count === undefined) return drawOne(caller, members)?.[0] ?? null;
      return drawMany(caller, members, count).map(([member]) => member);
    },
  },
  SPOP: {
    arity: -2,
    run: ([key, count, ...more], caller) => {
      if (more.length > 0) throw syntaxError();
      if (count !== undefined && clampedOf(count) < 0) throw new Refusal('ERR value is out of range, must be positive');
      return caller.keyspace.edit(nameOf(key!), (edit) => {
        const members = edit.value.order('set');
        const drawn = count === undefined ? [drawOne(caller, members)] : drawMany(caller, members, count);
        const gone = drawn.flatMap((one) => one?.[0] ?? []);
        for (const member of gone) edit.removeMember(member);
        return count === undefined ? (gone[0] ?? null) : new Set(gone);
      });
    },
  },
  SSCAN: { arity: -3, run: (args, { keyspace }) => scanInside(args, keyspace, 'set', (_value, name) => [name]) },
  SUNION: { arity: -2, run: (keys, caller) => combined(keys, caller, union) },
  SINTER: { arity: -2, run: (keys, caller) => combined(keys, caller, common) },
  SDIFF: { arity: -2, run: (keys, caller) => combined(keys, caller, others) },
  SUNIONSTORE: { arity: -3, run: (keys, caller) => store(keys, caller, union) },
  SINTERSTORE: { arity: -3, run: (keys, caller) => store(keys, caller, common) },
  SDIFFSTORE: { arity: -3, run: (keys, caller) => store(keys, caller, others) },
  SINTERCARD: {
    arity: -3,
    run: (args, caller) => {
      const { keys, rest } = countedKeys(args);
      const most = rest.length === 0 ? 0 : limitOf(rest);
      const { size } = combined(keys, caller, common);
      return most === 0 ? size : Math.min(most, size);
    },
  },
};

function limitOf([option, value, ...more]: readonly Uint8Array[]): number {
  if (nameOf(option!).toUpperCase() !== 'LIMIT' || value === undefined || more.length > 0) throw syntaxError();
  const most = clampedOf(value);
  if (most < 0) throw new Refusal('ERR LIMIT must not be below 0');
  return most;
}

function combined(keys: readonly Uint8Array[], { keyspace }: Caller, combine: Combine): ReadonlySet<string> {
  const values = keys.map((key) => keyspace.read(nameOf(key)));
  for (const value of values) value.is('set');
  return new Set(combine(values));
}

function store([target, ...keys]: readonly Uint8Array[], caller: Caller, combine: Combine): Promise<Reply> {
  const members = combined(keys, caller, combine);
  return caller.keyspace.edit(nameOf(target!), (edit) => {
    edit.clear();
    for (const member of members) edit.addMember(member);
    return members.size;
  });
}
