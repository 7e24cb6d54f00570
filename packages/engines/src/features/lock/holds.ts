import { Holdings } from '../../runtime/async/pending-set.ts';

export interface Named {
  readonly name: string;
}

/** The locks that a coordinator holds, which may be thousands. */
export class Holds<T extends Named> extends Holdings<T> {
  /** Several where guests have entered by a token. */
  readonly #byName = new Map<string, Set<T>>();

  named(names: readonly string[]): T[] {
    return names.flatMap((name) => [...(this.#byName.get(name) ?? [])]);
  }

  override add(held: T): this {
    this.#byName.set(held.name, (this.#byName.get(held.name) ?? new Set<T>()).add(held));
    return super.add(held);
  }

  override delete(held: T): boolean {
    const namesakes = this.#byName.get(held.name);
    namesakes?.delete(held);
    if (namesakes?.size === 0) this.#byName.delete(held.name);
    return super.delete(held);
  }
}
