import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { installed, openEngine, parseEngineUrl, withoutSecrets } from './engine-url.ts';
import { addressForPg } from './postgres-clients.ts';

test('an engine URL may list several hosts', () => {
  const { host, password } = parseEngineUrl('etcd://root:pw@a:2379,b:2379');
  expect([host, password]).toEqual(['a:2379,b:2379', 'pw']);
});

test('a URL for a socket may have a user and no host', () => {
  const text = 'postgresql://ann@/shop?host=/run/postgresql';
  expect(parseEngineUrl(text)).toMatchObject({ href: text, username: 'ann' });
});

test('a port without a host gets its own error message', () => {
  expect(() => parseEngineUrl('postgresql://ann@:5433/shop?host=/run/postgresql')).toThrow('&port=');
});

test('rejects an invalid URL without quoting it', () => {
  for (const text of ['secret', 'oracle://a:secret@b', 'postgres://a:secret#1@b:x/c', 'redis://:secret@[']) {
    const refused = (): unknown => parseEngineUrl(text);
    expect(refused).toThrow(/^--engine /);
    expect(refused).not.toThrow(/secret/);
  }
});

test.each(['zookeeper://a:1,b:1/shop', 'etcd://a:1/shop', 'consuls://a:1/shop', 'quorate://a:1/shop'])(
  'rejects the path in %s instead of ignoring it',
  (text) =>
    expect(openEngine({ url: parseEngineUrl(text), prefix: undefined, timeoutMs: 1 })).rejects.toThrow('--prefix'),
);

test('redacts the password from error messages, whether encoded or not', () => {
  const url = parseEngineUrl('postgres://app:p%40ss@db/shop');
  expect(withoutSecrets('no route to postgres://app:p%40ss@db, password p@ss', url)).toBe(
    'no route to postgres://app:…@db, password …',
  );
  expect(withoutSecrets('no outboxes for x', parseEngineUrl('redis://:x@db'))).toBe('no outboxes for …');
  expect(withoutSecrets('token t-1', parseEngineUrl('consul://t-1@agent'))).toBe('token …');
  expect(withoutSecrets('x hush', parseEngineUrl('postgres://db/a?sslpassword=hush'))).toBe('x …');
});

test('names the package to install when no client is found', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-no-client-'));
  try {
    const asked = installed(['mysql2-is-not-there/promise', 'other-is-not-there'], [join(folder, 'package.json')]);
    await expect(asked).rejects.toThrow('npm install mysql2-is-not-there, or other-is-not-there');
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('treats Valkey URLs as Redis URLs, preserving TLS', () => {
  expect(['valkey://host/2', 'valkeys://host'].map((each) => parseEngineUrl(each).href)).toEqual([
    'redis://host/2',
    'rediss://host',
  ]);
});

test('rejects several Redis hosts and suggests any one node', () =>
  expect(openEngine({ url: parseEngineUrl('redis://a:1,b:2'), prefix: undefined, timeoutMs: 1 })).rejects.toThrow(
    'any node',
  ));

test.each(['postgres', 'mysql', 'redis'])('rejects several hosts for %s', async (scheme) => {
  const url = parseEngineUrl(`${scheme}://a:1,b:2`);
  await expect(openEngine({ url, prefix: undefined, timeoutMs: 1 })).rejects.toThrow('--engine takes one address');
});

test.each([
  ['postgres://ann@db?dbname=shop', 'postgres://ann@db/shop?dbname=shop'],
  ['postgres://ann@/other?host=/run&dbname=my%20shop', 'postgres://ann@/my%20shop?host=/run&dbname=my%20shop'],
  ['postgres://db?dbname=a&dbname=b', 'postgres://db/b?dbname=a&dbname=b'],
  ['postgres://ann@db/shop', 'postgres://ann@db/shop'],
])('converts %s to %s for pg', (given, address) => {
  expect(addressForPg(parseEngineUrl(given))).toBe(address);
});

test('rejects a database name that pg would truncate', () => {
  expect(() => addressForPg(parseEngineUrl('postgres://db?dbname=shop%232'))).toThrow('PGDATABASE');
});
