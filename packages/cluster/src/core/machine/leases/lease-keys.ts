/** Operations on all keys of a lease. */
import type { KeySpace } from '../keys/key-space.ts';
import type { KeyCell } from '../keys/stored-version.ts';
import { Cost, type Sliced, sortInSlices, type WorkMeter } from '../work-meter.ts';
import type { Lease } from './replicated-leases.ts';

function byKey({ key: a }: KeyCell, { key: b }: KeyCell): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Deletes the lease's keys in key order. The caller commits. */
export function* deleteLeaseKeys(space: KeySpace, lease: Lease, meter: WorkMeter): Sliced<void> {
  if (lease.keys.size === 0) return;
  for (const { newest } of yield* sortInSlices([...lease.keys], meter, byKey)) {
    if (newest !== undefined && !newest.deleted) space.delete(newest);
    if (meter.spend(Cost.write)) yield meter.nextSlice();
  }
}

/** Returns the lease's keys in order, as of the last revision that was committed when the first slice ran. */
export function* leaseKeys(space: KeySpace, lease: Lease, meter: WorkMeter): Sliced<string[]> {
  const { revision, log } = space;
  const candidates = [...lease.keys];
  // A command that is being applied may already have attached or detached keys.
  const [from, to] = [log.seek(revision + 1), log.end];
  const pinned = space.pin(revision);
  try {
    for (let place = from; place < to; place++) {
      const { cell, previous } = log.at(place);
      if (previous?.lease === lease.id) candidates.push(cell);
      if (meter.spend(Cost.visit)) yield meter.nextSlice();
    }
    const keys: string[] = [];
    for (const { key, newest } of yield* sortInSlices(candidates, meter, byKey)) {
      let version = newest;
      while (version !== undefined && version.revision > revision) version = version.previous;
      if (version?.lease === lease.id && key !== keys.at(-1)) keys.push(key);
      if (meter.spend(Cost.visit)) yield meter.nextSlice();
    }
    return keys;
  } finally {
    pinned.release();
  }
}
