/** Modules may each declare a cache of one name. Each has copies of its own, and what one forgets, all do. */
import { Calls } from '../calls.ts';
import { Rounds } from '../rounds.ts';
import type { EngineEnv } from '../world.ts';
import { ENGINE_MS } from './fetch-leases.ts';

const NOTED_MAX = 4096;

/** Knows none of them, since some programs declare their cache anew for each request: each reads here what was forgotten before it uses its copies. */
export class Namesakes {
  readonly #removals = new Rounds<void>();
  readonly #calls = new Calls();
  /** A ring. */
  readonly #noted: string[] = [];
  #count = 0;

  /** Of all that was ever forgotten. */
  get count(): number {
    return this.#count;
  }

  forget(key: string): void {
    this.#noted[this.#count++ % NOTED_MAX] = key;
  }

  /** Undefined: so many that they are not known any more. */
  forgottenSince(count: number): string[] | undefined {
    const length = this.#count - count;
    return length > NOTED_MAX ? undefined : Array.from({ length }, (_, i) => this.#noted[(count + i) % NOTED_MAX]!);
  }

  /** From the engine. Programs forget a list for each row that they write, and thousands of keys after an import. */
  remove(env: EngineEnv, record: string, work: () => Promise<void>): Promise<void> {
    return this.#removals.join(record, () => this.#calls.run(env, `forgetting ${record}`, ENGINE_MS, work));
  }

  removalOf(record: string): Promise<void> | undefined {
    return this.#removals.last(record);
  }
}

type ByName = Map<string, WeakRef<Namesakes>>;

const known = new WeakMap<object, ByName>();
const collected = new FinalizationRegistry<[ByName, string]>(([byName, name]) => {
  if (byName.get(name)?.deref() === undefined) byName.delete(name);
});

/** `owner`: what all caches of one coordinator have in common. */
export function namesakesIn(owner: object, name: string): Namesakes {
  const byName: ByName = known.get(owner) ?? new Map();
  const found = byName.get(name)?.deref();
  if (found !== undefined) return found;
  const made = new Namesakes();
  known.set(owner, byName.set(name, new WeakRef(made)));
  collected.register(made, [byName, name]);
  return made;
}
