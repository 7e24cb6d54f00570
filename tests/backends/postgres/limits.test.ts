import { setTimeout as pause } from 'node:timers/promises';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();

describe.skipIf(programs === undefined)('rate limits on PostgreSQL', () => {
  let server: PostgresServer;
  const pools: pg.Pool[] = [];
  const open = (options: pg.PoolConfig = {}): pg.Pool => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres', ...options });
    pool.on('error', () => {});
    pools.push(pool);
    return pool;
  };
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, []);
    await postgres(open()).prepare();
  });
  afterAll(async () => {
    await Promise.all(pools.map((pool) => pool.end()));
    await server?.stop();
  });

  test.each([{}, { connectionTimeoutMillis: 50 }])(
    'a full pool does not switch a fail-open limit off: %j',
    async (options) => {
      const pool = open({ max: 2, ...options });
      const rule = { max: 1, windowMs: 3_600_000, onFailure: 'allow', timeoutMs: 200 } as const;
      const keys = [1, 2, 3, 4, 5].map((key) => ({ key: `${JSON.stringify(options)} ${key}` }));
      const exhausted = postgres(open()).limit('full pool', { ...rule, onFailure: 'reject', timeoutMs: 20_000 });
      for (const key of keys) await exhausted.acquire(key);
      const connect = (): Promise<pg.PoolClient> => pool.connect().catch(connect);
      const busy = [await connect(), await connect()];
      const limit = postgres(pool).limit('full pool', rule);
      const results = Promise.all(keys.map((key) => limit.tryAcquire(key)));
      await Promise.race([results, pause(1500)]);
      for (const client of busy) client.release();
      expect((await results).filter(({ taken }) => taken)).toEqual([]);
    },
  );

  test.each([
    [{}, true],
    [{ prepares: false }, false],
  ])('with %j, statements are prepared: %s, until the application discards them', async (options, isPrepared) => {
    const pool = open({ max: 1 });
    const limit = postgres(pool, options).limit(`prepared ${isPrepared}`, { max: 3, windowMs: 3_600_000 });
    const hasPrepared = async () => (await pool.query('select from pg_prepared_statements')).rowCount !== 0;
    await limit.acquire();
    expect(await hasPrepared()).toBe(isPrepared);
    await pool.query('discard all');
    await limit.acquire();
    expect(await hasPrepared()).toBe(false);
    expect(await limit.remaining()).toBe(1);
  });

  test('a sample of the stored form of a quota with keys is read', async () => {
    const pool = open();
    await pool.query(
      `insert into quorate_window (name, times, amounts, until) values ($1, $2, '{7}', now() + '1 hour')`,
      ['sample\u001fann', [Date.now() * 1000]],
    );
    const quota = postgres(pool).limit('sample', { max: 50_000, windowMs: 3_600_000 });
    expect(await quota.remaining({ key: 'ann' })).toBe(49_993);
    const take = async (amount: number) => (await quota.tryAcquire({ key: 'ann', amount })).taken;
    expect([await take(49_994), await take(49_993), await take(1)]).toEqual([false, true, false]);
    await quota.reset({ key: 'ann' });
    expect(await quota.remaining({ key: 'ann' })).toBe(50_000);
  });

  test('a quota with keys keeps one row per key, survives a clock that is set back, and deletes idle rows', async () => {
    const pool = open();
    const quota = () => postgres(pool).limit('rows', { max: 50_000, windowMs: 60_000 });
    const names = async () => (await pool.query(`select name from quorate_window where name like 'rows%'`)).rows;
    for (const key of ['idle', 'ann', 'ann']) await quota().acquire({ key, amount: 25_000 });
    await pool.query(`update quorate_window set times = array(select t + 86400000000 from unnest(times) t)`);
    expect((await quota().tryAcquire({ key: 'ann' })).retryAfterMs).toBeLessThanOrEqual(60_000);
    const ahead = `select from quorate_window where name like 'rows%ann' and times[1] > extract(epoch from now()) * 1e6`;
    expect((await pool.query(ahead)).rowCount).toBe(0);
    await pool.query(`update quorate_window set until = now() - interval '2 hours' where name like 'rows%idle'`);
    await quota().acquire({ key: 'bob' });
    await expect.poll(names, { timeout: 20_000 }).toHaveLength(2);
  });
});
