import { lookup } from 'node:dns';
import { isIP } from 'node:net';

export type Family = 4 | 6;
export type Resolved = (error: NodeJS.ErrnoException | null, address: string, family: number) => void;

/** An IPv4 peer of a socket for both families, written as it is everywhere else. */
export function plainAddress(address: string): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice('::ffff:'.length) : address;
}

type Found = string | { address: string; family: number }[];
type LookedUp = (error: Error | null, found: Found, family?: number) => void;
type Lookup = (host: string, options: object, done: LookedUp) => void;

const asked = new Map<string, LookedUp[]>();
/** The first is under way. */
const line: (() => void)[] = [];

/**
 * As `dns.lookup`, for the option `lookup` of sockets. A name is asked for once at a time: each question takes a thread of the pool until it is answered, and a
 * name server that is silent must not take those away that other names and files need.
 */
export function sharedLookup(host: string, options: object, done: LookedUp): void {
  share(lookup, host, options, done);
}

/** The same for what is asked again and again, and can wait: one at a time, for Node.js has two threads for names, and the application needs one. */
export function patientLookup(host: string, options: object, done: LookedUp): void {
  share(isIP(host) === 0 ? inTurn : lookup, host, options, done);
}

function inTurn(host: string, options: object, done: LookedUp): void {
  const ask = (): void =>
    lookup(host, options, (...answer: Parameters<LookedUp>) => {
      line.shift();
      line[0]?.();
      done(...answer);
    });
  if (line.push(ask) === 1) ask();
}

function share(ask: Lookup, host: string, options: object, done: LookedUp): void {
  const question = JSON.stringify([host, options]);
  const waiting = asked.get(question);
  if (waiting !== undefined) return void waiting.push(done);
  const all = [done];
  asked.set(question, all);
  ask(host, options, (...answer) => {
    asked.delete(question);
    for (const each of all) each(...answer);
  });
}

/** The first address of a name, of the first of these families that it has one of. */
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

/** Of the `preferred` family, if it has any: a machine is not to count twice. Never rejects. */
export function allAddresses(host: string, preferred: Family = 4): Promise<readonly string[]> {
  return new Promise((resolve) =>
    patientLookup(host, { all: true }, (error, found) => {
      const all = error === null && Array.isArray(found) ? found : [];
      const best = all.filter(({ family }) => family === preferred);
      resolve([...new Set((best.length > 0 ? best : all).map(({ address }) => address))]);
    }),
  );
}
