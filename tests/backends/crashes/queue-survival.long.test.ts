import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { describe, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { surviveOnPostgres } from '../postgres/queues/queue-survival.fixture.ts';
import { type Payload, runWithFaults } from './queue-survival.fixture.ts';

const SIZE = { jobs: 100_000, keys: 999 };
const programs = postgresPrograms();
const [redisProgram] = redisPrograms();

describe.skipIf(programs === undefined)('a queue on PostgreSQL', () => {
  test('100,000 jobs survive killed and stopped workers and a crash of the database', async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    // A transaction costs as much as dozens of plain jobs.
    await surviveOnPostgres(server, { ...SIZE, isTransactional: (number) => number % 10 === 0 });
  });
});

describe.skipIf(redisProgram === undefined)('a queue on Redis with appendfsync always', () => {
  test('100,000 jobs survive killed and stopped workers and a crash of the server', async () => {
    const server = await RedisServer.start(redisProgram!, '--appendonly', 'yes', '--appendfsync', 'always');
    onTestFinished(() => server.stop());
    const address = { host: server.host, port: server.port };
    const client = new Redis(address).on('error', () => {});
    const shared = redis(client, { onWarning() {} });
    onTestFinished(() => shared.close().then(() => client.disconnect()));
    await runWithFaults({
      ...SIZE,
      isTransactional: () => false,
      queue: shared.queue<Payload>('survival'),
      connect: `
        import { Redis } from 'ioredis';
        import { redis } from '@quorate/engines/redis';
        const shared = redis(new Redis(${JSON.stringify(address)}).on('error', () => {}), { onWarning() {} });`,
      async restartDatabase() {
        await server.kill('SIGKILL');
        await server.begin();
      },
    });
  });
});
