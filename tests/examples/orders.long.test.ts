import { describe, onTestFinished, test } from 'vitest';
import { ProcessCluster } from '../chaos/process-cluster.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { expectOrdersToSurviveACrash } from './orders.fixture.ts';

const programs = postgresPrograms();

describe('the orders example completes its orders across a killed instance', () => {
  test('on a Quorate cluster', async () => {
    await using cluster = await ProcessCluster.start(3);
    await expectOrdersToSurviveACrash(`quorate://${cluster.endpoints.join(',')}`);
  });

  test.skipIf(programs === undefined)('on PostgreSQL', async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    await expectOrdersToSurviveACrash(`postgres://postgres@${server.host}:${server.port}/postgres`);
  });
});
