import type { Kv, KvTransaction } from '@quorate/cluster/kv';
import { BankWorkload, kvConformance, ListAppendWorkload } from '@quorate/cluster/kv/testing';
import { postgres } from '@quorate/engines/postgres';
import { createNodeEnv } from '@quorate/env/node';
import { checkBank, checkListAppend, explainAnomalies } from '@quorate/sim/check';
import pg from 'pg';
import postgresJs from 'postgres';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

describe.skipIf(programs === undefined)('the key-value store on PostgreSQL', () => {
  const env = createNodeEnv();
  let server: PostgresServer;
  let pool: pg.Pool;
  let sql: postgresJs.Sql;
  /** One client of each driver. */
  let kv: Kv;
  let other: Kv;

  function connect(more: pg.PoolConfig = {}): pg.Pool {
    const created = new pg.Pool({ host: server.host, port: server.port, user: 'postgres', ...more });
    return created.on('error', () => {});
  }

  beforeAll(async () => {
    // The store must not depend on the default isolation level.
    server = await PostgresServer.start(programs!, ['default_transaction_isolation=repeatable read']);
    pool = connect();
    sql = postgresJs({ host: server.host, port: server.port, user: 'postgres' });
    await postgres(pool).prepare();
    [kv, other] = [postgres(pool).kv(), postgres(sql).kv()];
  });
  afterAll(async () => {
    await Promise.all([pool?.end(), sql?.end()]);
    await server?.stop();
    env[Symbol.dispose]();
  });

  test.each(kvConformance)('$name', async ({ run }) => {
    await expect(run({ env, store: kv.store, otherStore: other.store })).resolves.toBeUndefined();
  });

  test('histories are strictly serializable while connections are terminated', async () => {
    const random = env.random.stream('workload');
    const [lists, bank] = [new ListAppendWorkload({ random }), new BankWorkload({ random })];
    const pools = [1, 2, 3].map(() => connect({ application_name: 'victim' }));
    onTestFinished(async () => void (await Promise.all(pools.map((each) => each.end()))));
    const clients = pools.map((each) => postgres(each, { onWarning() {} }).kv());
    await bank.setUp(kv);
    const run = async (client: Kv, name: number): Promise<void> => {
      for (let step = 1; step <= 25; step += 1) {
        await Promise.all([lists.step(client, name), bank.step(client, name)]);
        if (name === 0 && step % 5 === 0)
          await pool.query(`select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'victim'`);
      }
    };
    await Promise.all([...clients, ...clients].map(run));
    expect((await lists.readAll(kv, 'final')).outcome).toBe('committed');
    expect(lists.history.filter(({ outcome }) => outcome === 'committed').length).toBeGreaterThan(30);
    expect(explainAnomalies(lists.history, checkListAppend(lists.history))).toBe('');
    expect(explainAnomalies(bank.history, checkBank(bank.history, bank))).toBe('');
  });

  test('a commit whose response is lost is unknown, and is applied once', async () => {
    const lossy = connect();
    onTestFinished(() => lossy.end());
    lossy.on('connect', (client) => {
      const query = client.query.bind(client) as (...parameters: unknown[]) => Promise<unknown>;
      const loseCommit = async (): Promise<never> => {
        await query('commit');
        throw new Error('Connection terminated unexpectedly');
      };
      Object.assign(client, { query: (...all: unknown[]) => (all[0] === 'commit' ? loseCommit() : query(...all)) });
    });
    const increment = async (tx: KvTransaction) => tx.set(['once'], ((await tx.get<number>(['once'])).value ?? 0) + 1);
    await expect(postgres(lossy).kv().transaction(increment)).rejects.toMatchObject({ outcome: 'unknown' });
    expect((await kv.get(['once'])).value).toBe(1);
  });

  test('a role that may only read sees no expired keys', async () => {
    await pool.query('create role reader login; grant select on all tables in schema public to reader');
    const readOnly = connect({ user: 'reader', database: 'postgres' });
    onTestFinished(() => readOnly.end());
    const reader = postgres(readOnly).kv();
    await kv.atomic().set(['report', 'a'], 1).set(['report', 'b'], 2, { expireIn: 60_000 }).commit();
    await pool.query('update quorate_kv set expire_at_ms = 1 where expire_at_ms is not null');
    const seen = await reader.snapshot(async (snapshot) => ({
      expired: (await snapshot.get(['report', 'b'])).value,
      count: await snapshot.count({ prefix: ['report'] }),
      last: (await snapshot.list({ prefix: ['report'] }, { reverse: true, limit: 1 }).next()).value?.value,
    }));
    expect(seen).toEqual({ expired: null, count: 1, last: 1 });
  });

  test('old history is removed unless it is pinned, and its snapshots then expire', async () => {
    const sweep = () => postgres(pool).kv().set(['unrelated'], 0);
    await kv.set(['aging'], 'old');
    // Versions follow the server's clock. Move everything so far one hour into the past.
    await pool.query(`truncate quorate_kv_history; update quorate_kv set version = version - 3600000000;
      update quorate_kv_clock set version = version - 3600000000, horizon = 0`);
    await pool.query(`insert into quorate_kv_pin select version, 'infinity' from quorate_kv_clock`);
    await kv.snapshot(async (snapshot) => {
      await snapshot.get(['aging']);
      await kv.set(['aging'], 'new');
      await pool.query('update quorate_kv_history set ended = ended - 1800000000');
      await sweep();
      expect((await snapshot.get(['aging'])).value).toBe('old');
      await pool.query(`update quorate_kv_pin set until = '-infinity'`);
      await sweep();
      await expect(snapshot.get(['aging'])).rejects.toMatchObject({ code: 'snapshot-expired' });
    });
  });

  test('a transaction can use the only connection of the pool, and close() ends the API', async () => {
    const single = connect({ max: 1 });
    onTestFinished(() => single.end());
    const shared = postgres(single, { onWarning() {} });
    const own = shared.kv();
    await own.transaction(async (tx) => {
      await tx.get(['single']);
      tx.set(['single'], (await single.query('select 7 as seven')).rows[0].seven);
    });
    expect((await shared.kv().get(['single'])).value).toBe(7);
    await shared.close();
    await expect(own.get(['single'])).rejects.toMatchObject({ code: 'closed' });
  });

  test('missing tables are reported with the remedy', async () => {
    await expect(postgres(pool, { schema: 'public_2' }).kv().get(['a'])).rejects.toMatchObject({
      code: 'unsupported',
      message: expect.stringContaining('prepare()'),
    });
  });
});
