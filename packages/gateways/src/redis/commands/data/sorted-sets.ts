import { nameOf } from '../../data/keyspace.ts';
import { clampedOf, numberOf } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import type { ValueEdit } from '../../data/value-edit.ts';
import { formatNumber } from '../../resp/format-number.ts';
import { Double, NO_LIST, Refusal, type Reply } from '../../resp/reply.ts';
import { drawMany, drawOne } from '../arguments/random-elements.ts';
import { scanInside } from '../arguments/scan.ts';
import { type Caller, type Commands, NOT_ALONE, syntaxError } from '../command.ts';

export const sortedSets: Commands = {
  ZADD: {
    arity: -4,
    needsCore: ([, ...args]) => optionsOf(args).some((option) => !OPTIONS.includes(option)),
    run: add,
  },
  ZINCRBY: {
    arity: 4,
    run: ([key, by, member], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => new Double(edit.addToScore(nameOf(member!), numberOf(by!)))),
  },
  ZREM: {
    arity: -3,
    run: ([key, ...members], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const { value } = edit;
        const gone = new Set(members.map(nameOf).filter((member) => value.score(member) !== undefined));
        for (const member of gone) edit.removeScore(member);
        return gone.size;
      }),
  },
  ZSCORE: {
    arity: 3,
    run: ([key, member], { keyspace }) => scoreOrNull(keyspace.read(nameOf(key!)).score(nameOf(member!))),
  },
  ZMSCORE: {
    arity: -3,
    run: ([key, ...members], { keyspace }) => {
      const value = keyspace.read(nameOf(key!));
      return members.map((member) => scoreOrNull(value.score(nameOf(member))));
    },
  },
  ZCARD: { arity: 2, run: ([key], caller) => scoresOf(caller, key!).size },
  ZRANK: { arity: -3, run: (args, caller) => rank(args, caller, (at) => at) },
  ZREVRANK: { arity: -3, run: (args, caller) => rank(args, caller, (at, size) => size - 1 - at) },
  ZPOPMIN: { arity: -2, run: (args, caller) => pop(args, caller, 'min') },
  ZPOPMAX: { arity: -2, run: (args, caller) => pop(args, caller, 'max') },
  ZRANDMEMBER: {
    arity: -2,
    run: ([key, count, option, ...more], caller) => {
      const withScores = option !== undefined && nameOf(option).toUpperCase() === 'WITHSCORES';
      if (more.length > 0 || (option !== undefined && !withScores)) throw syntaxError();
      const scores = scoresOf(caller, key!);
      if (count === undefined) return drawOne(caller, scores)?.[0] ?? null;
      return shown(drawMany(caller, scores, count), withScores, caller);
    },
  },
  ZSCAN: {
    arity: -3,
    run: (args, { keyspace }) =>
      scanInside(args, keyspace, 'zset', (value, name) => [name, formatNumber(value.score(name)!)]),
  },
};

export const scoresOf = ({ keyspace }: Caller, key: Uint8Array): SortedList<Scored> =>
  keyspace.read(nameOf(key)).order('zset');

const scoreOrNull = (score: number | undefined): Reply => (score === undefined ? null : new Double(score));

/** Pairs in RESP3, one after the other in RESP2. */
export function shown(scores: readonly Scored[], withScores: boolean, { version }: Caller): Reply {
  if (!withScores) return scores.map(([member]) => member);
  const pairs = scores.map(([member, score]) => [member, new Double(score)]);
  return version === 3 ? pairs : pairs.flat();
}

const OPTIONS = ['XX', 'CH', 'INCR'];
const NOT_COMPARED =
  'ERR the least or the greatest cannot be kept where every node writes by itself: read the score first, or keep a member for each';

function add([key, ...args]: readonly Uint8Array[], { keyspace }: Caller): Promise<Reply> {
  const given = optionsOf(args);
  const options = new Set(given);
  args.splice(0, given.length);
  if (options.has('NX')) throw new Refusal(NOT_ALONE);
  if ([...options].some((option) => !OPTIONS.includes(option))) throw new Refusal(NOT_COMPARED);
  if (args.length % 2 !== 0 || args.length === 0) throw syntaxError();
  const scored = Array.from(
    { length: args.length / 2 },
    (_, i): Scored => [nameOf(args[2 * i + 1]!), numberOf(args[2 * i]!)],
  );
  const counts = options.has('INCR');
  if (counts && scored.length > 1) throw new Refusal('ERR INCR takes one score and one member');
  return keyspace.edit(nameOf(key!), (edit) => {
    const { value } = edit;
    const wanted = options.has('XX') ? scored.filter(([member]) => value.score(member) !== undefined) : scored;
    if (counts) return wanted[0] === undefined ? null : new Double(edit.addToScore(...wanted[0]));
    const scores = new Map(wanted.map(([member]) => [member, value.score(member)]));
    let counted = 0;
    for (const [member, score] of wanted) {
      const before = scores.get(member);
      if (before === undefined || (options.has('CH') && before !== score)) counted += 1;
      scores.set(member, score);
      // Also when it has that score: who removes it elsewhere at this moment has not seen this.
      edit.setScore(member, score);
    }
    return counted;
  });
}

function rank(
  [key, member, option, ...more]: readonly Uint8Array[],
  caller: Caller,
  of: (at: number, size: number) => number,
): Reply {
  const withScore = option !== undefined && nameOf(option).toUpperCase() === 'WITHSCORE';
  if (more.length > 0 || (option !== undefined && !withScore)) throw syntaxError();
  const name = nameOf(member!);
  const score = caller.keyspace.read(nameOf(key!)).score(name);
  if (score === undefined) return withScore ? NO_LIST : null;
  const scores = scoresOf(caller, key!);
  const at = scores.countBefore(([other, its]) => its < score || (its === score && other < name));
  const found = of(at, scores.size);
  return withScore ? [found, new Double(score)] : found;
}

function pop([key, count, ...more]: readonly Uint8Array[], caller: Caller, end: 'min' | 'max'): Promise<Reply> {
  if (more.length > 0) throw syntaxError();
  const most = count === undefined ? 1 : clampedOf(count);
  if (most < 0) throw new Refusal('ERR value is out of range, must be positive');
  return caller.keyspace.edit(nameOf(key!), (edit) => {
    const taken = takeScored(edit, most, end);
    // One pair alone is not in a list of pairs.
    const isOne = count === undefined && caller.version === 3;
    return isOne ? taken.flatMap(([member, score]) => [member, new Double(score)]) : shown(taken, true, caller);
  });
}

/** At most so many members from one end, the outermost first. */
export function takeScored(edit: ValueEdit, most: number, end: 'min' | 'max'): Scored[] {
  const scores = edit.value.order('zset');
  const taken = end === 'min' ? scores.slice(0, most) : scores.slice(scores.size - most, most).reverse();
  for (const [member] of taken) edit.removeScore(member);
  return taken;
}

/** Those of `ZADD`, which stand before the first score. */
function optionsOf(args: readonly Uint8Array[]): string[] {
  const end = args.findIndex((arg) => !/^(NX|XX|GT|LT|CH|INCR)$/i.test(nameOf(arg)));
  return args.slice(0, end < 0 ? args.length : end).map((arg) => nameOf(arg).toUpperCase());
}
