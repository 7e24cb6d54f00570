/**
 * Letters are known by their author and a number that follows from the text. Redis may lose letters that a browser has already, as in a failover; and one key's text may be
 * merged into another's. So a name is used for one key only, and only while its text has all that was typed under it.
 */
import { type ChangedPart, replaceInText, type TextState } from '@quorate/patterns/crdt';

/** A text that is forgotten gets a new name, which costs it some bytes. */
const TEXTS_MAX = 10_000;

interface Author {
  readonly name: string;
  readonly letters: number;
}

/** The names under which one process types. */
export class Authors {
  readonly #actor: string;
  /** The one that was used last comes last. */
  readonly #byText = new Map<string, Author>();
  #count = 0;

  constructor(actor: string) {
    this.#actor = actor;
  }

  /** The delta, which counts as typed whether or not it is stored. `id`: of the store and the key. */
  replace(id: string, state: TextState, part: ChangedPart): TextState {
    const { name, letters } = this.#authorOf(id, state);
    const delta = replaceInText(state, part, name);
    this.#byText.delete(id);
    this.#byText.set(id, { name, letters: letters + part.inserted.length });
    if (this.#byText.size > TEXTS_MAX) this.#byText.delete(this.#byText.keys().next().value!);
    return delta;
  }

  #authorOf(id: string, state: TextState): Author {
    const known = this.#byText.get(id);
    if (known !== undefined && lettersBy(known.name, state) === known.letters) return known;
    return { name: `${this.#actor}/${(this.#count++).toString(36)}`, letters: 0 };
  }
}

/** Those that were deleted, too. */
function lettersBy(name: string, { blocks }: TextState): number {
  let letters = 0;
  blocks.forEach(({ id, runs }) => {
    if (id.actor === name) for (const { length } of runs) letters += length;
  });
  return letters;
}
