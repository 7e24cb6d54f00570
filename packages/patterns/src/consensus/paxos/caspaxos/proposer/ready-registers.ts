/**
 * A cache of registers whose next ballot is already promised, so that their next change can skip phase 1. Rystsov,
 * "CASPaxos", 2018, section 2.2.1.
 *
 * The promises come from the phase 2 quorum that accepted the previous ballot. With flexible quorums that may be
 * smaller than a phase 1 quorum, but it is sufficient. Each of its members promised `next` atomically with accepting,
 * and every phase 1 quorum includes one of them, so no ballot between the two can complete phase 1. Lower ballots were
 * covered by the previous ballot's phase 1.
 *
 * When the cache is full, the oldest entry is evicted.
 */
import { FirstIn } from '../../../../base/first-in.ts';
import type { Ready } from '../register-types.ts';
import type { ProposerCore } from './proposer-core.ts';

export class ReadyRegisters<Value> {
  readonly #core: ProposerCore<Value>;
  readonly #ready: Map<string, Ready<Value>>;
  readonly #first: FirstIn<string, Ready<Value>>;

  constructor(core: ProposerCore<Value>, ready: readonly Ready<Value>[]) {
    this.#core = core;
    this.#ready = new Map(ready.map((each) => [each.key, each]));
    this.#first = new FirstIn(this.#ready);
  }

  get all(): Iterable<Ready<Value>> {
    return this.#ready.values();
  }

  /** Adds an entry. The register's previous entry must have been removed with `take`. */
  add(ready: Ready<Value>): void {
    this.#ready.set(ready.key, ready);
    if (this.#ready.size > this.#core.readyMax) this.#first.take();
  }

  /** Removes and returns a register's entry. A prepared ballot is valid once, for the next change at the same age. */
  take(key: string): Ready<Value> | undefined {
    const ready = this.#ready.get(key);
    this.#ready.delete(key);
    return ready?.age === this.#core.age ? ready : undefined;
  }

  clear(): void {
    this.#ready.clear();
  }
}
