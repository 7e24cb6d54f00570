/** Translates the TLS parameters of other clients' URLs for mysql2, which would ignore them and connect without TLS. */
import { readParameter, readPem } from './tls-parameters.ts';

const ENCRYPTED = { rejectUnauthorized: false };
const AUTHORITY = /^ssl(ca|rootcert)=(?!system$)./;
const CERTIFICATE = /^sslcert=./;
const KEY = /^sslkey=./;
const VERIFIED = { rejectUnauthorized: true, verifyIdentity: true };

/**
 * TLS parameters of the MySQL clients, libpq, Prisma, JDBC and Go, strictest first. They are matched in lower case and
 * without `-` and `_`.
 */
const TLS_MODES: readonly (readonly [RegExp, object])[] = [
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
  const requested = TLS_MODES.find(([wish]) => pairs.some((pair) => says(pair, wish)))?.[1];
  const own = searchParams.get('ssl')?.replace(/^true$/, '{}') ?? null;
  // If `ssl` names a profile rather than holding JSON, nothing can be merged into it.
  if (requested === undefined || (own !== null && !own.startsWith('{'))) return uri;
  const textOf = (what: string, words: RegExp): string | undefined => {
    const file = pairs.find((pair) => says(pair, words))?.[1];
    return file && readPem(what, file);
  };
  const key = textOf('the key', KEY);
  const ssl = {
    ca: textOf('the CA certificate', AUTHORITY),
    // Prisma uses `sslcert` for the CA, so it is a client certificate only if there is also a key.
    ...(key !== undefined && { cert: textOf('the certificate', CERTIFICATE), key }),
    ...readParameter('the JSON in the ssl parameter', () => JSON.parse(own ?? '{}')),
    // The stricter setting wins: a mere request for encryption does not override an explicit `ssl` object.
    ...((own === null || requested !== ENCRYPTED) && requested),
  };
  const used = [...TLS_MODES.map(([wish]) => wish), ...(key === undefined ? [] : [CERTIFICATE])];
  const query = new URLSearchParams(pairs.filter((pair) => !used.some((words) => says(pair, words))));
  query.set('ssl', JSON.stringify(ssl));
  return `${uri.split('?')[0]}?${query}`;
}
