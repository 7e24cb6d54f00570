/** Lets a listing inspect many streams concurrently, with a few requests for all of them. */
import { Batcher, nextMicrotask } from '@quorate/env/async';
import { STREAM_PAGE_MAX, type StreamStore } from '../../../ports/stream-store.ts';
import { viewOf } from '../../../runtime/intercept.ts';

/** The most streams that a caller may inspect concurrently through one `listingStore`. */
export const LISTED_MAX = 100;
/**
 * The most record sets, such as the cursors of one group, that one `loadMany` request selects. Each set can have a
 * record for every partition.
 */
const SETS_MAX = 500;
/**
 * The most concurrent calls of `store.sequence`, which assigns positions to one stream's pending events. Each call
 * takes a connection from the application's pool.
 */
const SEQUENCERS_MAX = 4;

/** Returns a view of `store` that merges concurrent loads, and concurrent reads without bodies. */
export function listingStore<Tx>(store: StreamStore<Tx>): StreamStore<Tx> {
  const { loadMany, peekMany, sequence } = store;
  const merging = { concurrentMax: 1, defer: nextMicrotask };
  const merged: { -readonly [Name in keyof StreamStore<Tx>]?: StreamStore<Tx>[Name] } = {};
  if (loadMany !== undefined) {
    const loads = new Batcher({ ...merging, sizeMax: SETS_MAX, send: loadMany.bind(store) });
    merged.load = (stream, selections) => loads.add({ stream, selections }, selections.length);
  }
  if (peekMany !== undefined) {
    const peeks = new Batcher({ ...merging, sizeMax: STREAM_PAGE_MAX, send: peekMany.bind(store) });
    merged.read = (stream, ranges, sizeMax) =>
      sizeMax === 0 ? peeks.add({ stream, ranges }, ranges.length) : store.read(stream, ranges, sizeMax);
  }
  if (sequence !== undefined) {
    const send = async ([stream]: readonly string[]): Promise<boolean[]> => [await sequence.call(store, stream!)];
    const sequencers = new Batcher({ itemsMax: 1, concurrentMax: SEQUENCERS_MAX, send });
    merged.sequence = (stream) => sequencers.add(stream);
  }
  return viewOf(store, (name) => Reflect.get(merged, name) ?? Reflect.get(store, name));
}
