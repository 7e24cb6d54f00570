/** Several sorted sets, or sets with a score of 1 for each member, as one. */
import { nameOf } from '../../data/keyspace.ts';
import { clampedOf, numberOf } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import { Refusal, type Reply } from '../../resp/reply.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';
import { storeScores } from './sorted-set-ranges.ts';
import { shown } from './sorted-sets.ts';

type Kind = 'union' | 'inter' | 'diff';

const JOINS: Readonly<Record<string, (a: number, b: number) => number>> = {
  // Infinity and its opposite are 0.
  SUM: (a, b) => a + b || 0,
  MIN: Math.min,
  MAX: Math.max,
};

const shownOf = (kind: Kind) => ({
  arity: -3,
  run: (args: readonly Uint8Array[], caller: Caller): Reply => {
    const { scores, withScores } = combined(args, caller, kind);
    return shown(scores, withScores, caller);
  },
});

const storedOf = (kind: Kind) => ({
  arity: -4,
  run: ([target, ...args]: readonly Uint8Array[], caller: Caller): Promise<Reply> => {
    const { scores, withScores } = combined(args, caller, kind);
    if (withScores) throw syntaxError();
    return storeScores(caller, target!, scores);
  },
});

export const scoreAlgebra: Commands = {
  ZUNION: shownOf('union'),
  ZINTER: shownOf('inter'),
  ZDIFF: shownOf('diff'),
  ZUNIONSTORE: storedOf('union'),
  ZINTERSTORE: storedOf('inter'),
  ZDIFFSTORE: storedOf('diff'),
  ZINTERCARD: {
    arity: -3,
    run: (args, caller) => {
      const { keys, rest } = countedKeys(args);
      if (rest.length !== 0 && (rest.length !== 2 || nameOf(rest[0]!).toUpperCase() !== 'LIMIT')) throw syntaxError();
      const most = rest.length === 0 ? 0 : clampedOf(rest[1]!);
      if (most < 0) throw new Refusal('ERR LIMIT must not be below 0');
      const { length } = combine(
        keys.map((key) => membersOf(caller, key)),
        'inter',
        JOINS['SUM']!,
      );
      return most === 0 ? length : Math.min(most, length);
    },
  },
};

function membersOf({ keyspace }: Caller, key: Uint8Array): ReadonlyMap<string, number> {
  const value = keyspace.read(nameOf(key));
  return value.type === 'set'
    ? new Map(value.names('set').map((name) => [name, 1]))
    : new Map(value.order('zset').items);
}

function combined(
  args: readonly Uint8Array[],
  caller: Caller,
  kind: Kind,
): { readonly scores: readonly Scored[]; readonly withScores: boolean } {
  const { keys, rest } = countedKeys(args);
  let weights = keys.map(() => 1);
  let join = JOINS['SUM']!;
  let withScores = false;
  for (let at = 0; at < rest.length; at++) {
    const option = nameOf(rest[at]!).toUpperCase();
    const given = rest.slice(at + 1, at + 1 + keys.length);
    if (option === 'WITHSCORES') withScores = true;
    else if (kind !== 'diff' && option === 'WEIGHTS' && given.length === keys.length) {
      weights = given.map(numberOf);
      at += keys.length;
    } else if (kind !== 'diff' && option === 'AGGREGATE' && given[0] !== undefined) {
      const named = JOINS[nameOf(given[0]).toUpperCase()];
      if (named === undefined) throw syntaxError();
      join = named;
      at += 1;
    } else throw syntaxError();
  }
  const sets = keys.map((key, i) => weighted(membersOf(caller, key), weights[i]!));
  return { scores: combine(sets, kind, join), withScores };
}

const weighted = (members: ReadonlyMap<string, number>, weight: number): ReadonlyMap<string, number> =>
  weight === 1 ? members : new Map([...members].map(([member, score]) => [member, score * weight || 0]));

function combine(
  [first, ...others]: readonly ReadonlyMap<string, number>[],
  kind: Kind,
  join: (a: number, b: number) => number,
): Scored[] {
  const all = new Map(first);
  for (const other of others) {
    if (kind !== 'union')
      for (const member of all.keys()) if (other.has(member) !== (kind === 'inter')) all.delete(member);
    if (kind === 'diff') continue;
    for (const [member, score] of other) {
      const before = all.get(member);
      if (before !== undefined) all.set(member, join(before, score));
      else if (kind === 'union') all.set(member, score);
    }
  }
  return [...all].sort(([a, x], [b, y]) => x - y || (a < b ? -1 : 1));
}
