import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger, toFloat } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import type { ValueEdit } from '../../data/value-edit.ts';
import { formatNumber } from '../../resp/format-number.ts';
import { Double, ErrorReply, NULL_ARRAY, type Reply } from '../../resp/reply.ts';
import { batched } from '../../work/batches.ts';
import { ELEMENT_WRITE } from '../../work/cost.ts';
import { finish, forEachSliced, type Steps } from '../../work/steps.ts';
import { randomElement, randomElements, sampleCost } from '../arguments/random-elements.ts';
import { scanCollection, scanCost } from '../arguments/scan.ts';
import { type CommandContext, type Commands, NEEDS_COORDINATION, syntaxError } from '../command.ts';

export const sortedSets: Commands = {
  ZADD: batched(
    {
      prefix: ([, ...args]) => 1 + optionsOf(args).length,
      width: 2,
      weight: ELEMENT_WRITE,
      combine: 'sum',
      validate: toFloat,
    },
    {
      arity: -4,
      needsCore: ([, ...args]) => optionsOf(args).some((option) => !OPTIONS.includes(option)),
      run: add,
    },
  ),
  ZINCRBY: {
    arity: 4,
    run: ([key, by, member], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => new Double(edit.addToScore(toBinary(member!), toFloat(by!)))),
  },
  ZREM: batched(
    { weight: ELEMENT_WRITE, combine: 'sum' },
    {
      arity: -3,
      run: ([key, ...members], { keyspace }) =>
        keyspace.edit(toBinary(key!), (edit) => {
          const { value } = edit;
          const removed = new Set(members.map(toBinary).filter((member) => value.score(member) !== undefined));
          for (const member of removed) edit.removeScore(member);
          return removed.size;
        }),
    },
  ),
  ZSCORE: {
    arity: 3,
    run: ([key, member], { keyspace }) => scoreOrNull(keyspace.read(toBinary(key!)).score(toBinary(member!))),
  },
  ZMSCORE: batched(
    { weight: 1, combine: 'concat' },
    {
      arity: -3,
      run: ([key, ...members], { keyspace }) => {
        const value = keyspace.read(toBinary(key!));
        return members.map((member) => scoreOrNull(value.score(toBinary(member))));
      },
    },
  ),
  ZCARD: { arity: 2, run: ([key], context) => scoresOf(context, key!).size },
  ZRANK: { arity: -3, run: (args, context) => rank(args, context, (at) => at) },
  ZREVRANK: { arity: -3, run: (args, context) => rank(args, context, (at, size) => size - 1 - at) },
  ZPOPMIN: { arity: -2, cost: sampleCost(ELEMENT_WRITE), run: (args, context) => pop(args, context, 'min') },
  ZPOPMAX: { arity: -2, cost: sampleCost(ELEMENT_WRITE), run: (args, context) => pop(args, context, 'max') },
  ZRANDMEMBER: {
    arity: -2,
    cost: sampleCost(1),
    run: ([key, count, option, ...extra], context) => {
      const withScores = option !== undefined && toBinary(option).toUpperCase() === 'WITHSCORES';
      if (extra.length > 0 || (option !== undefined && !withScores)) throw syntaxError();
      const scores = scoresOf(context, key!);
      if (count === undefined) return randomElement(context, scores)?.[0] ?? null;
      return finish(scoredReply(randomElements(context, scores, count), withScores, context));
    },
  },
  ZSCAN: {
    arity: -3,
    cost: scanCost,
    run: (args, { keyspace }) =>
      scanCollection(args, keyspace, 'zset', (value, name) => [name, formatNumber(value.score(name)!)]),
  },
};

export const scoresOf = ({ keyspace }: Pick<CommandContext, 'keyspace'>, key: Uint8Array): SortedList<Scored> =>
  keyspace.read(toBinary(key)).order('zset');

const scoreOrNull = (score: number | undefined): Reply => (score === undefined ? null : new Double(score));

/** With scores, the reply is an array of pairs in RESP3 and a flat array in RESP2. */
export function* scoredReply(
  scores: readonly Scored[],
  withScores: boolean,
  { version }: CommandContext,
): Steps<Reply> {
  const reply: Reply[] = [];
  yield* forEachSliced(scores, ([member, score]) => {
    if (!withScores) reply.push(member);
    else if (version === 3) reply.push([member, new Double(score)]);
    else reply.push(member, new Double(score));
  });
  return reply;
}

const OPTIONS = ['XX', 'CH', 'INCR'];
const NO_GT_LT =
  'ERR ZADD GT and LT need coordination, but every node accepts writes independently: read the score first, or use one member per score';

function add([key, ...args]: readonly Uint8Array[], { keyspace }: CommandContext): Promise<Reply> {
  const given = optionsOf(args);
  const options = new Set(given);
  args.splice(0, given.length);
  if (options.has('NX')) throw new ErrorReply(NEEDS_COORDINATION);
  if ([...options].some((option) => !OPTIONS.includes(option))) throw new ErrorReply(NO_GT_LT);
  if (args.length % 2 !== 0 || args.length === 0) throw syntaxError();
  const scored = Array.from(
    { length: args.length / 2 },
    (_, i): Scored => [toBinary(args[2 * i + 1]!), toFloat(args[2 * i]!)],
  );
  const isIncrement = options.has('INCR');
  if (isIncrement && scored.length > 1)
    throw new ErrorReply('ERR INCR option supports a single increment-element pair');
  return keyspace.edit(toBinary(key!), (edit) => {
    const { value } = edit;
    const wanted = options.has('XX') ? scored.filter(([member]) => value.score(member) !== undefined) : scored;
    if (isIncrement) return wanted[0] === undefined ? null : new Double(edit.addToScore(...wanted[0]));
    const scores = new Map(wanted.map(([member]) => [member, value.score(member)]));
    let counted = 0;
    for (const [member, score] of wanted) {
      const before = scores.get(member);
      if (before === undefined || (options.has('CH') && before !== score)) counted += 1;
      scores.set(member, score);
      // An unchanged score is written too, so that this add wins over a concurrent remove.
      edit.setScore(member, score);
    }
    return counted;
  });
}

function rank(
  [key, member, option, ...extra]: readonly Uint8Array[],
  context: CommandContext,
  of: (at: number, size: number) => number,
): Reply {
  const withScore = option !== undefined && toBinary(option).toUpperCase() === 'WITHSCORE';
  if (extra.length > 0 || (option !== undefined && !withScore)) throw syntaxError();
  const name = toBinary(member!);
  const score = context.keyspace.read(toBinary(key!)).score(name);
  if (score === undefined) return withScore ? NULL_ARRAY : null;
  const scores = scoresOf(context, key!);
  const at = scores.countBefore(([other, otherScore]) => otherScore < score || (otherScore === score && other < name));
  const found = of(at, scores.size);
  return withScore ? [found, new Double(score)] : found;
}

function pop(
  [key, count, ...extra]: readonly Uint8Array[],
  context: CommandContext,
  end: 'min' | 'max',
): Promise<Reply> {
  if (extra.length > 0) throw syntaxError();
  const limit = count === undefined ? 1 : toClampedInteger(count);
  if (limit < 0) throw new ErrorReply('ERR value is out of range, must be positive');
  return context.keyspace.edit(toBinary(key!), (edit) => {
    const popped = popScored(edit, limit, end);
    // Without a count, RESP3 returns the pair itself rather than an array of pairs.
    const isOne = count === undefined && context.version === 3;
    return isOne
      ? popped.flatMap(([member, score]) => [member, new Double(score)])
      : finish(scoredReply(popped, true, context));
  });
}

/** Removes and returns up to `limit` members, the outermost first. */
export function popScored(edit: ValueEdit, limit: number, end: 'min' | 'max'): Scored[] {
  const scores = edit.value.order('zset');
  const popped = end === 'min' ? scores.slice(0, limit) : scores.slice(scores.size - limit, limit).reverse();
  for (const [member] of popped) edit.removeScore(member);
  return popped;
}

/** Returns the options of `ZADD`, which precede the first score. */
function optionsOf(args: readonly Uint8Array[]): string[] {
  const end = args.findIndex((arg) => !/^(NX|XX|GT|LT|CH|INCR)$/i.test(toBinary(arg)));
  return args.slice(0, end < 0 ? args.length : end).map((arg) => toBinary(arg).toUpperCase());
}
