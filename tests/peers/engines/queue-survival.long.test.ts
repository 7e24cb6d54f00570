import { describe, onTestFinished, test } from 'vitest';
import { surviveOnPostgres } from './postgres-queue-survival.fixture.ts';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';

const SIZE = { jobs: 100_000, keys: 999 };
const programs = postgresPrograms();

describe.skipIf(programs === undefined)('a queue on PostgreSQL', () => {
  test('100,000 jobs survive killed and stopped workers and a crash of the database', async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    // A transaction costs as much as dozens of plain jobs.
    await surviveOnPostgres(server, { ...SIZE, isTransactional: (number) => number % 10 === 0 });
  });
});
