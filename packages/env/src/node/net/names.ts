import { lookup } from 'node:dns';
import { isIP } from 'node:net';

export type Family = 4 | 6;
export type Resolved = (error: NodeJS.ErrnoException | null, address: string, family: number) => void;

/** Converts an IPv4-mapped IPv6 address, as reported by a dual-stack socket, to plain IPv4. */
export function plainAddress(address: string): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice('::ffff:'.length) : address;
}

type Found = string | { address: string; family: number }[];
type LookedUp = (error: Error | null, found: Found, family?: number) => void;
type Lookup = (host: string, options: object, done: LookedUp) => void;

const inFlight = new Map<string, LookedUp[]>();
/** The queue of background lookups. The first entry is in flight. */
const queue: (() => void)[] = [];

/**
 * Like `dns.lookup`, but concurrent lookups of the same name share one request. Use it as a socket's `lookup` option.
 * Each request occupies a pool thread, and an unresponsive DNS server must not starve other lookups and file I/O.
 */
export function sharedLookup(host: string, options: object, done: LookedUp): void {
  share(lookup, host, options, done);
}

/**
 * Like `sharedLookup`, for recurring background lookups. These run one at a time, because Node.js uses only two threads
 * for DNS and the application needs one.
 */
export function backgroundLookup(host: string, options: object, done: LookedUp): void {
  share(isIP(host) === 0 ? queuedLookup : lookup, host, options, done);
}

function queuedLookup(host: string, options: object, done: LookedUp): void {
  const ask = (): void =>
    lookup(host, options, (...answer: Parameters<LookedUp>) => {
      queue.shift();
      queue[0]?.();
      done(...answer);
    });
  if (queue.push(ask) === 1) ask();
}

function share(ask: Lookup, host: string, options: object, done: LookedUp): void {
  const key = JSON.stringify([host, options]);
  const waiting = inFlight.get(key);
  if (waiting !== undefined) return void waiting.push(done);
  const all = [done];
  inFlight.set(key, all);
  ask(host, options, (...answer) => {
    inFlight.delete(key);
    for (const each of all) each(...answer);
  });
}

/** Resolves a name to its first address, trying the address families in the given order. */
export function resolveName(
  host: string,
  [family, ...others]: readonly [Family, ...Family[]],
  done: Resolved,
  ask: Lookup = sharedLookup,
): void {
  const next = others as [Family, ...Family[]];
  ask(host, { family, all: false }, (error, address, found) => {
    if (error !== null && next.length > 0) resolveName(host, next, done, ask);
    else done(error, address as string, found!);
  });
}

/**
 * Resolves a name to all its addresses, only of the `preferred` family if it has any, so that a dual-stack machine is
 * not counted twice. Never rejects.
 */
export function allAddresses(host: string, preferred: Family = 4): Promise<readonly string[]> {
  return new Promise((resolve) =>
    backgroundLookup(host, { all: true }, (error, found) => {
      const all = error === null && Array.isArray(found) ? found : [];
      const best = all.filter(({ family }) => family === preferred);
      resolve([...new Set((best.length > 0 ? best : all).map(({ address }) => address))]);
    }),
  );
}
