/** Ranges of a sorted set: by rank, by score, or by member if all scores are equal. */
import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import { ErrorReply, type Reply } from '../../resp/reply.ts';
import { scoreBound, spanOf } from '../arguments/ranges.ts';
import { type CommandContext, type Commands, syntaxError } from '../command.ts';
import { scoredReply, scoresOf } from './sorted-sets.ts';

type Span = readonly [first: number, end: number];
/** Converts a lower and an upper bound to a range of ranks. */
type SpanOf = (scores: SortedList<Scored>, least: Uint8Array, limit: Uint8Array) => Span;

const byRank: SpanOf = (scores, from, to) => spanOf(scores.size, from, to);

const byScore: SpanOf = (scores, least, limit) => {
  const [low, high] = [scoreBound(least), scoreBound(limit)];
  return [
    scores.countBefore(([, score]) => (low.isExclusive ? score <= low.at : score < low.at)),
    scores.countBefore(([, score]) => (high.isExclusive ? score < high.at : score <= high.at)),
  ];
};

const byName: SpanOf = (scores, least, limit) => {
  const [first, end] = [nameBound(least), nameBound(limit)];
  return [
    scores.countBefore(([name]) => first(name) < 0 || (first(name) === 0 && least[0] === OUT)),
    scores.countBefore(([name]) => end(name) < 0 || (end(name) === 0 && limit[0] === IN)),
  ];
};

const IN = 0x5b;
const OUT = 0x28;

/** Returns a function that compares a member with the bound `[name`, `(name`, `-` or `+`. */
function nameBound(bytes: Uint8Array): (name: string) => number {
  const [bound, text] = [toBinary(bytes.subarray(1)), toBinary(bytes)];
  if (text === '-') return () => 1;
  if (text === '+') return () => -1;
  if (bytes[0] !== IN && bytes[0] !== OUT) throw new ErrorReply('ERR min or max not valid string range item');
  return (name) => (name < bound ? -1 : name > bound ? 1 : 0);
}

const count = (spanOf: SpanOf) => ({
  arity: 4,
  run: ([key, least, limit]: readonly Uint8Array[], context: CommandContext): Reply => {
    const [first, end] = spanOf(scoresOf(context, key!), least!, limit!);
    return Math.max(0, end - first);
  },
});

const removal = (spanOf: SpanOf) => ({
  arity: 4,
  run: ([key, least, limit]: readonly Uint8Array[], { keyspace }: CommandContext): Promise<Reply> =>
    keyspace.edit(toBinary(key!), (edit) => {
      const scores = edit.value.order('zset');
      const removed = part(scores, spanOf(scores, least!, limit!));
      for (const [member] of removed) edit.removeScore(member);
      return removed.length;
    }),
});

/** Defines an older command as `ZRANGE` with fixed options. */
const legacyRange = (...words: readonly string[]) => ({
  arity: -4,
  run: (args: readonly Uint8Array[], context: CommandContext): Reply => {
    // The command's name already determines these options.
    if (args.slice(3).some((arg) => /^(REV|BYSCORE|BYLEX)$/i.test(toBinary(arg)))) throw syntaxError();
    return range([...args, ...words.map(word)], context);
  },
});

export const sortedSetRanges: Commands = {
  ZRANGE: { arity: -4, run: range },
  ZREVRANGE: legacyRange('REV'),
  ZRANGEBYSCORE: legacyRange('BYSCORE'),
  ZREVRANGEBYSCORE: legacyRange('BYSCORE', 'REV'),
  ZRANGEBYLEX: legacyRange('BYLEX'),
  ZREVRANGEBYLEX: legacyRange('BYLEX', 'REV'),
  ZRANGESTORE: {
    arity: -5,
    run: ([target, source, ...args], context) => {
      const { found, withScores } = rangeOf([source!, ...args], context);
      if (withScores) throw syntaxError();
      return storeScores(context, target!, found);
    },
  },
  ZCOUNT: count(byScore),
  ZLEXCOUNT: count(byName),
  ZREMRANGEBYSCORE: removal(byScore),
  ZREMRANGEBYRANK: removal(byRank),
  ZREMRANGEBYLEX: removal(byName),
};

const word = (text: string): Uint8Array => Uint8Array.from(text, (tag) => tag.charCodeAt(0));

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

function part(scores: SortedList<Scored>, [first, end]: Span): Scored[] {
  return end <= first ? [] : scores.slice(first, end - first);
}

function range(args: readonly Uint8Array[], context: CommandContext): Reply {
  const { found, withScores } = rangeOf(args, context);
  return scoredReply(found, withScores, context);
}

function rangeOf(
  [key, from, to, ...rest]: readonly Uint8Array[],
  context: CommandContext,
): { readonly found: readonly Scored[]; readonly withScores: boolean } {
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
  if (spanOf === byRank && isReversed) {
    const [first, end] = span;
    return { found: part(scores, [scores.size - end, scores.size - first]).reverse(), withScores };
  }
  const [first, end] = limit === undefined ? span : limited(span, limit, isReversed);
  const found = part(scores, [first, end]);
  return { found: isReversed ? found.reverse() : found, withScores };
}

/** A reversed range by score or member lists its upper bound first. */
const spanArgs = (isRank: boolean, isReversed: boolean, from: Uint8Array, to: Uint8Array): [Uint8Array, Uint8Array] =>
  isRank || !isReversed ? [from, to] : [to, from];

function limited([first, end]: Span, [skip, limit]: readonly [number, number], isReversed: boolean): Span {
  if (skip < 0) return [0, 0];
  if (isReversed) return [limit < 0 ? first : Math.max(first, end - skip - limit), end - skip];
  return [first + skip, limit < 0 ? end : Math.min(end, first + skip + limit)];
}
