import { connect } from '@quorate/cluster/client';
import { openBackend } from '@quorate/engines';
import { quorate } from '@quorate/engines/quorate';
import { createNodeEnv } from '@quorate/env/node';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { describe, onTestFinished, test } from 'vitest';
import { ProcessCluster } from '../../chaos/process-cluster.ts';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { type SurvivalOptions, surviveFaults, TOTALS } from './stream-survival.fixture.ts';

const programs = postgresPrograms();
const [redisProgram] = redisPrograms();

async function surviveAt(url: string, query?: SurvivalOptions['query']): Promise<void> {
  await using shared = await openBackend(url, { onWarning() {} });
  for (const statement of TOTALS) await query?.(statement);
  const connect = `import { openBackend } from '@quorate/engines';
    const shared = await openBackend(${JSON.stringify(url)});`;
  const projection =
    query === undefined ? ({ transactions: 'none' } as const) : ({ transactions: 'async', query } as const);
  await surviveFaults({ stream: shared.stream('survival'), connect, ...projection });
}

describe('a stream whose consumers are killed and stopped', () => {
  test.skipIf(programs === undefined).each(['read committed', 'repeatable read'])(
    'has an exact projection on PostgreSQL at %s',
    async (level) => {
      const server = await PostgresServer.start(programs!, [`default_transaction_isolation=${level}`]);
      const url = `postgres://postgres@${server.host}:${server.port}/postgres`;
      const pool = new pg.Pool({ connectionString: url });
      onTestFinished(() => pool.end().then(() => server.stop()));
      await surviveAt(url, async (sql) => (await pool.query(sql)).rows);
    },
  );

  test.each(mysqlOrSkipped())('has an exact projection on $name', async (program) => {
    const server = await MysqlServer.start(program);
    const pool = createPool({ host: server.host, port: server.port, user: 'root', connectionLimit: 1 });
    onTestFinished(() => pool.end().then(() => server.stop()));
    for (const statement of ['create database shop', 'use shop']) await pool.query(statement);
    await surviveAt(
      `mysql://root@${server.host}:${server.port}/shop`,
      async (sql) => (await pool.query(sql))[0] as never,
    );
  });

  test.skipIf(redisProgram === undefined)('misses and reorders no event on Redis', async () => {
    const server = await RedisServer.start(redisProgram!);
    onTestFinished(() => server.stop());
    await surviveAt(`redis://${server.host}:${server.port}`);
  });

  test('misses and reorders no event on a Quorate cluster', async () => {
    await using cluster = await ProcessCluster.start(1);
    using env = createNodeEnv({ log: { level: 'silent' } });
    await using client = await connect({ env, endpoints: cluster.endpoints });
    await surviveFaults({
      stream: quorate(client).stream('survival'),
      transactions: 'none',
      connect: `import { connect } from 'quorate';
        import { quorate } from '@quorate/engines/quorate';
        const shared = quorate(await connect({ endpoints: ${JSON.stringify(cluster.endpoints)} }));`,
    });
  });
});
