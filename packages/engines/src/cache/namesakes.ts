/** Modules may each declare a cache of one name. Each has copies of its own, and what one forgets, all do. */
import { Calls } from '../calls.ts';
import { Rounds } from '../rounds.ts';
import type { EngineEnv } from '../world.ts';
import { ENGINE_MS } from './fetch-leases.ts';

interface Copies {
  forget(key: string): unknown;
}

/** Holds none of them: some programs declare their cache anew for each request. */
export class Namesakes {
  readonly #removals = new Rounds<void>();
  readonly #byName = new Map<string, { readonly all: Set<WeakRef<Copies>>; readonly calls: Calls }>();
  readonly #collected = new FinalizationRegistry<[string, WeakRef<Copies>]>(([name, gone]) => {
    const { all } = this.#byName.get(name)!;
    all.delete(gone);
    if (all.size === 0) this.#byName.delete(name);
  });

  add(name: string, copies: Copies): void {
    const weak = new WeakRef(copies);
    if (!this.#byName.has(name)) this.#byName.set(name, { all: new Set(), calls: new Calls() });
    this.#byName.get(name)!.all.add(weak);
    this.#collected.register(copies, [name, weak]);
  }

  forget(name: string, key: string): void {
    for (const weak of this.#byName.get(name)!.all) weak.deref()?.forget(key);
  }

  /** From the engine. Programs forget a list for each row that they write, and thousands of keys after an import. */
  removing(env: EngineEnv, name: string, record: string, remove: () => Promise<void>): Promise<void> {
    const { calls } = this.#byName.get(name)!;
    return this.#removals.join(record, () => calls.run(env, `forgetting ${record}`, ENGINE_MS, remove));
  }
}

const known = new WeakMap<object, Namesakes>();

/** `owner`: what all caches of one coordinator have in common. */
export function namesakesIn(owner: object): Namesakes {
  if (!known.has(owner)) known.set(owner, new Namesakes());
  return known.get(owner)!;
}
