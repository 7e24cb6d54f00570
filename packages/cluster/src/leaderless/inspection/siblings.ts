/**
 * Finds registers with concurrent values. The scan is spread over several calls, so that it does not block the event
 * loop.
 */
import { latestFirst } from '@quorate/patterns/crdt';
import { type KindName, registerType, type States } from '../records/kinds.ts';
import { KEEPERS, PLACEMENTS, type Records, TYPES } from '../records/records.ts';
import type { SeenSiblings } from './protocol.ts';

const KEYS_PER_CALL = 10_000;
const SHOWN = 50;
const VALUES_SHOWN = 5;
const TEXT_LENGTH = 100;
const INTERNAL: readonly string[] = [PLACEMENTS, KEEPERS, TYPES];

export class Siblings {
  /** The scan in progress. */
  #walk: Iterator<SeenSiblings | undefined> | undefined;
  #found: SeenSiblings[] = [];
  /** The result of the last complete scan. */
  #whole: readonly SeenSiblings[] | undefined;

  /** Returns some of the keys. For a very large store, the result is from a few calls ago. */
  seen(all: Iterable<Records>): readonly SeenSiblings[] {
    this.#walk ??= walk(all);
    for (let examined = 0; examined < KEYS_PER_CALL; examined++) {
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
      if (kind === 'register' && !INTERNAL.includes(store))
        for (const [key, { state }] of cached) yield siblingsOf(store, key, state);
}

function siblingsOf(store: string, key: string, state: States[KindName]): SeenSiblings | undefined {
  const values = registerType.value(state as States['register']);
  if (values.length < 2) return undefined;
  const shown = latestFirst(values).slice(0, VALUES_SHOWN);
  return { store, key, values: shown.map((value) => JSON.stringify(value).slice(0, TEXT_LENGTH)) };
}
