/** Resolves the host names of one service's servers. It uses real time, like the sockets. */
import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { sharedLookup } from '@quorate/env/node';

/** After this time the cached addresses are used. It is a fraction of the timeout for one of several endpoints. */
const SLOW_MS = 500;
const FAILED_MAX = 16;

/**
 * Unlike `KnownNames` in `env`, which keeps one address for datagrams, this keeps all addresses in order of preference.
 */
export class AddressBook {
  /** The last DNS response for each name, however late it arrived. */
  readonly #known = new Map<string, readonly LookupAddress[]>();
  /** Addresses that have failed, the most recent last. */
  #failed: readonly string[] = [];

  /**
   * The `lookup` option for sockets. Every call queries DNS, and falls back to the last response if that is slow or
   * fails.
   */
  readonly lookup: LookupFunction = (host, options, done) => {
    let isDone = false;
    const give = (error: Error | null): void => {
      if (isDone) return;
      isDone = true;
      const found = this.#inOrder(host);
      if (error !== null || options.all === true) done(error, found);
      else done(null, found[0]!.address, found[0]!.family);
    };
    const timer = setTimeout(() => this.#known.has(host) && give(null), SLOW_MS).unref();
    sharedLookup(host, { ...options, all: true }, (error, found) => {
      clearTimeout(timer);
      if (error === null) this.#known.set(host, found as LookupAddress[]);
      else if (Object(error).code === 'ENOTFOUND') this.#known.delete(host);
      give(this.#known.has(host) ? null : error);
    });
  };

  /**
   * Demotes an address that accepted a connection but did not serve. Node.js skips only those that refuse connections.
   */
  failed(address: string | undefined): void {
    if (address === undefined) return;
    this.#failed = [...this.#failed.filter((each) => each !== address), address].slice(-FAILED_MAX);
  }

  #inOrder(host: string): LookupAddress[] {
    const rankOf = ({ address }: LookupAddress): number => this.#failed.indexOf(address);
    return [...(this.#known.get(host) ?? [])].sort((a, b) => rankOf(a) - rankOf(b));
  }
}
