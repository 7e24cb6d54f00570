import { expect, test } from 'vitest';
import { mysql } from '../mysql/index.ts';
import { postgres } from '../postgres/index.ts';
import { refuseIncompatible } from './compatible-servers.ts';

test.each([
  ['YugabyteDB', 'PostgreSQL 15.2-YB-2025.1.0.0-b0 on x86_64-pc-linux-gnu'],
  ['CockroachDB', 'CockroachDB CCL v25.4.0 (x86_64-pc-linux-gnu)'],
])('prepare() refuses %s', async (name, version) => {
  const shared = postgres({ query: async () => ({ rows: [{ version }] }) } as never);
  await expect(shared.prepare()).rejects.toMatchObject({ code: 'unsupported', message: expect.stringContaining(name) });
});

test.each([
  ['TiDB', '8.0.11-TiDB-v8.5.0', ''],
  ['TiDB', '8.0.36', 'TiDB Server (Apache License 2.0) Community Edition, MySQL 8.0 compatible'],
  ['Vitess', '8.4.6-Vitess', ''],
])('prepare() refuses %s with the version %s', async (name, version, comment) => {
  const answer = async () => [[{ version, comment }], []];
  const shared = mysql({ query: answer, execute: answer } as never);
  await expect(shared.prepare()).rejects.toMatchObject({
    code: 'unsupported',
    message: expect.stringContaining(name),
  });
});

test('the builds of distributions and hosts are accepted', () => {
  expect(() => {
    refuseIncompatible('PostgreSQL', 'PostgreSQL 17.5 (Debian 17.5-1.pgdg120+1) on aarch64-unknown-linux-gnu');
    refuseIncompatible('MySQL', '10.11.6-MariaDB-0+deb12u1 Debian 12');
    refuseIncompatible('MySQL', '8.0.36-28 Percona Server (GPL), Release 28');
  }).not.toThrow();
});
