import { lookup } from 'node:dns';

export type Family = 4 | 6;
export type Resolved = (error: NodeJS.ErrnoException | null, address: string, family: number) => void;

/** An IPv4 peer of a socket for both families, written as it is everywhere else. */
export function plainAddress(address: string): string {
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice('::ffff:'.length) : address;
}

const asked = new Map<string, Resolved[]>();

/**
 * The first address of a name, of the first of these families that it has one of. A name is asked for once at a time: each question takes a thread of the
 * pool until it is answered, and a name server that is silent must not take those away that files need.
 */
export function resolveName(host: string, [family, ...others]: readonly [Family, ...Family[]], done: Resolved): void {
  const next = others as [Family, ...Family[]];
  const answered: Resolved = (error, address, found) => {
    if (error !== null && next.length > 0) resolveName(host, next, done);
    else done(error, address, found);
  };
  const question = `${family} ${host}`;
  const waiting = asked.get(question);
  if (waiting !== undefined) {
    waiting.push(answered);
    return;
  }
  const all = [answered];
  asked.set(question, all);
  lookup(host, { family, all: false }, (error, address, found) => {
    asked.delete(question);
    for (const each of all) each(error, address, found);
  });
}

/** Of IPv4, if it has any: a machine is not to count twice. Never rejects. */
export function allAddresses(host: string): Promise<readonly string[]> {
  return new Promise((resolve) =>
    lookup(host, { all: true }, (error, found) => {
      const all = error === null ? found : [];
      const family = all.some((each) => each.family === 4) ? 4 : 6;
      resolve([...new Set(all.flatMap((each) => (each.family === family ? [each.address] : [])))]);
    }),
  );
}
