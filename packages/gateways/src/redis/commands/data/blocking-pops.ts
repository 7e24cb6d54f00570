/** Pops that take several keys or wait for an element. */

import type { Attempt } from '../../connection/blocked-clients.ts';
import { toBinary } from '../../data/keyspace.ts';
import { toClampedInteger, toFloat } from '../../data/numbers.ts';
import { Double, ErrorReply, NULL_ARRAY, type Reply } from '../../resp/reply.ts';
import { COST_MAX, ELEMENT_WRITE } from '../../work/cost.ts';
import { countedKeys } from '../arguments/counted-keys.ts';
import { type Command, type CommandContext, type Commands, syntaxError } from '../command.ts';
import { type End, endOf, move, popItems } from './lists.ts';
import { popScored } from './sorted-sets.ts';

type Ends = { readonly list: End; readonly zset: 'min' | 'max' };
type Pop<T extends keyof Ends> = (key: string, context: CommandContext, end: Ends[T]) => Promise<Reply>;

const popItem: Pop<'list'> = (key, { keyspace }, end) =>
  keyspace.edit(key, (edit) => [key, popItems(edit, 1, end)[0]!]);

const popMember: Pop<'zset'> = (key, { keyspace }, end) =>
  keyspace.edit(key, (edit) => {
    const [member, score] = popScored(edit, 1, end)[0]!;
    return [key, member, new Double(score)];
  });

/** Defines a command of the form `key [key …] timeout`. */
const blockingPop = <T extends keyof Ends>(type: T, end: Ends[T], pop: Pop<T>): Command => ({
  arity: -3,
  blocksConnection: true,
  run: (args, context) => {
    const keys = args.slice(0, -1).map(toBinary);
    return attemptOrBlock(
      context,
      keys,
      toTimeoutSeconds(args.at(-1)!),
      popFirstNonEmpty(type, keys, context, end, pop),
    );
  },
});

/**
 * Defines a command of the form `numkeys key [key …] LEFT|RIGHT|MIN|MAX [COUNT n]`. With `blocks`, a timeout comes
 * first.
 */
const multiPop = (type: keyof Ends, blocks: boolean): Command => ({
  arity: blocks ? -5 : -4,
  blocksConnection: blocks,
  cost: (args, { sizeOf }) => {
    const { keys, rest } = countedKeys(blocks ? args.slice(1) : args);
    const largest = keys.reduce((size, key) => Math.max(size, sizeOf(key)), 0);
    return Math.min(largest, rest[2] === undefined ? 0 : toClampedInteger(rest[2])) * ELEMENT_WRITE;
  },
  run: (args, context) => {
    const { keys, rest } = countedKeys(blocks ? args.slice(1) : args);
    const [where, option, given, ...extra] = rest;
    if (where === undefined || extra.length > 0 || (option !== undefined && toBinary(option).toUpperCase() !== 'COUNT'))
      throw syntaxError();
    // A list can grow while the command is blocked, after its cost was checked.
    const count = Math.min(COST_MAX / ELEMENT_WRITE, option === undefined ? 1 : toClampedInteger(given ?? option));
    if (count < 1) throw new ErrorReply('ERR count should be greater than 0');
    const names = keys.map(toBinary);
    const attempt =
      type === 'list'
        ? popFirstNonEmpty('list', names, context, endOf(where), (key, { keyspace }, end) =>
            keyspace.edit(key, (edit) => [key, popItems(edit, count, end)]),
          )
        : popFirstNonEmpty('zset', names, context, scoreEndOf(where), (key, { keyspace }, end) =>
            keyspace.edit(key, (edit) => [
              key,
              popScored(edit, count, end).map(([member, score]) => [member, new Double(score)]),
            ]),
          );
    return blocks ? attemptOrBlock(context, names, toTimeoutSeconds(args[0]!), attempt) : (attempt() ?? NULL_ARRAY);
  },
});

export const blockingPops: Commands = {
  BLPOP: blockingPop('list', 'left', popItem),
  BRPOP: blockingPop('list', 'right', popItem),
  BZPOPMIN: blockingPop('zset', 'min', popMember),
  BZPOPMAX: blockingPop('zset', 'max', popMember),
  LMPOP: multiPop('list', false),
  BLMPOP: multiPop('list', true),
  ZMPOP: multiPop('zset', false),
  BZMPOP: multiPop('zset', true),
  BLMOVE: {
    arity: 6,
    blocksConnection: true,
    run: ([from, to, source, target, time], context) =>
      blockingMove(context, from!, to!, endOf(source!), endOf(target!), time!),
  },
  BRPOPLPUSH: {
    arity: 4,
    blocksConnection: true,
    run: ([from, to, time], context) => blockingMove(context, from!, to!, 'right', 'left', time!),
  },
};

function scoreEndOf(word: Uint8Array): 'min' | 'max' {
  const end = toBinary(word).toLowerCase();
  if (end !== 'min' && end !== 'max') throw syntaxError();
  return end;
}

function toTimeoutSeconds(bytes: Uint8Array): number {
  const seconds = toFloat(bytes);
  if (seconds < 0) throw new ErrorReply('ERR timeout is negative');
  if (!Number.isSafeInteger(Math.ceil(seconds * 1000))) throw new ErrorReply('ERR timeout is out of range');
  return seconds;
}

function popFirstNonEmpty<T extends keyof Ends>(
  type: T,
  keys: readonly string[],
  context: CommandContext,
  end: Ends[T],
  pop: Pop<T>,
): Attempt {
  return (among = keys) => {
    const found = among.find((key) => context.keyspace.read(key).is(type));
    return found === undefined ? undefined : pop(found, context, end);
  };
}

/** Commands cannot block inside a transaction, so there the reply is `none`. */
function attemptOrBlock(
  context: CommandContext,
  keys: readonly string[],
  seconds: number,
  attempt: Attempt,
  none: Reply = NULL_ARRAY,
): Reply | Promise<Reply> {
  const popped = attempt();
  if (popped !== undefined || context.transaction.isRunning) return popped ?? none;
  return context.waitFor(keys, attempt, seconds * 1000, NULL_ARRAY);
}

function blockingMove(
  context: CommandContext,
  from: Uint8Array,
  to: Uint8Array,
  source: End,
  target: End,
  time: Uint8Array,
): Reply | Promise<Reply> {
  const key = toBinary(from);
  const attempt: Attempt = () =>
    context.keyspace.read(key).is('list') ? move(context, from, to, source, target) : undefined;
  return attemptOrBlock(context, [key], toTimeoutSeconds(time), attempt, null);
}
