/** Lets the concurrent counts of a listing share their statements. */
import { Batcher } from '@quorate/env/async';
import { afterMicrotasks } from '../../runtime/process/microtasks.ts';

const READS_MAX = 32;

/**
 * Returns a function that merges concurrent calls with the same `kind`. A call never waits for another's request.
 *
 * @param send Returns a result for each read.
 */
export function mergedReads<Read, Result>(
  send: (reads: readonly Read[]) => Promise<readonly Result[]>,
): (kind: string, read: Read) => Promise<Result> {
  const open = new Map<string, Batcher<Read, Result>>();
  return (kind, read) => {
    if (open.size === 0) afterMicrotasks(() => open.clear());
    if (!open.has(kind)) open.set(kind, new Batcher({ itemsMax: READS_MAX, defer: afterMicrotasks, send }));
    return open.get(kind)!.add(read);
  };
}
