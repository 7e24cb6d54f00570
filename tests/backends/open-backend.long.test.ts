import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { openBackend } from '@quorate/engines';
import { describe, expect, onTestFinished, test } from 'vitest';
import { ProcessCluster } from '../chaos/process-cluster.ts';
import { MysqlServer, mysqlPrograms } from '../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';
import { applicationWith } from './applications/application.fixture.ts';

const PROGRAM = `
  import { openBackend } from '${new URL('../../packages/engines/src/index.ts', import.meta.url)}';
  const shared = await openBackend(process.argv[1]);
  const queue = shared.queue('doubling');
  queue.work(({ data }) => 2 * data);
  const isSql = shared.capabilities.includes('transactions');
  const id = await (isSql ? shared.transaction((tx) => queue.add(21, { tx })) : queue.add(21));
  console.log(shared.backend.name, await queue.result(id));
  await shared.close();`;

/** Runs an application that has one driver. It ends only if `close()` has closed the client. */
async function run(url: string, driver: string): Promise<string> {
  const options = { cwd: await applicationWith(driver), timeout: 60_000, killSignal: 'SIGKILL' } as const;
  const args = ['--input-type=module', '--eval', PROGRAM, url];
  return (await promisify(execFile)(process.execPath, args, options)).stdout.trim();
}

describe('openBackend() prepares the backend, and closes its client', () => {
  const [postgres, [redis], [mysql]] = [postgresPrograms(), redisPrograms(), mysqlPrograms()];

  test.skipIf(postgres === undefined)('on PostgreSQL, with either driver', async () => {
    const server = await PostgresServer.start(postgres!);
    onTestFinished(() => server.stop());
    const url = `postgres://postgres@${server.host}:${server.port}/postgres`;
    expect([await run(url, 'pg'), await run(url, 'postgres')]).toEqual(['postgres 42', 'postgres 42']);
    const failure = await openBackend(url.replace('postgres@', 'hush:hush@')).catch((error: Error) => error);
    expect(failure).toMatchObject({ name: 'EngineError', message: expect.not.stringContaining('hush') });
  });

  test.skipIf(redis === undefined)('on Redis, with either driver', async () => {
    const server = await RedisServer.start(redis!);
    onTestFinished(() => server.stop());
    const url = `redis://${server.host}:${server.port}`;
    expect([await run(url, 'ioredis'), await run(url, 'redis')]).toEqual(['redis 42', 'redis 42']);
  });

  test.skipIf(redis === undefined)(
    'on Redis, with a subscriber that wakes the workers of other processes',
    async () => {
      const server = await RedisServer.start(redis!);
      onTestFinished(() => server.stop());
      const url = `redis://${server.host}:${server.port}`;
      await using worker = await openBackend(url);
      await using sender = await openBackend(url);
      worker.queue('jobs').work(({ data }) => data, { pollMs: 600_000 });
      const queue = sender.queue('jobs');
      for (const data of [1, 2, 3]) expect(await queue.result(await queue.add(data), { waitMaxMs: 10_000 })).toBe(data);
    },
  );

  test.skipIf(mysql === undefined)('on MySQL', async () => {
    const server = await MysqlServer.start(mysql!);
    onTestFinished(() => server.stop());
    const address = `mysql://root@127.0.0.1:${server.port}`;
    await (await openBackend(address, { prefix: 'app' })).close();
    expect(await run(`${address}/app`, 'mysql2')).toBe('mysql 42');
  });

  test('on a Quorate cluster', async () => {
    await using cluster = await ProcessCluster.start(1);
    expect(await run(`quorate://127.0.0.1:${cluster.nodes[0]!.port}`, 'pg')).toBe('quorate 42');
  });
});
