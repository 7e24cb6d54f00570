/** Modules may each declare a cache of one name. Each has copies of its own, and what one forgets, all do. */
import { Coalescer } from '../../runtime/async/coalescer.ts';

interface Copies {
  readonly size: number;
  readonly fetching: number;
  keys(): Iterable<string>;
  forget(key: string): unknown;
}

const NOTED_MAX = 4096;

/**
 * Holds none of them, since some programs declare their cache anew for each request. A weak reference that is followed often keeps alive all the same: so what is
 * forgotten is noted, each reads that before it uses its copies, and all are told only when the notes are many.
 */
export class Namesakes {
  /** From the engine, by record: programs forget a list for each row that they write. */
  readonly removals: Coalescer<void> = new Coalescer();
  readonly all: Set<WeakRef<Copies>> = new Set();
  /** How many of the notes. */
  #heard = new WeakMap<Copies, number>();
  #noted: string[] = [];
  /** Where each key is noted last. */
  #places = new Map<string, number>();

  add(copies: Copies): WeakRef<Copies> {
    const weak = new WeakRef(copies);
    this.all.add(weak);
    this.#heard.set(copies, this.#noted.length);
    return weak;
  }

  forget(key: string): void {
    this.#places.set(key, this.#noted.length);
    if (this.#noted.push(key) < NOTED_MAX) return;
    for (const weak of this.all) {
      const copies = weak.deref();
      if (copies !== undefined) this.tell(copies);
    }
    [this.#noted, this.#places, this.#heard] = [[], new Map(), new WeakMap()];
  }

  tell(copies: Copies): void {
    const heard = this.#heard.get(copies) ?? 0;
    if (heard === this.#noted.length) return;
    const hasFewer = copies.size + copies.fetching < this.#noted.length - heard;
    for (const key of hasFewer ? copies.keys() : this.#noted.slice(heard))
      if ((this.#places.get(key) ?? -1) >= heard) copies.forget(key);
    this.#heard.set(copies, this.#noted.length);
  }
}

type ByName = Map<string, Namesakes>;

const known = new WeakMap<object, ByName>();
const collected = new FinalizationRegistry<[ByName, string, WeakRef<Copies>]>(([byName, name, gone]) => {
  const { all } = byName.get(name)!;
  all.delete(gone);
  if (all.size === 0) byName.delete(name);
});

/** `owner`: what all caches of one coordinator have in common. */
export function joinNamesakes(owner: object, name: string, copies: Copies): Namesakes {
  const byName: ByName = known.get(owner) ?? new Map();
  const namesakes = byName.get(name) ?? new Namesakes();
  known.set(owner, byName.set(name, namesakes));
  collected.register(copies, [byName, name, namesakes.add(copies)]);
  return namesakes;
}
