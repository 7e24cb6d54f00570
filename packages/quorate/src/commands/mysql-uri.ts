/** Addresses are copied from other clients, whose wish for TLS mysql2 would pass over: it would connect without. */
import { readFileSync } from 'node:fs';
import { SettingsError } from '../settings-error.ts';

const ENCRYPTED = { rejectUnauthorized: false };
const AUTHORITY = /^ssl(ca|rootcert)=(?!system$)./;
const VERIFIED = { rejectUnauthorized: true, verifyIdentity: true };

/** In the words of MySQL's own clients, of libpq, Prisma, JDBC and Go, without case, `-` and `_`. The strictest first. */
const WISHES: readonly (readonly [RegExp, object])[] = [
  [/^(sslmode=verify(identity|full)|sslrootcert=system|sslaccept=strict|tls=true)$/, VERIFIED],
  [/^(sslmode=verifyca|verifyservercertificate=true)$/, { rejectUnauthorized: true }],
  [AUTHORITY, { rejectUnauthorized: true }],
  [/^(sslmode=required?|sslaccept=acceptinvalidcerts|tls=skipverify|requiressl=true)$/, ENCRYPTED],
];

const says = (pair: readonly string[], words: RegExp): boolean =>
  words.test(pair.join('=').toLowerCase().replace(/[-_]/g, ''));

export function uriForMysql2({ href, searchParams }: URL): string {
  const uri = href.replace(/^mariadb:/, 'mysql:');
  const pairs = [...searchParams];
  if (pairs.some((pair) => says(pair, /^sslmode=disabled?$/))) return uri;
  const wished = WISHES.find(([wish]) => pairs.some((pair) => says(pair, wish)))?.[1];
  const own = searchParams.get('ssl');
  // The name of a profile cannot be added to.
  if (wished === undefined || (own !== null && !own.startsWith('{'))) return uri;
  const file = pairs.find((pair) => says(pair, AUTHORITY))?.[1];
  const ssl = {
    ...(file !== undefined && { ca: read(`the authority ${file}`, () => readFileSync(file, 'utf8')) }),
    ...read('the JSON of ssl', () => JSON.parse(own ?? '{}')),
    // Whichever is stricter.
    ...((own === null || wished !== ENCRYPTED) && wished),
  };
  const query = new URLSearchParams(pairs.filter((pair) => !WISHES.some(([wish]) => says(pair, wish))));
  query.set('ssl', JSON.stringify(ssl));
  return `${uri.split('?')[0]}?${query}`;
}

/** The error might repeat a key. */
function read<T>(what: string, reading: () => T): T {
  try {
    return reading();
  } catch {
    throw new SettingsError(`--engine: ${what} cannot be read`);
  }
}
