import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger } from '../../data/numbers.ts';
import { ErrorReply } from '../../resp/reply.ts';
import { batched } from '../../work/batches.ts';
import { ELEMENT_WRITE } from '../../work/cost.ts';
import { runSliced } from '../../work/run-sliced.ts';
import { finish, type Steps } from '../../work/steps.ts';
import { randomElement, randomElements, sampleCost } from '../arguments/random-elements.ts';
import { scanCollection, scanCost } from '../arguments/scan.ts';
import { type Command, type CommandContext, type Commands, syntaxError } from '../command.ts';
import { algebraCost, intersectionSize, loadInputs, type SetOperation, visitMembers } from './set-algebra.ts';

/** Defines `SUNION`, `SINTER` or `SDIFF`. */
const replying = (operation: SetOperation, arity: number = -2): Command => ({
  arity,
  isSliced: true,
  cost: (keys, { sizeOf }) => algebraCost(operation, keys.map(sizeOf), false),
  run: (keys, context) => runSliced(context, combine(operation, keys, context)),
});

/** Defines the `STORE` form. */
const storing = (operation: SetOperation): Command => ({
  arity: -3,
  cost: ([, ...keys], { sizeOf }) => algebraCost(operation, keys.map(sizeOf), true),
  run: ([target, ...keys], context) => {
    const members = finish(combine(operation, keys, context));
    return context.keyspace.edit(toBinary(target!), (edit) => {
      edit.clear();
      for (const member of members) edit.addMember(member);
      return members.size;
    });
  },
});

export const sets: Commands = {
  SADD: batched(
    { weight: ELEMENT_WRITE, combine: 'sum' },
    {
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
  ),
  SREM: batched(
    { weight: ELEMENT_WRITE, combine: 'sum' },
    {
      arity: -3,
      run: ([key, ...members], { keyspace }) =>
        keyspace.edit(toBinary(key!), (edit) => {
          const { value } = edit;
          const removed = new Set(members.map(toBinary).filter((member) => value.hasMember(member)));
          for (const member of removed) edit.removeMember(member);
          return removed.size;
        }),
    },
  ),
  SMEMBERS: replying('union', 2),
  SISMEMBER: {
    arity: 3,
    run: ([key, member], { keyspace }) => (keyspace.read(toBinary(key!)).hasMember(toBinary(member!)) ? 1 : 0),
  },
  SCARD: { arity: 2, run: ([key], { keyspace }) => keyspace.read(toBinary(key!)).order('set').size },
  SMISMEMBER: batched(
    { weight: 1, combine: 'concat' },
    {
      arity: -3,
      run: ([key, ...members], { keyspace }) => {
        const value = keyspace.read(toBinary(key!));
        return members.map((member) => (value.hasMember(toBinary(member)) ? 1 : 0));
      },
    },
  ),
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
    cost: sampleCost(1),
    run: ([key, count, ...extra], context) => {
      if (extra.length > 0) throw syntaxError();
      const members = context.keyspace.read(toBinary(key!)).order('set');
      if (count === undefined) return randomElement(context, members)?.[0] ?? null;
      return randomElements(context, members, count).map(([member]) => member);
    },
  },
  SPOP: {
    arity: -2,
    cost: sampleCost(ELEMENT_WRITE),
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
  SSCAN: {
    arity: -3,
    cost: scanCost,
    run: (args, { keyspace }) => scanCollection(args, keyspace, 'set', (_value, name) => [name]),
  },
  SUNION: replying('union'),
  SINTER: replying('inter'),
  SDIFF: replying('diff'),
  SUNIONSTORE: storing('union'),
  SINTERSTORE: storing('inter'),
  SDIFFSTORE: storing('diff'),
  SINTERCARD: intersectionSize((value) => value.is('set')),
};

function* combine(operation: SetOperation, keys: readonly Uint8Array[], context: CommandContext): Steps<Set<string>> {
  const values = yield* loadInputs(keys, context, (value) => value.is('set'));
  const members = new Set<string>();
  yield* visitMembers(operation, values, (member) => members.add(member));
  return members;
}
