import { toBinary } from '../../data/keyspace.ts';
import { indexOf } from '../../data/list-positions.ts';
import { toClampedInteger } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import type { Value } from '../../data/value.ts';
import type { ValueEdit } from '../../data/value-edit.ts';
import { ErrorReply, NULL_ARRAY, OK, type Reply } from '../../resp/reply.ts';
import { type Batching, batched, removeElements } from '../../work/batches.ts';
import { ELEMENT_WRITE } from '../../work/cost.ts';
import { runSliced } from '../../work/run-sliced.ts';
import { mapSliced, SliceCounter, type Steps } from '../../work/steps.ts';
import { sampleCost } from '../arguments/random-elements.ts';
import { spanOf, within } from '../arguments/ranges.ts';
import { type Command, type CommandContext, type Commands, syntaxError } from '../command.ts';

/** One end of a list. */
export type End = 'left' | 'right';

const ATOMIC_SEARCH_MAX = 10_000;
const PUSH_BATCHING: Batching = { weight: ELEMENT_WRITE, combine: 'last' };

export const lists: Commands = {
  LPUSH: batched(PUSH_BATCHING, { arity: -3, run: (args, context) => push(args, context, 'left', false) }),
  RPUSH: batched(PUSH_BATCHING, { arity: -3, run: (args, context) => push(args, context, 'right', false) }),
  LPUSHX: batched(PUSH_BATCHING, { arity: -3, run: (args, context) => push(args, context, 'left', true) }),
  RPUSHX: batched(PUSH_BATCHING, { arity: -3, run: (args, context) => push(args, context, 'right', true) }),
  LPOP: { arity: -2, cost: sampleCost(ELEMENT_WRITE), run: (args, context) => pop(args, context, 'left') },
  RPOP: { arity: -2, cost: sampleCost(ELEMENT_WRITE), run: (args, context) => pop(args, context, 'right') },
  LLEN: { arity: 2, run: ([key], { keyspace }) => positionsOf(keyspace.read(toBinary(key!))).size },
  LRANGE: {
    arity: 4,
    isSliced: true,
    cost: ([key, from, to], { sizeOf }) => {
      const [first, end] = spanOf(sizeOf(key!), from!, to!);
      return end - first;
    },
    run: ([key, from, to], context) => {
      const value = context.keyspace.read(toBinary(key!));
      return runSliced(
        context,
        mapSliced(within(positionsOf(value), from!, to!), ([position]) => value.item(position)),
      );
    },
  },
  LINDEX: {
    arity: 3,
    run: ([key, index], { keyspace }) => {
      const value = keyspace.read(toBinary(key!));
      const found = positionsOf(value).at(toClampedInteger(index!));
      return found === undefined ? null : value.item(found[0]);
    },
  },
  LPOS: searching(-3, lpos),
  LSET: {
    arity: 4,
    run: ([key, index, item], { keyspace }) =>
      keyspace.edit(toBinary(key!), (edit) => {
        const positions = positionsOf(edit.value);
        if (positions.size === 0) throw new ErrorReply('ERR no such key');
        const found = positions.at(toClampedInteger(index!));
        if (found === undefined) throw new ErrorReply('ERR index out of range');
        edit.setItem(found[0], item!);
        return OK;
      }),
  },
  LINSERT: searching(5, linsert),
  LREM: searching(4, lrem),
  LTRIM: {
    arity: 4,
    isSliced: true,
    cost: ([key, from, to], { keyspace }) => {
      const { size } = positionsOf(keyspace.read(toBinary(key!)));
      const [first, end] = spanOf(size, from!, to!);
      return (size - (end - first)) * ELEMENT_WRITE;
    },
    run: (args, context) => runSliced(context, ltrim(args, context)),
  },
  LMOVE: {
    arity: 5,
    run: ([from, to, source, target], context) => move(context, from!, to!, endOf(source!), endOf(target!)),
  },
  RPOPLPUSH: { arity: 3, run: ([from, to], context) => move(context, from!, to!, 'right', 'left') },
};

const positionsOf = (value: Value): SortedList<Scored> => value.order('list');

export function endOf(word: Uint8Array): End {
  const end = toBinary(word).toLowerCase();
  if (end !== 'left' && end !== 'right') throw syntaxError();
  return end;
}

function push(
  [key, ...items]: readonly Uint8Array[],
  { keyspace }: CommandContext,
  end: End,
  onlyIfExists: boolean,
): Promise<Reply> {
  return keyspace.edit(toBinary(key!), (edit) =>
    onlyIfExists && !edit.value.is('list') ? 0 : pushItems(edit, items, end),
  );
}

function pushItems(edit: ValueEdit, items: readonly Uint8Array[], end: End): number {
  const positions = positionsOf(edit.value);
  const [step, last] = end === 'left' ? [-1, positions.at(0)] : [1, positions.at(-1)];
  const first = last === undefined ? 0 : indexOf(last[0]) + step;
  const length = positions.size + items.length;
  const inOrder = end === 'left' ? items.toReversed() : items;
  for (const [at, position] of edit.positionsAt(first, items.length).entries()) edit.setItem(position, inOrder[at]!);
  return length;
}

function pop([key, count, ...extra]: readonly Uint8Array[], { keyspace }: CommandContext, end: End): Promise<Reply> {
  if (extra.length > 0) throw syntaxError();
  const limit = count === undefined ? 1 : toClampedInteger(count);
  if (limit < 0) throw new ErrorReply('ERR value is out of range, must be positive');
  return keyspace.edit(toBinary(key!), (edit) => {
    if (!edit.value.is('list')) return count === undefined ? null : NULL_ARRAY;
    const popped = popItems(edit, limit, end);
    return count === undefined ? popped[0]! : popped;
  });
}

/** Removes and returns up to `limit` items, the outermost first. */
export function popItems(edit: ValueEdit, limit: number, end: End): Uint8Array[] {
  const { value } = edit;
  const positions = positionsOf(value);
  const popped = end === 'left' ? positions.slice(0, limit) : positions.slice(positions.size - limit, limit).reverse();
  return popped.map(([position]) => {
    const item = value.item(position);
    edit.removeItem(position);
    return item;
  });
}

/** Moves one item between two lists, or within one. */
export async function move(
  { keyspace }: CommandContext,
  from: Uint8Array,
  to: Uint8Array,
  source: End,
  target: End,
): Promise<Uint8Array | null> {
  const [first, second] = [toBinary(from), toBinary(to)];
  if (!keyspace.read(first).is('list')) return null;
  keyspace.read(second).is('list');
  if (first === second)
    return keyspace.edit(first, (edit) => {
      const { value } = edit;
      const [position] = positionsOf(value).at(source === 'left' ? 0 : -1)!;
      const item = value.item(position);
      // Push before removing, so that a list of one item keeps its key and expiry.
      pushItems(edit, [item], target);
      edit.removeItem(position);
      return item;
    });
  let item: Uint8Array | undefined;
  const popped = keyspace.edit(first, (edit) => {
    [item] = popItems(edit, 1, source);
  });
  const pushed = keyspace.edit(second, (edit) => pushItems(edit, [item!], target));
  await Promise.all([popped, pushed]);
  return item!;
}

/** Defines a command that searches a list, in slices if it is long. */
function searching(
  arity: number,
  steps: (args: readonly Uint8Array[], context: CommandContext) => Steps<Reply | Promise<Reply>>,
): Command {
  return {
    arity,
    isSliced: true,
    cost: ([key], { sizeOf }) => sizeOf(key!),
    run: (args, context) => runSliced(context, steps(args, context)),
  };
}

/** Removes the items that `snapshot` has at these positions, unless they have been replaced since. */
function removeItems(
  context: CommandContext,
  key: string,
  snapshot: Value,
  items: readonly Scored[],
): Steps<Promise<number>> {
  return removeElements(context, key, items, (edit, [position]) => {
    if (!edit.value.hasItem(position, snapshot.item(position))) return false;
    edit.removeItem(position);
    return true;
  });
}

function* ltrim([key, from, to]: readonly Uint8Array[], context: CommandContext): Steps<Promise<Reply>> {
  const value = context.keyspace.read(toBinary(key!));
  const positions = positionsOf(value);
  const [first, end] = spanOf(positions.size, from!, to!);
  const outside = positions.slice(0, first).concat(positions.slice(end, positions.size - end));
  return (yield* removeItems(context, toBinary(key!), value, outside)).then(() => OK);
}

function* lrem([key, count, item]: readonly Uint8Array[], context: CommandContext): Steps<Promise<number>> {
  const limit = toClampedInteger(count!) || Number.POSITIVE_INFINITY;
  const value = context.keyspace.read(toBinary(key!));
  return yield* removeItems(context, toBinary(key!), value, yield* findItems(value, item!, limit));
}

function* linsert(
  [key, where, pivot, item]: readonly Uint8Array[],
  { keyspace }: CommandContext,
): Steps<Promise<number>> {
  const side = toBinary(where!).toUpperCase();
  if (side !== 'BEFORE' && side !== 'AFTER') throw syntaxError();
  const name = toBinary(key!);
  let found: string | undefined;
  // The pivot can be removed during a sliced search.
  do found = (yield* findItems(keyspace.read(name), pivot!, 1))[0]?.[0];
  while (found !== undefined && !keyspace.read(name).hasItem(found, pivot!));
  return keyspace.edit(name, (edit) => {
    const positions = positionsOf(edit.value);
    if (found === undefined) return positions.size === 0 ? 0 : -1;
    const next = positions.countBefore(([position]) => position < found) + (side === 'AFTER' ? 1 : 0);
    const length = positions.size + 1;
    if (next === 0) pushItems(edit, [item!], 'left');
    else edit.setItem(edit.positionBetween(positions.at(next - 1)![0], positions.at(next)?.[0]), item!);
    return length;
  });
}

function* lpos([key, item, ...rest]: readonly Uint8Array[], { keyspace }: CommandContext): Steps<Reply> {
  const options = { RANK: 1, COUNT: undefined as number | undefined, MAXLEN: 0 };
  for (let at = 0; at < rest.length; at += 2) {
    const name = toBinary(rest[at]!).toUpperCase();
    if (!(name in options) || rest[at + 1] === undefined) throw syntaxError();
    const given = toClampedInteger(rest[at + 1]!);
    if (name === 'RANK' ? given === 0 : given < 0)
      throw new ErrorReply(
        name === 'RANK'
          ? "ERR RANK can't be zero: use 1 for the first match, or -1 for the last"
          : `ERR ${name} can't be negative`,
      );
    options[name as keyof typeof options] = given;
  }
  const { RANK: rank, COUNT: count, MAXLEN: limit } = options;
  const value = keyspace.read(toBinary(key!));
  const skipped = Math.abs(rank) - 1;
  const wanted = count === 0 ? Number.POSITIVE_INFINITY : skipped + (count ?? 1);
  const found = (yield* findItems(value, item!, Math.sign(rank) * wanted, limit)).slice(skipped).map(([, at]) => at);
  return count === undefined ? (found[0] ?? null) : found;
}

/**
 * Returns the positions and indexes of the first `count` matches, searching from the tail if `count` is negative.
 * `among` limits the items compared; 0 means all.
 */
function* findItems(value: Value, item: Uint8Array, count: number, among: number = 0): Steps<Scored[]> {
  const order = positionsOf(value);
  const { size } = order;
  const found: Scored[] = [];
  const slice = new SliceCounter();
  let copy: Scored[] | undefined;
  // A search that is cheap enough stays atomic. A longer one continues on a copy, because the order can change.
  for (const [[live], index] of order.from(count < 0 ? 'last' : 'first')) {
    const seen = count < 0 ? size - 1 - index : index;
    if (seen === ATOMIC_SEARCH_MAX) {
      copy = order.items;
      break;
    }
    if (isLast(live, index, seen)) break;
  }
  for (let seen = ATOMIC_SEARCH_MAX; copy !== undefined && seen < size; seen++) {
    const index = count < 0 ? size - 1 - seen : seen;
    if (isLast(copy[index]![0], index, seen)) break;
    if (slice.add()) yield;
  }
  return found;

  /** Compares one item, and returns whether the search is over. */
  function isLast(position: string, index: number, seen: number): boolean {
    const candidate = value.item(position);
    if (candidate.length === item.length && Buffer.compare(candidate, item) === 0) found.push([position, index]);
    return found.length === Math.abs(count) || seen + 1 === among;
  }
}
