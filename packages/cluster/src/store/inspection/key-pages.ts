/** Gives one asker keys page by page. They are listed and sorted for the first page only, and kept until the last. */
import type { InspectionRequest, SeenKeys } from './questions.ts';

const KEYS_AT_ONCE = 1000;

interface Listing {
  readonly store: string;
  readonly prefix: string;
  readonly keys: readonly string[];
  /** The first that has not been given. */
  readonly next: number;
}

export class KeyPages {
  #listing: Listing | undefined;

  /** `list` gives all keys of the store, in any order. */
  page(question: InspectionRequest & { ask: 'keys' }, list: () => readonly string[]): SeenKeys {
    const { store, prefix = '', after, limit = KEYS_AT_ONCE } = question;
    const before = this.#listing;
    const goesOn = before?.store === store && before.prefix === prefix && before.keys[before.next - 1] === after;
    const isWanted = (key: string): boolean => key.startsWith(prefix) && (after === undefined || key > after);
    const { keys, next: first } = goesOn ? before : { keys: list().filter(isWanted).sort(), next: 0 };
    const next = first + Math.min(Math.max(1, Math.floor(limit)), KEYS_AT_ONCE);
    const hasMore = next < keys.length;
    this.#listing = hasMore ? { store, prefix, keys, next } : undefined;
    return { keys: keys.slice(first, next), hasMore };
  }
}
