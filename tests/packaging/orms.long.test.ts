import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createConnection } from 'mysql2/promise';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { mysqlOrSkipped } from '../servers/installed.fixture.ts';
import { MysqlServer } from '../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { REPOSITORY, tarball, temporaryProjects } from './project.fixture.ts';

const app = temporaryProjects()('orms');
const programs = postgresPrograms();

const LIBRARIES = ['drizzle-orm@0.45', 'knex@3', 'kysely@0.29', 'sequelize@6', 'typeorm@1'];
const DRIVERS = ['pg', '@types/pg', 'postgres@4', 'mysql2', '@electric-sql/pglite', '@electric-sql/pglite-socket'];
const PRISMA = ['prisma@7', '@prisma/client@7', '@prisma/adapter-pg@7', '@prisma/orm-postgres@8'];
const SCHEMA = `
generator client {
  provider = "prisma-client-js"
}
datasource db {
  provider = "postgresql"
}
model Item {
  id Int @id
}`;

const TSC_FLAGS = ['--strict', '--skipLibCheck', '--target', 'es2022', '--module', 'nodenext', '--types', 'node'];
const INSTALL_MS = 600_000;

beforeAll(async () => {
  await app.npmInstall('--ignore-scripts', await tarball(app), ...LIBRARIES, ...DRIVERS, ...PRISMA, '@types/node@26');
  app.write('schema.prisma', SCHEMA);
  // Generating the client needs neither the migration engine, which Prisma would download, nor its update check.
  const offline = { PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
  await app.run(app.path('node_modules/.bin/prisma'), ['generate'], offline);
}, INSTALL_MS);

/** Type-checks and runs the program, and compares what it reports for each of the libraries. */
async function expectAdapters(database: 'postgres' | 'mysql', url: string, names: readonly string[]): Promise<void> {
  const testdata = (name: string): string => readFileSync(new URL(`testdata/${name}.mts.txt`, import.meta.url), 'utf8');
  app.write('orms.mts', testdata('orms'));
  app.write('libraries.mts', testdata(`orms-${database}`));
  await app.run(join(REPOSITORY, 'node_modules/.bin/tsc'), [...TSC_FLAGS, '--ignoreConfig', 'orms.mts']);
  const results = JSON.parse(await app.run(process.execPath, ['orms.mjs', url]));

  const expected = (name: string): object => ({
    afterRollback: { jobs: 0, messages: 0, events: 0, hasRun: false },
    afterCommit: { jobs: 2, messages: 1, events: 1, hasRun: true },
    isPayloadIntact: true,
    onceResult: 2,
    staleGuard: 'lease-lost',
    unprepared: 'not-prepared',
    outside: 'invalid-argument',
    late: { afterEnd: 'invalid-argument', duringNext: 'invalid-argument', jobs: 0 },
    inside: ['drizzle', 'kysely', 'knex', 'typeorm'].includes(name) ? [0, 1] : 'unsupported',
  });
  expect(results).toEqual(Object.fromEntries(names.map((name) => [name, expected(name)])));
}

const ON_BOTH = ['drizzle', 'kysely', 'knex', 'typeorm', 'sequelize'];

test.skipIf(programs === undefined)('PostgreSQL: each ORM shares its transactions with Quorate', async () => {
  const server = await PostgresServer.start(programs!);
  onTestFinished(() => server.stop());
  const url = `postgres://postgres@${server.host}:${server.port}/postgres`;
  await expectAdapters('postgres', url, [...ON_BOTH, 'prisma-7', 'prisma-8', 'drizzle-postgres-js']);
});

test('the sandbox: each ORM runs in its transactions, or passes its own', async () => {
  app.write('sandbox.mts', readFileSync(new URL('testdata/orms-sandbox.mts.txt', import.meta.url), 'utf8'));
  await app.run(join(REPOSITORY, 'node_modules/.bin/tsc'), [...TSC_FLAGS, '--ignoreConfig', 'sandbox.mts']);
  expect(JSON.parse(await app.run(process.execPath, ['sandbox.mjs']))).toEqual({
    notes: ['drizzle', 'knex', 'kysely', 'typeorm'],
    jobs: ['drizzle', 'kysely', 'prisma-7', 'prisma-8', 'sequelize'],
    results: { 'prisma-7': ['completed', 1], 'prisma-8': ['completed', 1], sequelize: ['completed', 1] },
  });
});

test.each(mysqlOrSkipped())('$name: each ORM shares its transactions with Quorate', async (program) => {
  const server = await MysqlServer.start(program);
  onTestFinished(() => server.stop());
  const connection = await createConnection({ host: server.host, port: server.port, user: 'root' });
  await connection.query('create database shop');
  await connection.end();
  await expectAdapters('mysql', `mysql://root@${server.host}:${server.port}/shop`, ON_BOTH);
});
