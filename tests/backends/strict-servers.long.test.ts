/**
 * The whole conformance suite on a second configuration of each SQL server: transactions have a snapshot, and MySQL and
 * MariaDB accept statements of only 4 MiB. Values have the largest size that the manual allows.
 */

import type { Coordinator } from '@quorate/engines';
import { type MysqlClient, mysql } from '@quorate/engines/mysql';
import { type PostgresClient, postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { Redis } from 'ioredis';
import { createPool, type Pool } from 'mysql2/promise';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { newSeeds } from '../../tools/test/seeds.ts';
import { mysqlOrSkipped } from '../servers/installed.fixture.ts';
import { MysqlServer } from '../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';
import { testMysqlConformance } from './mysql/conformance.fixture.ts';
import { drivers, testPostgresConformance } from './postgres/conformance.fixture.ts';
import { compareWithModel, HOUR_MS, WAIT } from './suites/queue-store.fixture.ts';
import { testQueueTransactions } from './suites/sql-queues.fixture.ts';

const MIB = 2 ** 20;
const SEEDS = newSeeds(20);
const QUIET = { onWarning() {} };
const env = createNodeEnv({ log: { level: 'silent' } });
afterAll(() => env[Symbol.dispose]());

/** A string whose JSON has exactly this size, with characters that need escaping in every protocol. */
const textOf = (sizeBytes: number, tag: number = 0): string => `${tag % 10}é'"\\`.padEnd(sizeBytes - 5, 'x');

function closing<Tx>(shared: Coordinator<Tx>): Coordinator<Tx> {
  onTestFinished(() => shared.close({ timeoutMs: 0 }));
  return shared;
}

function testLargeValues<Tx>(open: () => Promise<Coordinator<Tx>>): void {
  test.each(SEEDS)('random queue operations have the same results as in the model, with seed %i', async (seed) =>
    compareWithModel((await open()).backend.queues!, seed),
  );

  test('jobs with the largest payloads, results, progress and logs run, and are listed in shorter pages', async () => {
    const queue = (await open()).queue<string, string>('largest', { timeoutMs: 60_000 });
    const payloads = Array.from({ length: 16 }, (_, index) => textOf(MIB, index));
    const ids = await queue.addMany(payloads.map((data) => ({ data })));
    const worker = queue.work(
      ({ data, progress, log }) => {
        progress(textOf(16_384));
        for (let line = 0; line < 10; line++) log(textOf(2000));
        return data;
      },
      { concurrentMax: 16, ttlMs: 60_000 },
    );
    await worker.stopWhenEmpty();
    for (const [index, id] of ids.entries())
      expect((await queue.result(id)) === payloads[index], `result ${index}`).toBe(true);
    const listed: string[][] = [];
    for (let cursor: string | undefined; listed.length === 0 || cursor !== undefined;) {
      const { jobs, next } = await queue.list('completed', { cursor });
      listed.push(jobs.filter(({ progress }) => progress === textOf(16_384)).map(({ id }) => id));
      cursor = next;
    }
    expect([listed.length > 1, listed.flat().sort()]).toEqual([true, ids.toSorted()]);
  });

  test('10,000 jobs with the longest keys are added at once, and cancelled', async () => {
    const queue = (await open()).queue<number>('q'.repeat(512), { timeoutMs: 60_000 });
    const entries = Array.from({ length: 10_000 }, (_, data) => ({
      data,
      key: `${data % 100}`.padEnd(512, 'k'),
      dedupeKey: `${data}`.padEnd(512, 'd'),
      delayMs: HOUR_MS,
    }));
    expect(await queue.addMany(entries)).toEqual(await queue.addMany(entries));
    expect(await queue.deleteAll()).toBe(entries.length);
  });

  test('results of once() and journals of workflows keep values of their largest size', async () => {
    const shared = await open();
    const [result, step] = [textOf(MIB), textOf(500 * 1024)];
    await shared.once('largest', () => result);
    expect((await shared.once('largest', () => 'again')) === result).toBe(true);
    const copies = shared.workflow('largest', async (run) => {
      const parts = await Promise.all([1, 2, 3, 4, 5, 6].map((part) => run.step(`part ${part}`, () => step)));
      await run.sleep('pause', 1);
      return parts.every((part) => part === step);
    });
    copies.work();
    await copies.start('1');
    expect(await copies.result('1')).toBe(true);
  });
}

const postgresBin = postgresPrograms();
describe.skipIf(postgresBin === undefined)('PostgreSQL at repeatable read', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  beforeAll(async () => {
    server = await PostgresServer.start(postgresBin!, [
      'max_connections=200',
      'default_transaction_isolation=repeatable read',
    ]);
    pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' }).on('error', () => {});
    await postgres(pool).prepare();
  });
  afterAll(() => pool?.end().then(() => server.stop()));
  const open = async (): Promise<Coordinator<PostgresClient>> =>
    closing(postgres(pool, QUIET) as Coordinator<PostgresClient>);

  testLargeValues(open);
  testQueueTransactions<PostgresClient>({
    open,
    async begin() {
      const tx = await pool.connect();
      onTestFinished(() => tx.release(true));
      await tx.query('begin');
      return tx;
    },
    run: (tx, sql) => (tx as pg.PoolClient).query(sql),
    jobTable: 'quorate_queue_job',
  });

  test('a job whose worker fails inside a transaction runs again after its ttlMs', async () => {
    const shared = await open();
    const [queue, store] = [shared.queue<number>('pinned'), shared.backend.queues!];
    const id = await queue.add(1);
    const claimId = 'a'.repeat(24);
    await store.exchange('pinned', [], { claimId, isRepeat: false, limit: 1, ttlMs: HOUR_MS, acceptsSuspect: true });
    expect(await store.pin!('pinned', { id, claimId }, { ttlMs: HOUR_MS, maxMs: HOUR_MS, isForced: false })).toBe(true);
    await store.extend('pinned', [{ id, claimId, isPinned: true }], 100);
    queue.work(({ attempt }) => attempt);
    expect(await queue.result(id)).toBe(2);
  });

  test('a worker learns from one conflict that a handler has a transaction of its own', async () => {
    const shared = await open();
    const queue = shared.queue<number>('own');
    const extend = vi.spyOn(shared.backend.queues!, 'extend');
    const ids = await queue.addMany([{ data: 1 }, { data: 2 }]);
    queue.work(
      async ({ attempt, complete }) => {
        const tx = await pool.connect();
        try {
          await tx.query('begin; select 1');
          extend.mockClear();
          await vi.waitUntil(
            () => extend.mock.settledResults.filter(({ type }) => type === 'fulfilled').length > 1,
            WAIT,
          );
          await complete(tx, attempt);
          await tx.query('commit');
        } finally {
          tx.release(true);
        }
      },
      { concurrentMax: 1, ttlMs: 3000, retryDelayMs: () => 0 },
    );
    expect(await Promise.all(ids.map((id) => queue.result(id)))).toEqual([2, 1]);
  });

  testPostgresConformance({
    env,
    driver: drivers['pg']!,
    schema: 'strict',
    // PostgreSQL has no way to read past a snapshot, so these transactions must be refused and started again.
    refusals: {
      'a transaction with an older snapshot does not repeat work that was completed since': {
        reason: 'serialization-failure',
      },
      'a transaction with an older snapshot can be guarded by a lock that was acquired since': { code: 'lease-lost' },
    },
    server: () => server,
    endpoint: () => server,
  });
});

describe.each(mysqlOrSkipped().map((program) => [program.name, program] as const))(
  '%s with small packets',
  (name, program) => {
    let server: MysqlServer;
    let pool: Pool;
    beforeAll(async () => {
      const snapshots = name === 'MariaDB' ? ['--innodb-snapshot-isolation=ON'] : [];
      server = await MysqlServer.start(program, [
        '--max-allowed-packet=4M',
        '--transaction-isolation=REPEATABLE-READ',
        ...snapshots,
      ]);
      pool = createPool({ host: server.host, port: server.port, user: 'root' });
      await mysql(pool, { database: 'strict', ...QUIET }).prepare();
    });
    afterAll(() => pool?.end().then(() => server.stop()));
    const open = async (): Promise<Coordinator<MysqlClient>> =>
      closing(mysql(pool, { database: 'strict', ...QUIET }) as Coordinator<MysqlClient>);

    testLargeValues(open);
    testQueueTransactions<MysqlClient>({
      open,
      async begin() {
        const tx = await pool.getConnection();
        onTestFinished(() => tx.destroy());
        await tx.beginTransaction();
        return tx;
      },
      run: (tx, sql) => (tx as Pool).query(sql),
      jobTable: 'strict.quorate_queue_job',
    });
    testMysqlConformance(env, () => server);
  },
);

const [redisProgram] = redisPrograms();
describe.skipIf(redisProgram === undefined)('Redis', () => {
  let server: RedisServer;
  let client: Redis;
  beforeAll(async () => {
    server = await RedisServer.start(redisProgram!);
    client = new Redis(server.port, server.host);
  });
  afterAll(() => client?.quit().then(() => server.stop()));

  testLargeValues(async () => closing(redis(client, QUIET)));
});
