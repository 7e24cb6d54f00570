import { randomBelow, randomSample } from '@quorate/patterns/base';
import { toClampedInteger } from '../../data/numbers.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import type { Command, CommandContext } from '../command.ts';

const LOOKUPS_MAX = 1000;

/** Returns the cost function of a command whose arguments are a key and an optional count of random elements. */
export const sampleCost =
  (weight: number): NonNullable<Command['cost']> =>
  ([key, count], { sizeOf }) => {
    const wanted = count === undefined ? 0 : toClampedInteger(count);
    // With a negative count elements may repeat, so the size of the collection does not limit the reply.
    return weight * (wanted < 0 && weight === 1 ? -wanted : Math.max(0, Math.min(wanted, sizeOf(key!))));
  };

/** Returns undefined if the list is empty. */
export function randomElement<T>({ random }: CommandContext, list: SortedList<T>): T | undefined {
  return list.size === 0 ? undefined : list.at(randomBelow(random, list.size));
}

/** Returns distinct random elements. With a negative count, they may repeat. */
export function randomElements<T>(context: CommandContext, list: SortedList<T>, count: Uint8Array): T[] {
  const limit = toClampedInteger(count);
  if (list.size === 0) return [];
  if (limit * 4 > list.size) return randomSample(context.random, list.items, limit);
  const draw = (): number => randomBelow(context.random, list.size);
  const distinct = new Set<number>();
  while (distinct.size < limit) distinct.add(draw());
  const indexes = limit < 0 ? Array.from({ length: -limit }, draw) : [...distinct];
  // Each `at` walks the list's chunks, so one copy is cheaper than many of them.
  const source = indexes.length > LOOKUPS_MAX ? list.items : list;
  return indexes.map((at) => source.at(at)!);
}
