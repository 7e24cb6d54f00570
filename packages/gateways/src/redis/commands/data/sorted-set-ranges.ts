/** Parts of a sorted set: by rank, by score, or by name where all scores are equal. */
import { nameOf } from '../../data/keyspace.ts';
import { clampedOf } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import { Refusal, type Reply } from '../../resp/reply.ts';
import { scoreBound, spanOf } from '../arguments/ranges.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';
import { scoresOf, shown } from './sorted-sets.ts';

type Span = readonly [first: number, end: number];
/** From the least to the greatest. */
type SpanOf = (scores: SortedList<Scored>, least: Uint8Array, most: Uint8Array) => Span;

const byRank: SpanOf = (scores, from, to) => spanOf(scores.size, from, to);

const byScore: SpanOf = (scores, least, most) => {
  const [low, high] = [scoreBound(least), scoreBound(most)];
  return [
    scores.countBefore(([, score]) => (low.isOut ? score <= low.at : score < low.at)),
    scores.countBefore(([, score]) => (high.isOut ? score < high.at : score <= high.at)),
  ];
};

const byName: SpanOf = (scores, least, most) => {
  const [first, end] = [nameBound(least), nameBound(most)];
  return [
    scores.countBefore(([name]) => first(name) < 0 || (first(name) === 0 && least[0] === OUT)),
    scores.countBefore(([name]) => end(name) < 0 || (end(name) === 0 && most[0] === IN)),
  ];
};

const IN = 0x5b;
const OUT = 0x28;

/** How a name stands to `[name`, `(name`, `-` or `+`. */
function nameBound(bytes: Uint8Array): (name: string) => number {
  const [bound, text] = [nameOf(bytes.subarray(1)), nameOf(bytes)];
  if (text === '-') return () => 1;
  if (text === '+') return () => -1;
  if (bytes[0] !== IN && bytes[0] !== OUT) throw new Refusal('ERR min or max not valid string range item');
  return (name) => (name < bound ? -1 : name > bound ? 1 : 0);
}

const count = (spanOf: SpanOf) => ({
  arity: 4,
  run: ([key, least, most]: readonly Uint8Array[], caller: Caller): Reply => {
    const [first, end] = spanOf(scoresOf(caller, key!), least!, most!);
    return Math.max(0, end - first);
  },
});

const removal = (spanOf: SpanOf) => ({
  arity: 4,
  run: ([key, least, most]: readonly Uint8Array[], { keyspace }: Caller): Promise<Reply> =>
    keyspace.edit(nameOf(key!), (edit) => {
      const scores = edit.value.order('zset');
      const gone = part(scores, spanOf(scores, least!, most!));
      for (const [member] of gone) edit.removeScore(member);
      return gone.length;
    }),
});

/** The older commands are `ZRANGE` with these words. */
const older = (...words: readonly string[]) => ({
  arity: -4,
  run: (args: readonly Uint8Array[], caller: Caller): Reply => {
    // Its name says these.
    if (args.slice(3).some((arg) => /^(REV|BYSCORE|BYLEX)$/i.test(nameOf(arg)))) throw syntaxError();
    return range([...args, ...words.map(word)], caller);
  },
});

export const scoreRanges: Commands = {
  ZRANGE: { arity: -4, run: range },
  ZREVRANGE: older('REV'),
  ZRANGEBYSCORE: older('BYSCORE'),
  ZREVRANGEBYSCORE: older('BYSCORE', 'REV'),
  ZRANGEBYLEX: older('BYLEX'),
  ZREVRANGEBYLEX: older('BYLEX', 'REV'),
  ZRANGESTORE: {
    arity: -5,
    run: ([target, source, ...args], caller) => {
      const { found, withScores } = rangeOf([source!, ...args], caller);
      if (withScores) throw syntaxError();
      return storeScores(caller, target!, found);
    },
  },
  ZCOUNT: count(byScore),
  ZLEXCOUNT: count(byName),
  ZREMRANGEBYSCORE: removal(byScore),
  ZREMRANGEBYRANK: removal(byRank),
  ZREMRANGEBYLEX: removal(byName),
};

const word = (text: string): Uint8Array => Uint8Array.from(text, (letter) => letter.charCodeAt(0));

export function storeScores({ keyspace }: Caller, target: Uint8Array, scores: readonly Scored[]): Promise<Reply> {
  return keyspace.edit(nameOf(target), (edit) => {
    edit.clear();
    for (const [member, score] of scores) edit.setScore(member, score);
    return scores.length;
  });
}

function part(scores: SortedList<Scored>, [first, end]: Span): Scored[] {
  return end <= first ? [] : scores.slice(first, end - first);
}

function range(args: readonly Uint8Array[], caller: Caller): Reply {
  const { found, withScores } = rangeOf(args, caller);
  return shown(found, withScores, caller);
}

function rangeOf(
  [key, from, to, ...rest]: readonly Uint8Array[],
  caller: Caller,
): { readonly found: readonly Scored[]; readonly withScores: boolean } {
  const options = new Set<string>();
  let limit: readonly [number, number] | undefined;
  for (let at = 0; at < rest.length; at++) {
    const option = nameOf(rest[at]!).toUpperCase();
    if (option === 'LIMIT' && rest[at + 2] !== undefined) {
      limit = [clampedOf(rest[at + 1]!), clampedOf(rest[at + 2]!)];
      at += 2;
    } else if (['REV', 'BYSCORE', 'BYLEX', 'WITHSCORES'].includes(option)) options.add(option);
    else throw syntaxError();
  }
  const [isBackwards, withScores] = [options.has('REV'), options.has('WITHSCORES')];
  const spanOf = options.has('BYSCORE') ? byScore : options.has('BYLEX') ? byName : byRank;
  if (spanOf === byRank && limit !== undefined)
    throw new Refusal('ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX');
  if (spanOf === byName && withScores)
    throw new Refusal('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  const scores = scoresOf(caller, key!);
  const span = spanOf(scores, ...spanArgs(spanOf === byRank, isBackwards, from!, to!));
  if (spanOf === byRank && isBackwards) {
    const [first, end] = span;
    return { found: part(scores, [scores.size - end, scores.size - first]).reverse(), withScores };
  }
  const [first, end] = limit === undefined ? span : limited(span, limit, isBackwards);
  const found = part(scores, [first, end]);
  return { found: isBackwards ? found.reverse() : found, withScores };
}

/** Backwards a range by score or name has its greatest first. */
const spanArgs = (isRank: boolean, isBackwards: boolean, from: Uint8Array, to: Uint8Array): [Uint8Array, Uint8Array] =>
  isRank || !isBackwards ? [from, to] : [to, from];

function limited([first, end]: Span, [skip, most]: readonly [number, number], isBackwards: boolean): Span {
  if (skip < 0) return [0, 0];
  if (isBackwards) return [most < 0 ? first : Math.max(first, end - skip - most), end - skip];
  return [first + skip, most < 0 ? end : Math.min(end, first + skip + most)];
}
