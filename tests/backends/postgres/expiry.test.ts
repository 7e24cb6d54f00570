import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

describe.skipIf(programs === undefined)('record expiry on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, []);
    pool = new pg.Pool({ host: '127.0.0.1', port: server.port, user: 'postgres', database: 'postgres' });
  });
  beforeEach(async () => {
    await postgres(pool).prepare();
    await pool.query('truncate quorate_expiry, quorate_record');
  });
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  /** Creates the expired records `a` and `b`, and returns a transaction that has locked `a` as a sweep would. */
  async function sweeping(): Promise<pg.PoolClient> {
    for (const key of 'ab') await postgres(pool).backend.records.put(key, Uint8Array.of(1), 0n);
    await pool.query("insert into quorate_expiry (key, until) values ('a', 'epoch'), ('b', 'epoch')");
    const tx = await pool.connect();
    onTestFinished(() => tx.release(true));
    await tx.query("begin; select from quorate_expiry where key = 'a' for update");
    return tx;
  }

  test('a call that waits for its own expiry row has locked no other expiry rows', async () => {
    const tx = await sweeping();
    const expiring = postgres(pool).backend.records.expire!('a', 60_000);
    const waiters = async () => (await pool.query('select from pg_locks where not granted')).rowCount;
    await expect.poll(waiters, { timeout: 20_000 }).toBe(1);
    expect((await tx.query("select from quorate_expiry where key = 'b' for update skip locked")).rowCount).toBe(1);
    await tx.query('commit');
    await expiring;
  });

  test('an expired record that a sweep has locked is not mistaken for a live one', async () => {
    const tx = await sweeping();
    const { records } = postgres(pool).backend;
    await expect(records.removeIfOver!('a')).rejects.toMatchObject({ code: 'in-progress' });
    await tx.query('rollback');
    expect(await records.removeIfOver!('a')).toBe(true);
  });

  test('caches share their values even without the expiry table', async () => {
    await pool.query('drop table quorate_expiry');
    let loads = 0;
    const get = () =>
      postgres(pool)
        .cache('rates', () => ++loads, { freshMs: 600_000, onError() {} })
        .get('EUR');
    expect([await get(), await get()]).toEqual([1, 1]);
    await pool.query("update quorate_lease set until = 'epoch'");
    await expect.poll(get, { timeout: 20_000 }).toBe(2);
    expect([await get(), loads]).toEqual([2, 2]);
  });
});
