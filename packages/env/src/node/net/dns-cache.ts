/**
 * Caches the last address of each host name. Every datagram to a name needs a lookup, and a DNS outage must not make
 * processes consider each other dead.
 */

import { native } from '../time/native-timers.ts';
import { backgroundLookup, type Family, type Resolved, resolveName, sharedLookup } from './names.ts';

/** How long to wait for a lookup before using the cached address. */
const LOOKUP_TIMEOUT_MS = 100;
const NAMES_MAX = 10_000;

export class DnsCache {
  readonly #families: readonly [Family, ...Family[]];
  /** Cached addresses, with the most recently resolved name last. */
  readonly #known = new Map<string, readonly [address: string, family: number]>();
  /** One callback per pending lookup, which completes it with the cached address. */
  readonly #waiting = new Set<() => void>();

  constructor(families: readonly [Family, ...Family[]]) {
    this.#families = families;
  }

  /** Like `resolveName`, but falls back to the cached address if the lookup fails or is slow. */
  resolve(host: string, done: Resolved): void {
    const last = this.#known.get(host);
    let isDone = false;
    const once: Resolved = (...answer) => {
      native.clearTimeout(timer);
      this.#waiting.delete(useCached);
      if (!isDone) done(...answer);
      isDone = true;
    };
    const useCached = (): void => once(null, ...last!);
    const timer = last && native.setTimeout(useCached, LOOKUP_TIMEOUT_MS).unref();
    if (last !== undefined) this.#waiting.add(useCached);
    const answered: Resolved = (error, address, family) => {
      if (error === null) this.#note(host, address, family);
      if (error !== null && last !== undefined) useCached();
      else once(error, address, family);
    };
    resolveName(host, this.#families, answered, last === undefined ? sharedLookup : backgroundLookup);
  }

  /** Immediately completes all pending lookups that have a cached address. */
  flush(): void {
    for (const useCached of this.#waiting) useCached();
  }

  #note(host: string, address: string, family: number): void {
    this.#known.delete(host);
    this.#known.set(host, [address, family]);
    if (this.#known.size > NAMES_MAX) this.#known.delete(this.#known.keys().next().value!);
  }
}
