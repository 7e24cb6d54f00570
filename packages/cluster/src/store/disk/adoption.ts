/** What another process has left on its disk is merged as if the two had met. Not its shares: those are their keeper's. */
import { sameBytes } from '@quorate/patterns/integrity';
import type { Entry } from '../entry.ts';
import { changeOf, type Records } from '../records.ts';
import { isAboutShares } from './shares.ts';

const KEYS_AT_ONCE = 256;

/** A slice with each step. Gives the stores that are of another type there, and were passed over. */
export function* adoption(own: Records, left: Records): Generator<void, Set<string>> {
  const others = new Set<string>();
  yield* eachThatDiffers(left, own, (entry) => {
    if ((own.kindOf(entry.namespace) ?? entry.kind) === entry.kind) own.receive(changeOf(entry));
    else others.add(entry.namespace);
    own.takeCorrections();
  });
  // Of keys that were deleted there, only marks have come.
  yield* eachThatDiffers(own, left, ({ namespace, kind, key, state }) => {
    if (own.mayBeGone(kind)) own.take(own.namespace(namespace, kind), key, own.gone.applyTo(kind, state));
    own.takeCorrections();
  });
  return others;
}

function* eachThatDiffers(of: Records, from: Records, visit: (entry: Entry) => void): Generator<void> {
  let keys = 0;
  for (let bucket = 0; bucket < of.buckets; bucket++) {
    for (const entry of [...of.bucket(bucket)]) {
      const other = from.find(entry);
      if (!isAboutShares(entry.namespace) && !(other && sameBytes(other.encoded, entry.encoded))) visit(entry);
      keys += 1;
    }
    if (keys < KEYS_AT_ONCE) continue;
    keys = 0;
    yield;
  }
}
