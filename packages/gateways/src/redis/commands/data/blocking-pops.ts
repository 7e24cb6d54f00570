/** What takes from lists and sorted sets, and waits when there is nothing. */

import type { Attempt } from '../../connection/blocked-clients.ts';
import { nameOf } from '../../data/keyspace.ts';
import { clampedOf, numberOf } from '../../data/numbers.ts';
import { Double, NO_LIST, Refusal, type Reply } from '../../resp/reply.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { type Caller, type Command, type Commands, syntaxError } from '../command.ts';
import { type End, endOf, move, take } from './lists.ts';
import { takeScored } from './sorted-sets.ts';

type Ends = { readonly list: End; readonly zset: 'min' | 'max' };
type Taking<T extends keyof Ends> = (key: string, caller: Caller, end: Ends[T]) => Promise<Reply>;

const takeOne: Taking<'list'> = (key, { keyspace }, end) => keyspace.edit(key, (edit) => [key, take(edit, 1, end)[0]!]);

const takeScore: Taking<'zset'> = (key, { keyspace }, end) =>
  keyspace.edit(key, (edit) => {
    const [member, score] = takeScored(edit, 1, end)[0]!;
    return [key, member, new Double(score)];
  });

/** `KEY … TIMEOUT` */
const waitingFor = <T extends keyof Ends>(type: T, end: Ends[T], taking: Taking<T>): Command => ({
  arity: -3,
  isAwaited: true,
  run: (args, caller) => {
    const keys = args.slice(0, -1).map(nameOf);
    return orLater(caller, keys, secondsOf(args.at(-1)!), firstOf(type, keys, caller, end, taking));
  },
});

/** `numkeys KEY … LEFT|RIGHT|MIN|MAX [COUNT n]`; `waits`: after a timeout. */
const several = (type: keyof Ends, waits: boolean): Command => ({
  arity: waits ? -5 : -4,
  ...(waits ? { isAwaited: true } : {}),
  run: (args, caller) => {
    const { keys, rest } = countedKeys(waits ? args.slice(1) : args);
    const [where, option, given, ...more] = rest;
    if (where === undefined || more.length > 0 || (option !== undefined && nameOf(option).toUpperCase() !== 'COUNT'))
      throw syntaxError();
    const count = option === undefined ? 1 : clampedOf(given ?? option);
    if (count < 1) throw new Refusal('ERR count should be greater than 0');
    const names = keys.map(nameOf);
    const attempt =
      type === 'list'
        ? firstOf('list', names, caller, endOf(where), (key, { keyspace }, end) =>
            keyspace.edit(key, (edit) => [key, take(edit, count, end)]),
          )
        : firstOf('zset', names, caller, scoreEndOf(where), (key, { keyspace }, end) =>
            keyspace.edit(key, (edit) => [
              key,
              takeScored(edit, count, end).map(([member, score]) => [member, new Double(score)]),
            ]),
          );
    return waits ? orLater(caller, names, secondsOf(args[0]!), attempt) : (attempt() ?? NO_LIST);
  },
});

export const blocking: Commands = {
  BLPOP: waitingFor('list', 'left', takeOne),
  BRPOP: waitingFor('list', 'right', takeOne),
  BZPOPMIN: waitingFor('zset', 'min', takeScore),
  BZPOPMAX: waitingFor('zset', 'max', takeScore),
  LMPOP: several('list', false),
  BLMPOP: several('list', true),
  ZMPOP: several('zset', false),
  BZMPOP: several('zset', true),
  BLMOVE: {
    arity: 6,
    isAwaited: true,
    run: ([from, to, source, target, time], caller) =>
      moveLater(caller, from!, to!, endOf(source!), endOf(target!), time!),
  },
  BRPOPLPUSH: {
    arity: 4,
    isAwaited: true,
    run: ([from, to, time], caller) => moveLater(caller, from!, to!, 'right', 'left', time!),
  },
};

function scoreEndOf(word: Uint8Array): 'min' | 'max' {
  const end = nameOf(word).toLowerCase();
  if (end !== 'min' && end !== 'max') throw syntaxError();
  return end;
}

function secondsOf(bytes: Uint8Array): number {
  const seconds = numberOf(bytes);
  if (seconds < 0) throw new Refusal('ERR timeout is negative');
  if (!Number.isSafeInteger(Math.ceil(seconds * 1000))) throw new Refusal('ERR timeout is out of range');
  return seconds;
}

function firstOf<T extends keyof Ends>(
  type: T,
  keys: readonly string[],
  caller: Caller,
  end: Ends[T],
  taking: Taking<T>,
): Attempt {
  return (among = keys) => {
    const found = among.find((key) => caller.keyspace.read(key).is(type));
    return found === undefined ? undefined : taking(found, caller, end);
  };
}

/** In a transaction nobody can wait: there the answer is `none`. */
function orLater(
  caller: Caller,
  keys: readonly string[],
  seconds: number,
  attempt: Attempt,
  none: Reply = NO_LIST,
): Reply | Promise<Reply> {
  const taken = attempt();
  if (taken !== undefined || caller.transaction.isRunning) return taken ?? none;
  return caller.waitFor(keys, attempt, seconds * 1000, NO_LIST);
}

function moveLater(
  caller: Caller,
  from: Uint8Array,
  to: Uint8Array,
  source: End,
  target: End,
  time: Uint8Array,
): Reply | Promise<Reply> {
  const key = nameOf(from);
  const attempt: Attempt = () =>
    caller.keyspace.read(key).is('list') ? move(caller, from, to, source, target) : undefined;
  return orLater(caller, [key], secondsOf(time), attempt, null);
}
