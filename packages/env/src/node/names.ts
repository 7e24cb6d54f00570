import { lookup } from 'node:dns';

export type Family = 4 | 6;
export type Resolved = (error: NodeJS.ErrnoException | null, address: string, family: number) => void;

/** An IPv4 peer of a socket for both families, written as it is everywhere else. */
export function plainAddress(address: string): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice('::ffff:'.length) : address;
}

type Found = string | { address: string; family: number }[];
type LookedUp = (error: Error | null, found: Found, family?: number) => void;

const asked = new Map<string, LookedUp[]>();

/**
 * As `dns.lookup`, for the option `lookup` of sockets. A name is asked for once at a time: each question takes a thread of the pool until it is answered, and a
 * name server that is silent must not take those away that other names and files need.
 */
export function sharedLookup(host: string, options: object, done: LookedUp): void {
  const question = JSON.stringify([host, options]);
  const waiting = asked.get(question);
  if (waiting !== undefined) return void waiting.push(done);
  const all = [done];
  asked.set(question, all);
  lookup(host, options, (...answer: Parameters<LookedUp>) => {
    asked.delete(question);
    for (const each of all) each(...answer);
  });
}

/** The first address of a name, of the first of these families that it has one of. */
export function resolveName(host: string, [family, ...others]: readonly [Family, ...Family[]], done: Resolved): void {
  const next = others as [Family, ...Family[]];
  sharedLookup(host, { family, all: false }, (error, address, found) => {
    if (error !== null && next.length > 0) resolveName(host, next, done);
    else done(error, address as string, found!);
  });
}

/** Of the `preferred` family, if it has any: a machine is not to count twice. Never rejects. */
export function allAddresses(host: string, preferred: Family = 4): Promise<readonly string[]> {
  return new Promise((resolve) =>
    lookup(host, { all: true }, (error, found) => {
      const all = error === null ? found : [];
      const best = all.filter(({ family }) => family === preferred);
      resolve([...new Set((best.length > 0 ? best : all).map(({ address }) => address))]);
    }),
  );
}
