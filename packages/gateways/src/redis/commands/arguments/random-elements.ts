import { randomBelow, randomSample } from '@quorate/patterns/base';
import { toClampedInteger } from '../../data/numbers.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import { ErrorReply } from '../../resp/reply.ts';
import type { CommandContext } from '../command.ts';

/** With a negative count elements may repeat, so the size of the collection does not limit the reply. */
const SAMPLE_MAX = 1_000_000;

/** Returns undefined if the list is empty. */
export function randomElement<T>({ random }: CommandContext, list: SortedList<T>): T | undefined {
  return list.size === 0 ? undefined : list.at(randomBelow(random, list.size));
}

/** Returns distinct random elements. With a negative count, they may repeat. */
export function randomElements<T>(context: CommandContext, list: SortedList<T>, count: Uint8Array): T[] {
  const limit = toClampedInteger(count);
  if (limit < -SAMPLE_MAX) throw new ErrorReply(`ERR value is out of range: the count must be at least -${SAMPLE_MAX}`);
  if (list.size === 0) return [];
  if (limit < 0) return Array.from({ length: -limit }, () => randomElement(context, list)!);
  if (limit * 4 > list.size) return randomSample(context.random, list.items, limit);
  // For a small sample, this avoids copying the list.
  const indexes = new Set<number>();
  while (indexes.size < limit) indexes.add(randomBelow(context.random, list.size));
  return [...indexes].map((at) => list.at(at)!);
}
