import { nameOf } from '../../data/keyspace.ts';
import { indexOf } from '../../data/list-positions.ts';
import { clampedOf } from '../../data/numbers.ts';
import type { Scored } from '../../data/order-cache.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import type { Value } from '../../data/value.ts';
import type { ValueEdit } from '../../data/value-edit.ts';
import { NO_LIST, OK, Refusal, type Reply } from '../../resp/reply.ts';
import { spanOf, within } from '../arguments/ranges.ts';
import { type Caller, type Commands, syntaxError } from '../command.ts';

/** Where things are put, and taken from. */
export type End = 'left' | 'right';

export const lists: Commands = {
  LPUSH: { arity: -3, run: (args, caller) => push(args, caller, 'left', false) },
  RPUSH: { arity: -3, run: (args, caller) => push(args, caller, 'right', false) },
  LPUSHX: { arity: -3, run: (args, caller) => push(args, caller, 'left', true) },
  RPUSHX: { arity: -3, run: (args, caller) => push(args, caller, 'right', true) },
  LPOP: { arity: -2, run: (args, caller) => pop(args, caller, 'left') },
  RPOP: { arity: -2, run: (args, caller) => pop(args, caller, 'right') },
  LLEN: { arity: 2, run: ([key], { keyspace }) => placesOf(keyspace.read(nameOf(key!))).size },
  LRANGE: {
    arity: 4,
    run: ([key, from, to], { keyspace }) => {
      const value = keyspace.read(nameOf(key!));
      return within(placesOf(value), from!, to!).map(([place]) => value.item(place));
    },
  },
  LINDEX: {
    arity: 3,
    run: ([key, index], { keyspace }) => {
      const value = keyspace.read(nameOf(key!));
      const found = placesOf(value).at(clampedOf(index!));
      return found === undefined ? null : value.item(found[0]);
    },
  },
  LPOS: { arity: -3, run: positions },
  LSET: {
    arity: 4,
    run: ([key, index, item], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const places = placesOf(edit.value);
        if (places.size === 0) throw new Refusal('ERR no such key');
        const found = places.at(clampedOf(index!));
        if (found === undefined) throw new Refusal('ERR index out of range');
        edit.setItem(found[0], item!);
        return OK;
      }),
  },
  LINSERT: {
    arity: 5,
    run: ([key, where, pivot, item], { keyspace }) => {
      const side = nameOf(where!).toUpperCase();
      if (side !== 'BEFORE' && side !== 'AFTER') throw syntaxError();
      return keyspace.edit(nameOf(key!), (edit) => insert(edit, side, nameOf(pivot!), item!));
    },
  },
  LREM: {
    arity: 4,
    run: ([key, count, item], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const most = clampedOf(count!);
        const gone = equalTo(edit.value, nameOf(item!), most || Number.POSITIVE_INFINITY);
        for (const [place] of gone) edit.removeItem(place);
        return gone.length;
      }),
  },
  LTRIM: {
    arity: 4,
    run: ([key, from, to], { keyspace }) =>
      keyspace.edit(nameOf(key!), (edit) => {
        const places = placesOf(edit.value);
        const [first, end] = spanOf(places.size, from!, to!);
        const gone = [...places.slice(0, first), ...places.slice(end, places.size - end)];
        for (const [place] of gone) edit.removeItem(place);
        return OK;
      }),
  },
  LMOVE: {
    arity: 5,
    run: ([from, to, source, target], caller) => move(caller, from!, to!, endOf(source!), endOf(target!)),
  },
  RPOPLPUSH: { arity: 3, run: ([from, to], caller) => move(caller, from!, to!, 'right', 'left') },
};

const placesOf = (value: Value): SortedList<Scored> => value.order('list');

export function endOf(word: Uint8Array): End {
  const end = nameOf(word).toLowerCase();
  if (end !== 'left' && end !== 'right') throw syntaxError();
  return end;
}

function push(
  [key, ...items]: readonly Uint8Array[],
  { keyspace }: Caller,
  end: End,
  ifThere: boolean,
): Promise<Reply> {
  return keyspace.edit(nameOf(key!), (edit) => (ifThere && !edit.value.is('list') ? 0 : put(edit, items, end)));
}

function put(edit: ValueEdit, items: readonly Uint8Array[], end: End): number {
  const places = placesOf(edit.value);
  const [step, last] = end === 'left' ? [-1, places.at(0)] : [1, places.at(-1)];
  const first = last === undefined ? 0 : indexOf(last[0]) + step;
  const length = places.size + items.length;
  const inOrder = end === 'left' ? items.toReversed() : items;
  for (const [at, place] of edit.placesAt(first, items.length).entries()) edit.setItem(place, inOrder[at]!);
  return length;
}

function pop([key, count, ...more]: readonly Uint8Array[], { keyspace }: Caller, end: End): Promise<Reply> {
  if (more.length > 0) throw syntaxError();
  const most = count === undefined ? 1 : clampedOf(count);
  if (most < 0) throw new Refusal('ERR value is out of range, must be positive');
  return keyspace.edit(nameOf(key!), (edit) => {
    if (!edit.value.is('list')) return count === undefined ? null : NO_LIST;
    const taken = take(edit, most, end);
    return count === undefined ? taken[0]! : taken;
  });
}

/** At most so many items from one end, the outermost first. */
export function take(edit: ValueEdit, most: number, end: End): Uint8Array[] {
  const { value } = edit;
  const places = placesOf(value);
  const taken = end === 'left' ? places.slice(0, most) : places.slice(places.size - most, most).reverse();
  return taken.map(([place]) => {
    const item = value.item(place);
    edit.removeItem(place);
    return item;
  });
}

/** From the end of one list to one of another, or of the same. */
export async function move(
  { keyspace }: Caller,
  from: Uint8Array,
  to: Uint8Array,
  source: End,
  target: End,
): Promise<Uint8Array | null> {
  const [first, second] = [nameOf(from), nameOf(to)];
  if (!keyspace.read(first).is('list')) return null;
  keyspace.read(second).is('list');
  if (first === second)
    return keyspace.edit(first, (edit) => {
      const { value } = edit;
      const [place] = placesOf(value).at(source === 'left' ? 0 : -1)!;
      const item = value.item(place);
      // First in, then out: a list of one item is there all the while.
      put(edit, [item], target);
      edit.removeItem(place);
      return item;
    });
  let item: Uint8Array | undefined;
  const taken = keyspace.edit(first, (edit) => {
    [item] = take(edit, 1, source);
  });
  const given = keyspace.edit(second, (edit) => put(edit, [item!], target));
  await Promise.all([taken, given]);
  return item!;
}

function insert(edit: ValueEdit, side: 'BEFORE' | 'AFTER', pivot: string, item: Uint8Array): number {
  const { value } = edit;
  const places = placesOf(value);
  if (places.size === 0) return 0;
  const at = equalTo(value, pivot, 1)[0]?.[1];
  if (at === undefined) return -1;
  const next = side === 'AFTER' ? at + 1 : at;
  const length = places.size + 1;
  if (next === 0) put(edit, [item], 'left');
  else edit.setItem(edit.placeBetween(places.at(next - 1)![0], places.at(next)?.[0]), item);
  return length;
}

function positions([key, item, ...rest]: readonly Uint8Array[], { keyspace }: Caller): Reply {
  const options = { RANK: 1, COUNT: undefined as number | undefined, MAXLEN: 0 };
  for (let at = 0; at < rest.length; at += 2) {
    const name = nameOf(rest[at]!).toUpperCase();
    if (!(name in options) || rest[at + 1] === undefined) throw syntaxError();
    const given = clampedOf(rest[at + 1]!);
    if (name === 'RANK' ? given === 0 : given < 0)
      throw new Refusal(
        name === 'RANK'
          ? 'ERR RANK must not be 0: 1 is the first match, -1 the last'
          : `ERR ${name} must not be below 0`,
      );
    options[name as keyof typeof options] = given;
  }
  const { RANK: rank, COUNT: count, MAXLEN: most } = options;
  const value = keyspace.read(nameOf(key!));
  const passed = Math.abs(rank) - 1;
  const wanted = count === 0 ? Number.POSITIVE_INFINITY : passed + (count ?? 1);
  const found = equalTo(value, nameOf(item!), Math.sign(rank) * wanted, most)
    .slice(passed)
    .map(([, at]) => at);
  return count === undefined ? (found[0] ?? null) : found;
}

/** Places and indexes of the first `count` such items, from the end if that is below 0; `among` so many, or all for 0. */
function equalTo(value: Value, item: string, count: number, among: number = 0): (readonly [string, number])[] {
  const found: (readonly [string, number])[] = [];
  let seen = 0;
  for (const [[place], at] of placesOf(value).from(count < 0 ? 'last' : 'first')) {
    if (nameOf(value.item(place)) === item) found.push([place, at]);
    if (found.length === Math.abs(count) || ++seen === among) break;
  }
  return found;
}
