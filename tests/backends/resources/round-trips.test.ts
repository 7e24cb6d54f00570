/** Bounds the round trips in sequence of the main paths, on each server. */
import { createPool } from 'mysql2/promise';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { ProcessCluster } from '../../chaos/process-cluster.ts';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { variantsOfTier } from '../../servers/variants.fixture.ts';
import { openCluster, openMysql, openPostgres, openRedis } from '../crashes/stalls.fixture.ts';
import { countRoundTrips, TRIP_PATHS } from './round-trips.fixture.ts';

const [postgres, [redis]] = [postgresPrograms(), redisPrograms()];

type Bounds = Record<keyof typeof TRIP_PATHS, number>;

function testRoundTrips(server: Parameters<typeof countRoundTrips>[0], bounds: Bounds): void {
  for (const [name, bound] of Object.entries(bounds))
    test.concurrent(`${name} takes at most ${bound} round trips`, async ({ expect }) => {
      const count = await countRoundTrips(server, TRIP_PATHS[name as keyof Bounds], bound);
      expect(count).toBeGreaterThanOrEqual(1);
      expect(count).toBeLessThanOrEqual(bound);
    });
}

describe.skipIf(postgres === undefined)('PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(postgres!);
  });
  afterAll(() => server.stop());
  testRoundTrips(
    { address: () => ({ path: server.socketPath }), open: openPostgres },
    {
      add: 2,
      append: 2,
      signal: 3,
      run: 13,
    },
  );
});

describe.each(variantsOfTier(mysqlOrSkipped()))('$name', (mysql) => {
  let server: MysqlServer;
  beforeAll(async () => {
    server = await MysqlServer.start(mysql);
    const pool = createPool({ host: server.host, port: server.port, user: 'root' });
    await pool.query('create database stalls').finally(() => pool.end());
  });
  afterAll(() => server.stop());
  testRoundTrips(
    { address: () => ({ path: server.socketPath }), open: openMysql, isPolled: true },
    {
      add: 3,
      append: 4,
      signal: 5,
      // A run and its terms are added in one transaction, which MySQL cannot take as one request.
      run: mysql.name === 'MariaDB' ? 16 : 20,
    },
  );
});

describe.skipIf(redis === undefined)('Redis', () => {
  let server: RedisServer;
  beforeAll(async () => {
    server = await RedisServer.start(redis!);
  });
  afterAll(() => server.stop());
  testRoundTrips(
    { address: () => ({ host: server.host, port: server.port }), open: (port) => openRedis(port, true) },
    {
      add: 1,
      append: 2,
      signal: 2,
      run: 12,
    },
  );
});

describe('a Quorate node', () => {
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start(1);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  testRoundTrips(
    // Each write waits for the disk, so reads beside a run would get ahead of its steps with shorter hops.
    { address: () => ({ host: '127.0.0.1', port: cluster.nodes[0]!.port }), open: openCluster, hopMs: 25 },
    {
      add: 2,
      append: 3,
      signal: 3,
      run: 13,
    },
  );
});
