/** Addresses are copied from other clients, whose wish for TLS mysql2 would pass over: it would connect without. */

const ENCRYPTED = { rejectUnauthorized: false };
const VERIFIED = { rejectUnauthorized: true, verifyIdentity: true };

/** In the words of MySQL's own clients, of libpq, Prisma, JDBC and Go, without case, `-` and `_`. The strictest first. */
const WISHES: readonly (readonly [RegExp, object])[] = [
  [/^(sslmode=verify(identity|full)|sslaccept=strict|tls=true)$/, VERIFIED],
  [/^sslmode=verifyca$/, { rejectUnauthorized: true }],
  [/^(sslmode=required?|sslaccept=acceptinvalidcerts|tls=skipverify|requiressl=true)$/, ENCRYPTED],
];

const says = (pair: string, wish: RegExp): boolean => wish.test(pair.toLowerCase().replace(/[-_]/g, ''));

export function uriForMysql2({ href, search, searchParams }: URL): string {
  const uri = href.replace(/^mariadb:/, 'mysql:');
  const pairs = search.slice(1).split('&');
  const ssl = WISHES.find(([wish]) => pairs.some((pair) => says(pair, wish)))?.[1];
  if (ssl === undefined || searchParams.has('ssl')) return uri;
  const others = pairs.filter((pair) => !WISHES.some(([wish]) => says(pair, wish)));
  return `${uri.split('?')[0]}?${[...others, `ssl=${encodeURIComponent(JSON.stringify(ssl))}`].join('&')}`;
}
