import { createPool } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ProcessCluster } from '../../chaos/process-cluster.ts';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import {
  openCluster,
  openMysql,
  openPostgres,
  openRedis,
  PATHS,
  type StallServer,
  stallEachRequest,
} from './stalls.fixture.ts';

const [postgres, [redis]] = [postgresPrograms(), redisPrograms()];

function testStalls(server: StallServer, lacks: readonly string[]): void {
  const paths = Object.entries(PATHS).filter(([, { capability }]) => !lacks.includes(capability ?? ''));
  for (const [name, path] of paths)
    test.each(['reads', 'writes'] as const)(`${name}: a process whose %s stall delays no other`, async (kind) => {
      // All key-value commits of PostgreSQL share one lock, so each stalled one adds to the wait.
      const requests = await stallEachRequest({ server, path, kind }, path.capability === 'kv' ? 2 : 6);
      expect(requests).toBeGreaterThan(0);
    });
}

describe.skipIf(postgres === undefined)('PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(postgres!, ['max_connections=300']);
  });
  afterAll(() => server.stop());
  testStalls({ address: () => ({ path: server.socketPath }), open: openPostgres }, []);
});

for (const program of mysqlOrSkipped())
  describe(program.name, () => {
    let server: MysqlServer;
    beforeAll(async () => {
      server = await MysqlServer.start(program);
      const pool = createPool({ host: server.host, port: server.port, user: 'root' });
      await pool.query('create database stalls').finally(() => pool.end());
    });
    afterAll(() => server.stop());
    testStalls({ address: () => ({ path: server.socketPath }), open: openMysql }, ['kv']);
  });

describe.skipIf(redis === undefined)('Redis', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await RedisServer.start(redis!);
  });
  afterAll(() => server.stop());
  testStalls({ address: () => ({ host: server.host, port: server.port }), open: openRedis }, [
    'kv',
    'outboxes',
    'transactions',
  ]);
});

describe('a Quorate node', () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start(1);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  testStalls({ address: () => ({ host: '127.0.0.1', port: cluster.nodes[0]!.port }), open: openCluster }, [
    'outboxes',
    'transactions',
  ]);
});
