import { LruMap } from '@quorate/patterns/resilience';

/** Beyond this number, the oldest names are evicted. */
const NAMES_MAX = 10_000;

/** A bounded set of leases that other processes are known to wait for. */
export class Awaited {
  readonly #names = new LruMap<true>(NAMES_MAX);

  set(name: string, isAwaited: boolean): void {
    if (isAwaited) this.#names.set(name, true);
    else this.#names.delete(name);
  }

  has(name: string): boolean {
    return this.#names.peek(name) === true;
  }
}
