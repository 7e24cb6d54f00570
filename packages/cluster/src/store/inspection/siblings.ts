/** Looks for keys that hold several values, set at once by processes that did not know of each other's. Little by little: there may be millions of keys, and they are looked at while others wait. */
import { latestFirst } from '@quorate/patterns/crdt';
import { type KindName, registerType, type States } from '../records/kinds.ts';
import { KEEPERS, PLACEMENTS, type Records, TYPES } from '../records/records.ts';
import type { SeenSiblings } from './questions.ts';

const LOOKS = 10_000;
const SHOWN = 50;
const VALUES_SHOWN = 5;
const TEXT_LENGTH = 100;
const INNER: readonly string[] = [PLACEMENTS, KEEPERS, TYPES];

export class Siblings {
  /** On its way through all keys. */
  #walk: Iterator<SeenSiblings | undefined> | undefined;
  #found: SeenSiblings[] = [];
  /** When it has been through all of them: what it found then. */
  #whole: readonly SeenSiblings[] | undefined;

  /** Some of them. Of a store with very many keys: as it was some calls ago. */
  seen(all: Iterable<Records>): readonly SeenSiblings[] {
    this.#walk ??= walk(all);
    for (let looks = 0; looks < LOOKS; looks++) {
      const { done, value } = this.#walk.next();
      if (done === true) {
        this.#whole = this.#found;
        this.#found = [];
        this.#walk = undefined;
        break;
      }
      if (value !== undefined && this.#found.length < SHOWN) this.#found.push(value);
    }
    return this.#whole ?? this.#found;
  }
}

function* walk(all: Iterable<Records>): Generator<SeenSiblings | undefined, undefined> {
  for (const { namespaces } of all)
    for (const { name: store, kind, cached } of namespaces)
      if (kind === 'register' && !INNER.includes(store))
        for (const [key, { state }] of cached) yield siblingsOf(store, key, state);
}

function siblingsOf(store: string, key: string, state: States[KindName]): SeenSiblings | undefined {
  const values = registerType.value(state as States['register']);
  if (values.length < 2) return undefined;
  const shown = latestFirst(values).slice(0, VALUES_SHOWN);
  return { store, key, values: shown.map((value) => JSON.stringify(value).slice(0, TEXT_LENGTH)) };
}
