import type { Place } from '../../features/lock/lock.ts';
import { Pace } from '../limiter/concurrency-limiter.ts';
import { endOf } from './settled.ts';

const REPETITIONS_MAX = 32;

const paces = new WeakMap<object, Pace>();

/** A question that was given up may only stand in a long queue, which hundreds who ask again would make ever longer. So those of a coordinator take turns, until `close` leaves no time for that. */
export async function repeat<Tx, T>({ lines }: Place<Tx>, ask: () => Promise<T>): Promise<T> {
  if (lines.closing.aborted) return ask();
  const pace = paces.get(lines) ?? Object.assign(new Pace(), { size: REPETITIONS_MAX });
  paces.set(lines, pace);
  // A time-out would send away all who wait, so that some that are never answered had all turns.
  const end = await pace.run(async () => {
    const own = await endOf(ask());
    if (lines.closing.aborted) pace.size = Number.POSITIVE_INFINITY;
    return own;
  });
  if (end.status === 'rejected') throw end.reason;
  return end.value;
}
