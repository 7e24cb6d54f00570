import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../peers/engines/postgres-server.fixture.ts';
import { REPOSITORY, tarball, temporaryProjects } from './project.fixture.ts';

const app = temporaryProjects()('orms');
const programs = postgresPrograms();

const LIBRARIES = ['drizzle-orm@0.45', 'knex@3', 'kysely@0.28', 'sequelize@6', 'typeorm@1', 'pg', '@types/pg'];
const PRISMA = ['prisma@7', '@prisma/client@7', '@prisma/adapter-pg@7'];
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

test.skipIf(programs === undefined)('writes commit and roll back with the transaction of each ORM', async () => {
  const server = await PostgresServer.start(programs!);
  onTestFinished(() => server.stop());
  await app.npmInstall('--ignore-scripts', await tarball(app), ...LIBRARIES, ...PRISMA, '@types/node@20');
  app.write('schema.prisma', SCHEMA);
  // Generating the client needs neither the migration engine, which Prisma would download, nor its update check.
  const offline = { PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: '1' };
  await app.run(app.path('node_modules/.bin/prisma'), ['generate'], offline);

  app.write('orms.mts', readFileSync(new URL('testdata/orms.mts.txt', import.meta.url), 'utf8'));
  const flags = ['--strict', '--skipLibCheck', '--target', 'es2022', '--module', 'nodenext', '--types', 'node'];
  await app.run(join(REPOSITORY, 'node_modules/.bin/tsc'), [...flags, '--ignoreConfig', 'orms.mts']);
  const url = `postgres://postgres@${server.host}:${server.port}/postgres`;
  const results = JSON.parse(await app.run(process.execPath, ['orms.mjs', url]));

  const expected = {
    afterRollback: { jobs: 0, messages: 0, events: 0, hasRun: false },
    afterCommit: { jobs: 2, messages: 1, events: 1, hasRun: true },
    isPayloadIntact: true,
    onceResult: 2,
    staleGuard: 'lease-lost',
    unprepared: 'not-prepared',
    outside: 'invalid-argument',
  };
  const names = ['prisma', 'drizzle', 'kysely', 'knex', 'typeorm', 'sequelize'];
  expect(results).toEqual(Object.fromEntries(names.map((name) => [name, expected])));
});
