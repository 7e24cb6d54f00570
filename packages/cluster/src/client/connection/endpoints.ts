import type { Address } from '@quorate/env';
import { formatAddress } from '../../protocol/addresses.ts';

/**
 * The member addresses that a client knows, used round-robin with failed ones last. Configured addresses are always
 * kept; discovered ones follow the cluster's membership.
 */
export class Endpoints {
  readonly #given: readonly Address[];
  #all: readonly Address[];
  #cursor: number;
  /** Addresses that have not responded since they last failed. */
  readonly #failed: Set<string> = new Set();

  constructor(given: readonly Address[], start: number) {
    this.#given = given;
    this.#all = given;
    this.#cursor = start % given.length;
  }

  get count(): number {
    return this.#all.length;
  }

  /** Returns the next address, preferring those that have not failed. Returns `undefined` if all are excluded. */
  next(excluded: (key: string) => boolean): Address | undefined {
    const inTurn = [...this.#all.slice(this.#cursor), ...this.#all.slice(0, this.#cursor)];
    const left = inTurn.filter((address) => !excluded(formatAddress(address)));
    const next = left.find((address) => !this.#failed.has(formatAddress(address))) ?? left[0];
    if (next !== undefined) this.#cursor = (this.#all.indexOf(next) + 1) % this.#all.length;
    return next;
  }

  failed(key: string): void {
    this.#failed.add(key);
  }

  hasFailed(key: string): boolean {
    return this.#failed.has(key);
  }

  answered(key: string): void {
    this.#failed.delete(key);
  }

  learn(members: readonly Address[]): void {
    const known = new Map([...this.#given, ...members].map((address) => [formatAddress(address), address]));
    this.#all = [...known.values()];
    this.#cursor %= this.#all.length;
    for (const key of this.#failed) if (!known.has(key)) this.#failed.delete(key);
  }
}
