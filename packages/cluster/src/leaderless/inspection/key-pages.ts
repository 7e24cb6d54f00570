/** Pages through a store's keys for one client. The keys are listed and sorted once, and kept until the last page. */
import { forEachKey, type Sliced, sortKeys } from '../api/slices.ts';
import type { InspectionRequest, SeenKeys } from './protocol.ts';

const PAGE_KEYS = 1000;
/** A page ends with the key that reaches this total length. */
const PAGE_CHARACTERS = 1024 * 1024;

interface Cursor {
  readonly store: string;
  readonly prefix: string;
  readonly keys: readonly string[];
  /** The index of the first key of the next page. */
  readonly next: number;
}

export class KeyPages {
  #cursor: Cursor | undefined;

  /** `list` yields all keys of the store, in batches and in any order. */
  *page(request: InspectionRequest & { ask: 'keys' }, list: () => Iterable<readonly string[]>): Sliced<SeenKeys> {
    const { store, prefix = '', after, limit = PAGE_KEYS } = request;
    const cursor = this.#cursor;
    const continues = cursor?.store === store && cursor.prefix === prefix && cursor.keys[cursor.next - 1] === after;
    const { keys, next: first } = continues ? cursor : { keys: yield* matching(list(), prefix, after), next: 0 };
    const end = Math.min(keys.length, first + Math.min(Math.max(1, Math.floor(limit)), PAGE_KEYS));
    let next = first;
    for (let characters = 0; next < end && characters < PAGE_CHARACTERS; next++) characters += keys[next]!.length;
    const hasMore = next < keys.length;
    this.#cursor = hasMore ? { store, prefix, keys, next } : undefined;
    return { keys: keys.slice(first, next), hasMore };
  }
}

function* matching(batches: Iterable<readonly string[]>, prefix: string, after: string | undefined): Sliced<string[]> {
  const keys: string[] = [];
  yield* forEachKey(batches, (key) => {
    if (key.startsWith(prefix) && (after === undefined || key > after)) keys.push(key);
  });
  return yield* sortKeys(keys);
}
