/**
 * A character of a shared text is identified by its author and a sequence number derived from the text. Redis may lose
 * characters that a browser already has, for example in a failover, and one key's text may be merged into another's. So
 * an author name is used for one key only, and only while that text contains everything typed under it.
 */
import { type ChangedPart, replaceInText, type TextState } from '@quorate/patterns/crdt';

/** An evicted text gets a new author name, which adds a few bytes to it. */
const TEXTS_MAX = 10_000;

interface Author {
  readonly name: string;
  readonly characters: number;
}

/** The author names under which one process types. */
export class Authors {
  readonly #actor: string;
  /** In order of last use. */
  readonly #byText = new Map<string, Author>();
  #count = 0;

  constructor(actor: string) {
    this.#actor = actor;
  }

  /** Returns the delta. It counts as typed whether or not it is stored. `id` identifies the store and the key. */
  replace(id: string, state: TextState, part: ChangedPart): TextState {
    const { name, characters } = this.#authorOf(id, state);
    const delta = replaceInText(state, part, name);
    this.#byText.delete(id);
    this.#byText.set(id, { name, characters: characters + part.inserted.length });
    if (this.#byText.size > TEXTS_MAX) this.#byText.delete(this.#byText.keys().next().value!);
    return delta;
  }

  #authorOf(id: string, state: TextState): Author {
    const known = this.#byText.get(id);
    if (known !== undefined && charactersBy(known.name, state) === known.characters) return known;
    return { name: `${this.#actor}/${(this.#count++).toString(36)}`, characters: 0 };
  }
}

/** Counts an author's characters, including deleted ones. */
function charactersBy(name: string, { blocks }: TextState): number {
  let characters = 0;
  blocks.forEach(({ id, runs }) => {
    if (id.actor === name) for (const { length } of runs) characters += length;
  });
  return characters;
}
