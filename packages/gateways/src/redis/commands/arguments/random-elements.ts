import { randomBelow, randomSample } from '@quorate/patterns/base';
import { toClampedInteger } from '../../data/numbers.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import { ErrorReply } from '../../resp/reply.ts';
import type { CommandContext } from '../command.ts';

/** So many at once: where each may come several times, a client could ask for any number. */
const SAMPLE_MAX = 1_000_000;

/** One by lot; undefined when there is none. */
export function randomElement<T>({ random }: CommandContext, list: SortedList<T>): T | undefined {
  return list.size === 0 ? undefined : list.at(randomBelow(random, list.size));
}

/** Some by lot: different ones, or when the count is below 0 any. */
export function randomElements<T>(context: CommandContext, list: SortedList<T>, count: Uint8Array): T[] {
  const limit = toClampedInteger(count);
  if (limit < -SAMPLE_MAX) throw new ErrorReply(`ERR value is out of range: at most ${SAMPLE_MAX} are drawn at once`);
  if (list.size === 0) return [];
  if (limit < 0) return Array.from({ length: -limit }, () => randomElement(context, list)!);
  if (limit * 4 > list.size) return randomSample(context.random, list.items, limit);
  // A few of many: one by one.
  const indexes = new Set<number>();
  while (indexes.size < limit) indexes.add(randomBelow(context.random, list.size));
  return [...indexes].map((at) => list.at(at)!);
}
