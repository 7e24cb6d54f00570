import { randomBelow, randomSample } from '@quorate/patterns/base';
import { clampedOf } from '../../data/numbers.ts';
import type { SortedList } from '../../data/sorted-list.ts';
import { Refusal } from '../../resp/reply.ts';
import type { Caller } from '../command.ts';

/** So many at once: where each may come several times, a client could ask for any number. */
const DRAWN_MAX = 1_000_000;

/** One by lot; undefined when there is none. */
export function drawOne<T>({ random }: Caller, list: SortedList<T>): T | undefined {
  return list.size === 0 ? undefined : list.at(randomBelow(random, list.size));
}

/** Some by lot: different ones, or when the count is below 0 any. */
export function drawMany<T>(caller: Caller, list: SortedList<T>, count: Uint8Array): T[] {
  const most = clampedOf(count);
  if (most < -DRAWN_MAX) throw new Refusal(`ERR value is out of range: at most ${DRAWN_MAX} are drawn at once`);
  if (list.size === 0) return [];
  if (most < 0) return Array.from({ length: -most }, () => drawOne(caller, list)!);
  if (most * 4 > list.size) return randomSample(caller.random, list.items, most);
  // A few of many: one by one.
  const places = new Set<number>();
  while (places.size < most) places.add(randomBelow(caller.random, list.size));
  return [...places].map((at) => list.at(at)!);
}
