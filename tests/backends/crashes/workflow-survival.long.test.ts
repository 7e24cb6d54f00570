import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { RUNS, runWithFaults } from './workflow-survival.fixture.ts';

const programs = postgresPrograms();
const [redisProgram] = redisPrograms();

const starting =
  (connect: string) =>
  (program: string): ChildProcess =>
    spawn(process.execPath, ['--input-type=module', '-e', connect + program], {
      cwd: fileURLToPath(new URL('.', import.meta.url)),
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });

describe.skipIf(programs === undefined)('workflows on PostgreSQL', () => {
  test('2,000 runs survive killed workers and a rolling deployment, and book once each', async () => {
    const server = await PostgresServer.start(programs!);
    onTestFinished(() => server.stop());
    const address = { host: server.host, port: server.port, user: 'postgres' };
    const pool = new pg.Pool(address);
    const shared = postgres(pool);
    onTestFinished(() => shared.close().then(() => pool.end()));
    await shared.prepare();
    await pool.query('create table bookings (n int)');
    await runWithFaults({
      shared,
      book: `async (tx, n) => void (await tx.query('insert into bookings values ($1)', [n]))`,
      start: starting(`
        import pg from 'pg';
        import { postgres } from '@quorate/engines/postgres';
        const shared = postgres(new pg.Pool(${JSON.stringify(address)}), { onWarning() {} });`),
    });
    expect((await pool.query('select n from bookings order by n')).rows.map(({ n }) => n)).toEqual([
      ...Array(RUNS).keys(),
    ]);
  });
});

describe.skipIf(redisProgram === undefined)('workflows on Redis', () => {
  test('2,000 runs survive killed workers and a rolling deployment', async () => {
    const server = await RedisServer.start(redisProgram!);
    onTestFinished(() => server.stop());
    const address = { host: server.host, port: server.port };
    const client = new Redis(address);
    const shared = redis(client, { onWarning() {} });
    onTestFinished(() => shared.close().then(() => client.disconnect()));
    await runWithFaults({
      shared,
      start: starting(`
        import { Redis } from 'ioredis';
        import { redis } from '@quorate/engines/redis';
        const shared = redis(new Redis(${JSON.stringify(address)}), { onWarning() {} });`),
    });
  });
});
