/** Union, intersection and difference of sorted sets. Members of plain sets have a score of 1. */
import { toBinary } from '../../data/keyspace.ts';
import { toFloat } from '../../data/numbers.ts';
import { compareScored, type Scored } from '../../data/order-cache.ts';
import { SortedList } from '../../data/sorted-list.ts';
import type { Value } from '../../data/value.ts';
import { runSliced } from '../../work/run-sliced.ts';
import { finish, forEachSliced, type Steps } from '../../work/steps.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { type Command, type CommandContext, type Commands, syntaxError } from '../command.ts';
import { algebraCost, intersectionSize, loadInputs, type SetOperation, scoreIn, visitMembers } from './set-algebra.ts';
import { storeScores } from './sorted-set-ranges.ts';
import { scoredReply } from './sorted-sets.ts';

type Aggregate = (a: number, b: number) => number;

const AGGREGATES: ReadonlyMap<string, Aggregate> = new Map<string, Aggregate>([
  // As in Redis, the sum of opposite infinities is 0.
  ['SUM', (a, b) => a + b || 0],
  ['MIN', Math.min],
  ['MAX', Math.max],
]);

interface Query {
  readonly keys: readonly Uint8Array[];
  readonly weights: readonly number[];
  readonly aggregate: Aggregate;
  readonly withScores: boolean;
}

const checkType = (value: Value): boolean => value.type === 'set' || value.is('zset');

function replying(operation: SetOperation): Command {
  function* steps(query: Query, context: CommandContext) {
    return yield* scoredReply(yield* combine(operation, query, context), query.withScores, context);
  }
  return {
    arity: -3,
    isSliced: true,
    cost: (args, { sizeOf }) => 2 * algebraCost(operation, countedKeys(args).keys.map(sizeOf), false),
    run: (args, context) => runSliced(context, steps(toQuery(operation, args), context)),
  };
}

const storing = (operation: SetOperation): Command => ({
  arity: -4,
  cost: ([, ...args], { sizeOf }) => algebraCost(operation, countedKeys(args).keys.map(sizeOf), true),
  run: ([target, ...args], context) => {
    const query = toQuery(operation, args);
    if (query.withScores) throw syntaxError();
    return storeScores(context, target!, finish(combine(operation, query, context)));
  },
});

export const sortedSetAlgebra: Commands = {
  ZUNION: replying('union'),
  ZINTER: replying('inter'),
  ZDIFF: replying('diff'),
  ZUNIONSTORE: storing('union'),
  ZINTERSTORE: storing('inter'),
  ZDIFFSTORE: storing('diff'),
  ZINTERCARD: intersectionSize(checkType),
};

function toQuery(operation: SetOperation, args: readonly Uint8Array[]): Query {
  const { keys, rest } = countedKeys(args);
  const query = { keys, weights: keys.map(() => 1), aggregate: AGGREGATES.get('SUM')!, withScores: false };
  for (let at = 0; at < rest.length; at++) {
    const option = toBinary(rest[at]!).toUpperCase();
    if (option === 'WITHSCORES') query.withScores = true;
    else if (operation !== 'diff' && option === 'WEIGHTS' && at + keys.length < rest.length) {
      query.weights = rest.slice(at + 1, at + 1 + keys.length).map(toFloat);
      at += keys.length;
    } else if (operation !== 'diff' && option === 'AGGREGATE' && at + 1 < rest.length) {
      const aggregate = AGGREGATES.get(toBinary(rest[++at]!).toUpperCase());
      if (aggregate === undefined) throw syntaxError();
      query.aggregate = aggregate;
    } else throw syntaxError();
  }
  return query;
}

function* combine(operation: SetOperation, query: Query, context: CommandContext): Steps<Scored[]> {
  const { keys, weights, aggregate } = query;
  const values = yield* loadInputs(keys, context, checkType);
  const scores = new Map<string, number>();
  const include = (member: string, input: number): void => {
    const [stored, weight, before] = [scoreIn(values[input]!, member)!, weights[input]!, scores.get(member)];
    const score = weight === 1 ? stored : stored * weight || 0;
    scores.set(member, before === undefined ? score : aggregate(before, score));
  };
  yield* visitMembers(operation, values, (member, input) => {
    for (const each of operation === 'inter' ? values.keys() : [input]) include(member, each);
  });
  const sorted = new SortedList<Scored>([], compareScored);
  yield* forEachSliced(scores, (entry) => sorted.add(entry));
  return sorted.items;
}
