/** Where the names of one service's servers lead. Its times are real ones, like those of sockets. */
import type { LookupAddress } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { sharedLookup } from '@quorate/env/node';

/** A part of the time that one address of several gets. */
const SLOW_MS = 500;
const FAILED_MAX = 16;

/** `KnownNames` of `env` keeps one address for datagrams; connections need all, in an order. */
export class AddressBook {
  /** By name, the last answer, however late it was. */
  readonly #known = new Map<string, readonly LookupAddress[]>();
  /** The latest last. */
  #failed: readonly string[] = [];

  /** For the option of sockets. A name is asked for each time; when the name server is slow or away, its last answer stands in. */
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

  /** It has taken a connection, and not served. Node.js passes over only those that take none. */
  failed(address: string | undefined): void {
    if (address === undefined) return;
    this.#failed = [...this.#failed.filter((each) => each !== address), address].slice(-FAILED_MAX);
  }

  #inOrder(host: string): LookupAddress[] {
    const rankOf = ({ address }: LookupAddress): number => this.#failed.indexOf(address);
    return [...(this.#known.get(host) ?? [])].sort((a, b) => rankOf(a) - rankOf(b));
  }
}
