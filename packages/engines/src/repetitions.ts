import type { Place } from './lock/lock.ts';
import { Pace } from './pace.ts';

const REPETITIONS_MAX = 32;

const paces = new WeakMap<object, Pace>();

/** A question that was given up may only stand in a long queue, which hundreds who ask again would make ever longer. So those of a coordinator take turns. */
export function repeat<Tx, T>({ lines }: Place<Tx>, ask: () => Promise<T>): Promise<T> {
  if (!paces.has(lines)) paces.set(lines, Object.assign(new Pace(), { size: REPETITIONS_MAX }));
  return paces.get(lines)!.run(ask);
}
