/** Addresses are copied from other clients, whose wish for TLS mysql2 would pass over: it would connect without. */
import { readFileSync } from 'node:fs';
import { SettingsError } from '../../config/settings-error.ts';

const ENCRYPTED = { rejectUnauthorized: false };
const AUTHORITY = /^ssl(ca|rootcert)=(?!system$)./;
const CERTIFICATE = /^sslcert=./;
const KEY = /^sslkey=./;
const VERIFIED = { rejectUnauthorized: true, verifyIdentity: true };

/** In the words of MySQL's own clients, of libpq, Prisma, JDBC and Go, without case, `-` and `_`. The strictest first. */
const WISHES: readonly (readonly [RegExp, object])[] = [
  [/^(sslmode=verify(identity|full)|sslrootcert=system|sslaccept=strict|tls=true)$/, VERIFIED],
  [/^(sslmode=verifyca|verifyservercertificate=true|ssl=true)$/, { rejectUnauthorized: true }],
  [AUTHORITY, { rejectUnauthorized: true }],
  [/^(sslmode=required?|sslaccept=acceptinvalidcerts|tls=skipverify|requiressl=true)$/, ENCRYPTED],
  [KEY, ENCRYPTED],
];

const says = (pair: readonly string[], words: RegExp): boolean =>
  words.test(pair.join('=').toLowerCase().replace(/[-_]/g, ''));

export function uriForMysql2({ href, searchParams }: URL): string {
  const uri = href.replace(/^mariadb:/, 'mysql:');
  const pairs = [...searchParams];
  if (pairs.some((pair) => says(pair, /^sslmode=disabled?$/))) return uri;
  const wished = WISHES.find(([wish]) => pairs.some((pair) => says(pair, wish)))?.[1];
  const own = searchParams.get('ssl')?.replace(/^true$/, '{}') ?? null;
  // The name of a profile cannot be added to.
  if (wished === undefined || (own !== null && !own.startsWith('{'))) return uri;
  const textOf = (what: string, words: RegExp): string | undefined => {
    const file = pairs.find((pair) => says(pair, words))?.[1];
    return file && read(`${what} ${file}`, () => readFileSync(file, 'utf8'));
  };
  const key = textOf('the key', KEY);
  const ssl = {
    ca: textOf('the authority', AUTHORITY),
    // Without a key it is Prisma's word for the authority.
    ...(key !== undefined && { cert: textOf('the certificate', CERTIFICATE), key }),
    ...read('the JSON of ssl', () => JSON.parse(own ?? '{}')),
    // Whichever is stricter.
    ...((own === null || wished !== ENCRYPTED) && wished),
  };
  const used = [...WISHES.map(([wish]) => wish), ...(key === undefined ? [] : [CERTIFICATE])];
  const query = new URLSearchParams(pairs.filter((pair) => !used.some((words) => says(pair, words))));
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
