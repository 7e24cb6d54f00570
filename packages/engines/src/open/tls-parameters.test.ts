import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { sentinelAddressOf } from './redis-address.ts';
import { postgresTls, redisTls } from './tls-parameters.ts';
import { parseBackendUrl } from './url.ts';

const FILE = encodeURIComponent(fileURLToPath(import.meta.url));
const ca = expect.stringContaining('vitest');
const anyHost = { ca, checkServerIdentity: expect.any(Function) };

test.each([
  ['sslmode=disable', false],
  ['sslmode=require', { rejectUnauthorized: false }],
  [`sslmode=require&sslrootcert=${FILE}`, anyHost],
  [`sslmode=verify-ca&sslrootcert=${FILE}`, anyHost],
  ['sslmode=verify-ca', {}],
  [`sslmode=verify-full&sslrootcert=${FILE}`, { ca }],
  ['sslmode=require&sslrootcert=system', {}],
])('a PostgreSQL URL with %s means what it does in libpq', (query, ssl) => {
  const { url, options } = postgresTls(new URL(`postgres://db/shop?${query}&application_name=a`), 'postgres');
  expect([url.href, options]).toEqual(['postgres://db/shop?application_name=a', { ssl }]);
});

test.each([
  ['sslmode=require', {}],
  ['sslmode=prefer', {}],
  [`sslmode=require&sslrootcert=${FILE}`, { ca }],
  ['sslmode=no-verify', { rejectUnauthorized: false }],
  ['sslmode=require&uselibpqcompat=true', { rejectUnauthorized: false }],
])('with pg, %s verifies no less than the driver itself does', (query, ssl) => {
  expect(postgresTls(new URL(`postgres://db/shop?${query}`), 'pg').options).toEqual({ ssl });
});

test.each(['sslmode=requires', 'sslrootcert=/missing.crt'])('a PostgreSQL URL with %s is invalid', (query) => {
  expect(() => postgresTls(new URL(`postgres://db/shop?${query}`), 'pg')).toThrow(/^the backend URL: /);
});

test.each([
  ['db=1', undefined],
  [`ssl_ca_certs=${FILE}&ssl_cert_reqs=required`, { ca }],
  ['ssl_cert_reqs=CERT_NONE', { rejectUnauthorized: false }],
])('a Redis URL accepts %s', (query, tls) => {
  expect(redisTls(new URL(`rediss://cache?${query}`)).tls).toEqual(tls);
});

test('a Sentinel URL names the Sentinels, the primary, the database and both logins', () => {
  expect(sentinelAddressOf(parseBackendUrl('redis+sentinel://:p%40@a,[::1]:7/main/2?sentinelPassword=s'))).toEqual({
    sentinels: [
      { host: 'a', port: 26_379 },
      { host: '::1', port: 7 },
    ],
    name: 'main',
    database: 2,
    login: { password: 'p@' },
    sentinelLogin: { password: 's' },
  });
  expect(() => sentinelAddressOf(parseBackendUrl('redis+sentinel://a,b'))).toThrow('mymaster');
});
