/** Union, intersection and difference of sorted sets. Members of plain sets have a score of 1. */
import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger, toFloat } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { type CommandContext, type Commands, syntaxError } from '../command.ts';
import { storeScores } from './sorted-set-ranges.ts';
import { scoredReply } from './sorted-sets.ts';

type SubscriptionKind = 'union' | 'inter' | 'diff';

const AGGREGATES: Readonly<Record<string, (a: number, b: number) => number>> = {
  // As in Redis, the sum of opposite infinities is 0.
  SUM: (a, b) => a + b || 0,
  MIN: Math.min,
  MAX: Math.max,
};

const replying = (kind: SubscriptionKind) => ({
  arity: -3,
  run: (args: readonly Uint8Array[], context: CommandContext): Reply => {
    const { scores, withScores } = combined(args, context, kind);
    return scoredReply(scores, withScores, context);
  },
});

const storing = (kind: SubscriptionKind) => ({
  arity: -4,
  run: ([target, ...args]: readonly Uint8Array[], context: CommandContext): Promise<Reply> => {
    const { scores, withScores } = combined(args, context, kind);
    if (withScores) throw syntaxError();
    return storeScores(context, target!, scores);
  },
});

export const sortedSetAlgebra: Commands = {
  ZUNION: replying('union'),
  ZINTER: replying('inter'),
  ZDIFF: replying('diff'),
  ZUNIONSTORE: storing('union'),
  ZINTERSTORE: storing('inter'),
  ZDIFFSTORE: storing('diff'),
  ZINTERCARD: {
    arity: -3,
    run: (args, context) => {
      const { keys, rest } = countedKeys(args);
      if (rest.length !== 0 && (rest.length !== 2 || toBinary(rest[0]!).toUpperCase() !== 'LIMIT')) throw syntaxError();
      const limit = rest.length === 0 ? 0 : toClampedInteger(rest[1]!);
      if (limit < 0) throw new ErrorReply("ERR LIMIT can't be negative");
      const { length } = combine(
        keys.map((key) => membersOf(context, key)),
        'inter',
        AGGREGATES['SUM']!,
      );
      return limit === 0 ? length : Math.min(limit, length);
    },
  },
};

function membersOf({ keyspace }: CommandContext, key: Uint8Array): ReadonlyMap<string, number> {
  const value = keyspace.read(toBinary(key));
  return value.type === 'set'
    ? new Map(value.names('set').map((name) => [name, 1]))
    : new Map(value.order('zset').items);
}

function combined(
  args: readonly Uint8Array[],
  context: CommandContext,
  kind: SubscriptionKind,
): { readonly scores: readonly Scored[]; readonly withScores: boolean } {
  const { keys, rest } = countedKeys(args);
  let weights = keys.map(() => 1);
  let aggregate = AGGREGATES['SUM']!;
  let withScores = false;
  for (let at = 0; at < rest.length; at++) {
    const option = toBinary(rest[at]!).toUpperCase();
    const given = rest.slice(at + 1, at + 1 + keys.length);
    if (option === 'WITHSCORES') withScores = true;
    else if (kind !== 'diff' && option === 'WEIGHTS' && given.length === keys.length) {
      weights = given.map(toFloat);
      at += keys.length;
    } else if (kind !== 'diff' && option === 'AGGREGATE' && given[0] !== undefined) {
      const named = AGGREGATES[toBinary(given[0]).toUpperCase()];
      if (named === undefined) throw syntaxError();
      aggregate = named;
      at += 1;
    } else throw syntaxError();
  }
  const sets = keys.map((key, i) => weighted(membersOf(context, key), weights[i]!));
  return { scores: combine(sets, kind, aggregate), withScores };
}

const weighted = (members: ReadonlyMap<string, number>, weight: number): ReadonlyMap<string, number> =>
  weight === 1 ? members : new Map([...members].map(([member, score]) => [member, score * weight || 0]));

function combine(
  [first, ...others]: readonly ReadonlyMap<string, number>[],
  kind: SubscriptionKind,
  aggregate: (a: number, b: number) => number,
): Scored[] {
  const all = new Map(first);
  for (const other of others) {
    if (kind !== 'union')
      for (const member of all.keys()) if (other.has(member) !== (kind === 'inter')) all.delete(member);
    if (kind === 'diff') continue;
    for (const [member, score] of other) {
      const before = all.get(member);
      if (before !== undefined) all.set(member, aggregate(before, score));
      else if (kind === 'union') all.set(member, score);
    }
  }
  return [...all].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));
}
