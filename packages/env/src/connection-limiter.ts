import { networkOf } from './network.ts';

/**
 * Fraction of the connection limit reserved for addresses with few connections, so that a single address cannot use the
 * whole limit.
 */
const RESERVED_SHARE = 0.1;
/** An address has "few" connections up to this fraction of the limit. */
const FEW_SHARE = 0.01;

const DEFAULT_MAX = 10_000;

/** Limits the number of client connections on one port. Every method is O(1). */
export class ConnectionLimiter {
  readonly #max: number;
  readonly #byNetwork: Map<string, number> = new Map();
  #taken = 0;

  constructor(max: number = DEFAULT_MAX) {
    this.#max = max;
  }

  get taken(): number {
    return this.#taken;
  }

  /** Returns the reason to reject another client from this address, or undefined if it can be accepted. */
  objectionTo(address: string): string | undefined {
    const advice = 'raise connectionsMax, or connect to another node';
    if (this.#taken >= this.#max) return `${this.#max} clients are connected already: ${advice}`;
    if (this.#taken < this.#max * (1 - RESERVED_SHARE)) return undefined;
    const own = this.#byNetwork.get(networkOf(address)) ?? 0;
    if (own <= this.#max * FEW_SHARE) return undefined;
    return `${own} clients are connected from this address, and the rest of the ${this.#max} connections are reserved for other addresses: ${advice}`;
  }

  take(address: string): void {
    const network = networkOf(address);
    this.#taken += 1;
    this.#byNetwork.set(network, (this.#byNetwork.get(network) ?? 0) + 1);
  }

  leave(address: string): void {
    const network = networkOf(address);
    const left = (this.#byNetwork.get(network) ?? 1) - 1;
    this.#taken -= 1;
    if (left === 0) this.#byNetwork.delete(network);
    else this.#byNetwork.set(network, left);
  }
}
