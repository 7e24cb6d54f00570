/** Ranges of a sorted set: by rank, by score, or by member if all scores are equal. */
import { bytesFromBinary } from '@quorate/patterns/base';
import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import type { ValueEdit } from '../../data/value-edit.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import { removeElements } from '../../work/batches.ts';
import { ELEMENT_WRITE } from '../../work/cost.ts';
import { runSliced } from '../../work/run-sliced.ts';
import { scoreBound, spanOf } from '../arguments/ranges.ts';
import { type Command, type CommandContext, type Commands, syntaxError } from '../command.ts';
import { scoredReply, scoresOf } from './sorted-sets.ts';

type Span = readonly [first: number, end: number];
/** Converts a lower and an upper bound to a range of ranks. */
type SpanOf = (scores: SortedList<Scored>, min: Uint8Array, max: Uint8Array) => Span;

/** A range of ranks in a sorted set, and how to return it. */
interface Selection {
  readonly scores: SortedList<Scored>;
  readonly span: Span;
  readonly isReversed: boolean;
  readonly withScores: boolean;
}

const byRank: SpanOf = (scores, from, to) => spanOf(scores.size, from, to);

const byScore: SpanOf = (scores, min, max) => {
  const [low, high] = [scoreBound(min), scoreBound(max)];
  return [
    scores.countBefore(([, score]) => (low.isExclusive ? score <= low.at : score < low.at)),
    scores.countBefore(([, score]) => (high.isExclusive ? score < high.at : score <= high.at)),
  ];
};

const byName: SpanOf = (scores, min, max) => {
  const [first, end] = [nameBound(min), nameBound(max)];
  return [
    scores.countBefore(([name]) => first(name) < 0 || (first(name) === 0 && min[0] === EXCLUSIVE)),
    scores.countBefore(([name]) => end(name) < 0 || (end(name) === 0 && max[0] === INCLUSIVE)),
  ];
};

const INCLUSIVE = 0x5b;
const EXCLUSIVE = 0x28;

/** Returns a function that compares a member with the bound `[name`, `(name`, `-` or `+`. */
function nameBound(bytes: Uint8Array): (name: string) => number {
  const [bound, text] = [toBinary(bytes.subarray(1)), toBinary(bytes)];
  if (text === '-') return () => 1;
  if (text === '+') return () => -1;
  if (bytes[0] !== INCLUSIVE && bytes[0] !== EXCLUSIVE)
    throw new ErrorReply('ERR min or max not valid string range item');
  return (name) => (name < bound ? -1 : name > bound ? 1 : 0);
}

const count = (spanOf: SpanOf) => ({
  arity: 4,
  run: ([key, min, max]: readonly Uint8Array[], context: CommandContext): Reply => {
    const [first, end] = spanOf(scoresOf(context, key!), min!, max!);
    return Math.max(0, end - first);
  },
});

function removal(spanOf: SpanOf): Command {
  const select = ([key, min, max]: readonly Uint8Array[], context: Pick<CommandContext, 'keyspace'>): Selection => {
    const scores = scoresOf(context, key!);
    return { scores, span: spanOf(scores, min!, max!), isReversed: false, withScores: false };
  };
  const remove = (edit: ValueEdit, [member, score]: Scored): boolean => {
    const { value } = edit;
    if (value.type !== 'zset' || value.score(member) !== score) return false;
    edit.removeScore(member);
    return true;
  };
  return {
    arity: 4,
    isSliced: true,
    cost: (args, context) => lengthOf(select(args, context)) * ELEMENT_WRITE,
    run: (args, context) =>
      runSliced(context, removeElements(context, toBinary(args[0]!), membersOf(select(args, context)), remove)),
  };
}

/** Defines `ZRANGE`, or an older command that is `ZRANGE` with fixed options. */
function range(...fixed: readonly string[]): Command {
  const options = fixed.map((option) => bytesFromBinary(option));
  const select = (args: readonly Uint8Array[], context: Pick<CommandContext, 'keyspace'>): Selection => {
    // The name of an older command already determines these options.
    if (fixed.length > 0 && args.slice(3).some((arg) => /^(REV|BYSCORE|BYLEX)$/i.test(toBinary(arg))))
      throw syntaxError();
    return selectRange([...args, ...options], context);
  };
  return {
    arity: -4,
    isSliced: true,
    cost: (args, context) => lengthOf(select(args, context)),
    run: (args, context) => {
      const selection = select(args, context);
      return runSliced(context, scoredReply(membersOf(selection), selection.withScores, context));
    },
  };
}

export const sortedSetRanges: Commands = {
  ZRANGE: range(),
  ZREVRANGE: range('REV'),
  ZRANGEBYSCORE: range('BYSCORE'),
  ZREVRANGEBYSCORE: range('BYSCORE', 'REV'),
  ZRANGEBYLEX: range('BYLEX'),
  ZREVRANGEBYLEX: range('BYLEX', 'REV'),
  ZRANGESTORE: {
    arity: -5,
    cost: ([, ...args], context) => lengthOf(selectRange(args, context)) * ELEMENT_WRITE,
    run: ([target, ...args], context) => {
      const selection = selectRange(args, context);
      if (selection.withScores) throw syntaxError();
      return storeScores(context, target!, membersOf(selection));
    },
  },
  ZCOUNT: count(byScore),
  ZLEXCOUNT: count(byName),
  ZREMRANGEBYSCORE: removal(byScore),
  ZREMRANGEBYRANK: removal(byRank),
  ZREMRANGEBYLEX: removal(byName),
};

export function storeScores(
  { keyspace }: CommandContext,
  target: Uint8Array,
  scores: readonly Scored[],
): Promise<Reply> {
  return keyspace.edit(toBinary(target), (edit) => {
    edit.clear();
    for (const [member, score] of scores) edit.setScore(member, score);
    return scores.length;
  });
}

const lengthOf = ({ span: [first, end] }: Selection): number => Math.max(0, end - first);

function membersOf(selection: Selection): Scored[] {
  const members = selection.scores.slice(selection.span[0], lengthOf(selection));
  return selection.isReversed ? members.reverse() : members;
}

function selectRange(
  [key, from, to, ...rest]: readonly Uint8Array[],
  context: Pick<CommandContext, 'keyspace'>,
): Selection {
  const options = new Set<string>();
  let limit: readonly [number, number] | undefined;
  for (let at = 0; at < rest.length; at++) {
    const option = toBinary(rest[at]!).toUpperCase();
    if (option === 'LIMIT' && rest[at + 2] !== undefined) {
      limit = [toClampedInteger(rest[at + 1]!), toClampedInteger(rest[at + 2]!)];
      at += 2;
    } else if (['REV', 'BYSCORE', 'BYLEX', 'WITHSCORES'].includes(option)) options.add(option);
    else throw syntaxError();
  }
  const [isReversed, withScores] = [options.has('REV'), options.has('WITHSCORES')];
  const spanOf = options.has('BYSCORE') ? byScore : options.has('BYLEX') ? byName : byRank;
  if (spanOf === byRank && limit !== undefined)
    throw new ErrorReply('ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
  if (spanOf === byName && withScores)
    throw new ErrorReply('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  const scores = scoresOf(context, key!);
  const span = spanOf(scores, ...spanArgs(spanOf === byRank, isReversed, from!, to!));
  const selection = { scores, isReversed, withScores };
  if (spanOf === byRank && isReversed) return { ...selection, span: [scores.size - span[1], scores.size - span[0]] };
  return { ...selection, span: limit === undefined ? span : limited(span, limit, isReversed) };
}

/** A reversed range by score or member lists its upper bound first. */
const spanArgs = (isRank: boolean, isReversed: boolean, from: Uint8Array, to: Uint8Array): [Uint8Array, Uint8Array] =>
  isRank || !isReversed ? [from, to] : [to, from];

function limited([first, end]: Span, [skip, limit]: readonly [number, number], isReversed: boolean): Span {
  if (skip < 0) return [0, 0];
  if (isReversed) return [limit < 0 ? first : Math.max(first, end - skip - limit), end - skip];
  return [first + skip, limit < 0 ? end : Math.min(end, first + skip + limit)];
}
