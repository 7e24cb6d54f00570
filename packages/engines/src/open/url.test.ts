import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { installed } from './access.ts';
import { openBackend } from './open-backend.ts';
import { addressForPg } from './postgres-clients.ts';
import { parseBackendUrl, sqlitePathOf, withoutSecrets } from './url.ts';

test('an engine URL may list several hosts', () => {
  const { host, password } = parseBackendUrl('etcd://root:pw@a:2379,b:2379');
  expect([host, password]).toEqual(['a:2379,b:2379', 'pw']);
});

test('a URL for a socket may have a user and no host', () => {
  const text = 'postgresql://ann@/shop?host=/run/postgresql';
  expect(parseBackendUrl(text)).toMatchObject({ href: text, username: 'ann' });
});

test('a port without a host gets its own error message', () => {
  expect(() => parseBackendUrl('postgresql://ann@:5433/shop?host=/run/postgresql')).toThrow('&port=');
});

test('rejects an invalid URL without quoting it', () => {
  for (const text of ['secret', 'oracle://a:secret@b', 'postgres://a:secret#1@b:x/c', 'redis://:secret@[']) {
    const refused = (): unknown => parseBackendUrl(text);
    expect(refused).toThrow(/^the backend URL /);
    expect(refused).not.toThrow(/secret/);
  }
});

test.each(['zookeeper://a:1,b:1/shop', 'etcd://a:1/shop', 'consuls://a:1/shop', 'quorate://a:1/shop'])(
  'rejects the path in %s instead of ignoring it',
  (text) => expect(openBackend(text)).rejects.toThrow('the option prefix'),
);

test('redacts the password from error messages, whether encoded or not', () => {
  const url = parseBackendUrl('postgres://app:p%40ss@db/shop');
  expect(withoutSecrets('no route to postgres://app:p%40ss@db, password p@ss', url)).toBe(
    'no route to postgres://app:…@db, password …',
  );
  expect(withoutSecrets('no outboxes for x', parseBackendUrl('redis://:x@db'))).toBe('no outboxes for …');
  expect(withoutSecrets('token t-1', parseBackendUrl('consul://t-1@agent'))).toBe('token …');
  expect(withoutSecrets('x hush', parseBackendUrl('postgres://db/a?sslpassword=hush'))).toBe('x …');
});

test('names the package to install when no client is found', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-no-client-'));
  try {
    const asked = () =>
      installed(['mysql2-is-not-there/promise', 'other-is-not-there'], [join(folder, 'package.json')]);
    expect(asked).toThrow('npm install mysql2-is-not-there, or other-is-not-there');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('treats Valkey URLs as Redis URLs, preserving TLS', () => {
  expect(['valkey://host/2', 'valkeys://host'].map((each) => parseBackendUrl(each).href)).toEqual([
    'redis://host/2',
    'rediss://host',
  ]);
});

test('rejects several Redis hosts and suggests any one node', () =>
  expect(openBackend('redis://a:1,b:2')).rejects.toThrow('any node'));

test.each(['postgres', 'mysql', 'redis'])('rejects several hosts for %s', async (scheme) => {
  const url = parseBackendUrl(`${scheme}://a:1,b:2`);
  await expect(openBackend(url)).rejects.toThrow('takes one address');
});

test.each([
  ['postgres://ann@db?dbname=shop', 'postgres://ann@db/shop?dbname=shop'],
  ['postgres://ann@/other?host=/run&dbname=my%20shop', 'postgres://ann@/my%20shop?host=/run&dbname=my%20shop'],
  ['postgres://db?dbname=a&dbname=b', 'postgres://db/b?dbname=a&dbname=b'],
  ['postgres://ann@db/shop', 'postgres://ann@db/shop'],
])('converts %s to %s for pg', (given, address) => {
  expect(addressForPg(parseBackendUrl(given))).toBe(address);
});

test('rejects a database name that pg would truncate', () => {
  expect(() => addressForPg(parseBackendUrl('postgres://db?dbname=shop%232'))).toThrow('PGDATABASE');
});

test.each([
  ['sqlite:app.db', 'app.db'],
  ['sqlite:../my data/app.db?synchronous=normal', '../my data/app.db'],
  ['sqlite://./app.db', './app.db'],
  ['sqlite:/var/app.db', '/var/app.db'],
  ['sqlite:///var/100%25.db', '/var/100%.db'],
  ['sqlite:////var/app.db', '/var/app.db'],
])('%s names the file %s', (url, path) => {
  expect(sqlitePathOf(parseBackendUrl(parseBackendUrl(url).href))).toBe(path);
});

test.each(['sqlite:', 'sqlite:a#b.db', 'sqlite:100%.db', 'sqlite:a.db?mode=ro', undefined])('refuses %s', (url) =>
  expect(openBackend(url!)).rejects.toMatchObject({ code: 'invalid-argument' }),
);

test('memory: opens a coordinator that needs no driver', async () => {
  await using shared = await openBackend('memory:');
  expect({ name: shared.backend.name, result: await shared.once('a', () => 1) }).toEqual({ name: 'memory', result: 1 });
});
