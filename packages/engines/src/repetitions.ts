import type { Place } from './lock/lock.ts';
import { Pace } from './pace.ts';
import { endOf } from './settled.ts';

const REPETITIONS_MAX = 32;

const paces = new WeakMap<object, Pace>();

/** A question that was given up may only stand in a long queue, which hundreds who ask again would make ever longer. So those of a coordinator take turns. */
export async function repeat<Tx, T>({ lines }: Place<Tx>, ask: () => Promise<T>): Promise<T> {
  if (!paces.has(lines)) paces.set(lines, Object.assign(new Pace(), { size: REPETITIONS_MAX }));
  const end = await paces.get(lines)!.run(async () => {
    const own = await endOf(ask());
    // A time-out sends away all who wait. Only at the end: else some that are never answered would have all turns.
    if (own.status === 'rejected' && lines.closing.aborted) throw own.reason;
    return own;
  });
  if (end.status === 'rejected') throw end.reason;
  return end.value;
}
