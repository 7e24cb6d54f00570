import { setTimeout as pause } from 'node:timers/promises';
import { type PostgresClient, postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import postgresJs from 'postgres';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { testRequestTransactions } from '../idempotency/transaction.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

describe.skipIf(programs === undefined)('the work of once on PostgreSQL', () => {
  let server: PostgresServer;
  let pool: pg.Pool;
  const settings = () => ({ host: '127.0.0.1', port: server.port, user: 'postgres', database: 'postgres', max: 1 });
  const kept = async (): Promise<number[]> => (await pool.query('select n from t order by n')).rows.map(({ n }) => n);
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, []);
    pool = new pg.Pool(settings());
    await postgres(pool).prepare();
    await pool.query('create table t (n int unique deferrable initially deferred)');
  });
  beforeEach(async () => void (await pool.query('truncate t, quorate_record')));
  afterAll(async () => {
    await pool?.end();
    await server?.stop();
  });

  testRequestTransactions(async () => {
    const own = new pg.Pool({ ...settings(), max: 5 });
    onTestFinished(() => own.end());
    await pool.query('create table if not exists payments (id int); truncate payments');
    return {
      shared: postgres(own, { onWarning() {} }) as never,
      count: async () => (await pool.query('select from payments')).rowCount!,
      disconnect: 'select pg_terminate_backend(pg_backend_pid())',
    };
  });

  test.each(['pg', 'postgres.js'])(
    'is not reported as done when an unawaited query fails just before the commit: %s',
    async (client) => {
      const sql = client === 'pg' ? undefined : postgresJs(settings());
      onTestFinished(() => sql?.end());
      const shared = postgres((sql ?? pool) as PostgresClient);
      for (const n of [1, 2, 3, 4]) {
        const done = shared.once(`order ${n}`, async (tx) => {
          const ask = async (text: string) => ('unsafe' in tx ? tx.unsafe(text) : tx.query(text));
          await ask(`insert into t values (${n})`);
          const late = async () => {
            for (let left = 5 - n; ; left--) await ask(`select 1 / ${left}`);
          };
          late().catch(() => {});
          return true;
        });
        expect(await done.catch(() => false)).toBe((await kept()).includes(n));
      }
    },
  );

  test('runs in a transaction on the pool wrapper of @fastify/postgres, which is not itself a transaction', async () => {
    const wrapped = { pool, query: pool.query.bind(pool), transact() {} };
    const shared = postgres(wrapped);
    await shared.once('a', (tx) => tx.query('insert into t values (1)').then(() => {}));
    expect(await kept()).toEqual([1]);
    await expect(async () => shared.outbox().send(wrapped, { key: 'k', body: 1 })).rejects.toThrow(
      'within a transaction',
    );
  });

  test('rejects tables that were restored without primary keys, and grants no lock on them', async () => {
    const shared = postgres(pool, { schema: 'restored' });
    await shared.prepare();
    await pool.query('alter table restored.quorate_lease drop constraint quorate_lease_pkey');
    await expect(shared.prepare()).rejects.toThrow(
      'no primary key on "restored".quorate_lease, which can happen after',
    );
    await expect(shared.lock('x').tryAcquire()).rejects.toThrow('lacks its primary key');
    for (const table of ['quorate_record', 'quorate_meter', 'quorate_quota'])
      await pool.query(`alter table restored.${table} drop constraint ${table}_pkey`);
    await expect(shared.backend.records.put('x', Uint8Array.of(1), 0n)).rejects.toThrow('lacks its primary key');
    for (const limit of [{ perSecond: 1 }, { max: 1, windowMs: 1000 }])
      await expect(shared.limit('x', limit).tryAcquire()).rejects.toThrow('lacks its primary key');
  });

  test.each([
    ['elsewhere', 'alter table elsewhere.quorate_lease add id serial primary key'],
    ['invalid', 'create unique index concurrently on invalid.quorate_lease (name)'],
  ])('rejects tables whose key is %s', async (schema, change) => {
    const shared = postgres(pool, { schema });
    await shared.prepare();
    await pool.query(`alter table ${schema}.quorate_lease drop constraint quorate_lease_pkey`);
    await pool.query(`insert into ${schema}.quorate_lease (name) values ('twice'), ('twice')`);
    await pool.query(change).catch((error) => expect(error.code).toBe('23505'));
    await expect(shared.prepare()).rejects.toMatchObject({ code: 'not-prepared' });
  });

  test('reports why the server terminated its session', async () => {
    const done = postgres(pool).once('slow', async (tx) => {
      await tx.query('set local idle_in_transaction_session_timeout = 10');
      await new Promise((ended) => tx.once('error', ended));
    });
    await expect(done).rejects.toThrow('idle-in-transaction timeout');
  });

  const standbys = async (names: string): Promise<void> => {
    await pool.query(`alter system set synchronous_standby_names = '${names}'`);
    await pool.query('select pg_reload_conf()');
  };

  test('is reported as done, also on retry, only once a synchronous standby has it', async () => {
    const own = new pg.Pool(settings());
    onTestFinished(() => own.end());
    const pay = () => postgres(own).once('pay', () => 'receipt');
    await pay();
    await standbys('*');
    const calls: Promise<string>[] = [];
    const waiting = async (): Promise<unknown> => {
      calls.push(pay());
      return (await pool.query(`select from pg_stat_activity where wait_event = 'SyncRep'`)).rowCount;
    };
    try {
      await expect.poll(waiting, { timeout: 20_000 }).toBe(1);
    } finally {
      await standbys('');
    }
    expect(new Set(await Promise.all(calls))).toEqual(new Set(['receipt']));
  });

  test('has an unknown outcome, as a lock does, when postgres.js cancels the wait for a synchronous standby', async () => {
    const sql = postgresJs({ ...settings(), query_timeout: 1, onnotice() {} });
    onTestFinished(() => standbys('').then(() => sql.end()));
    const shared = postgres(sql);
    await standbys('*');
    const doubt = { outcome: 'unknown', message: expect.stringContaining('synchronous standby') };
    const { leases } = shared.backend;
    let n = 0;
    for (const ask of [
      () => shared.once(`pay ${n++}`, () => 'receipt'),
      () => leases.acquire({ name: `doubt ${n++}`, attempt: 'a', ttlMs: 1000 } as never),
    ])
      await expect.poll(() => ask().catch((error) => error), { timeout: 30_000 }).toMatchObject(doubt);
  });

  test('rejects while one of its queries is blocked, and keeps the same session', async () => {
    const own = new pg.Pool(settings());
    onTestFinished(() => own.end());
    const session = async (): Promise<unknown> => (await own.query('select pg_backend_pid()')).rows;
    const before = await session();
    await pool.query('select pg_advisory_lock(1)');
    const failed = postgres(own).once('late', (tx) => {
      void tx.query('insert into t select 1 from pg_advisory_xact_lock(1)');
      throw new Error('too slow');
    });
    await expect(failed).rejects.toThrow('too slow');
    await pool.query('select pg_advisory_unlock_all()');
    expect([await session(), await kept()]).toEqual([before, []]);
  });

  test('rejects with its own error even if it has left a query open', async () => {
    const failed = postgres(pool).once('import', (tx) => {
      void tx.query({ submit() {}, handleError() {} });
      throw new Error('bad row');
    });
    await expect(failed).rejects.toThrow('bad row');
    expect(await kept()).toEqual([]);
  });

  const widePool = (level: string): pg.Pool => {
    const wide = new pg.Pool({
      ...settings(),
      max: 3,
      options: `-c default_transaction_isolation=${level.replace(' ', '\\ ')}`,
    });
    onTestFinished(() => wide.end());
    return wide;
  };

  test('may query the pool and nest, however many calls arrive together', async () => {
    const own = new pg.Pool({ ...settings(), max: 5 });
    onTestFinished(() => own.end());
    const shared = postgres(own);
    const insert = (n: number) => own.query('insert into t values ($1)', [n]).then(() => {});
    const pay = (n: number) => shared.once(`outer ${n}`, () => shared.once(`inner ${n}`, () => insert(n)));
    await shared.lock('report').run(() => Promise.all(Array.from({ length: 12 }, (_, n) => pay(n))));
    expect(await kept()).toHaveLength(12);
  });

  test.each(['pg', 'postgres.js'])(
    'is not repeated if it never used the connection that it lost: %s',
    async (client) => {
      const options = { ...settings(), max: 2 };
      const own = client === 'pg' ? new pg.Pool(options) : postgresJs(options);
      onTestFinished(() => own.end());
      const shared = postgres(own as PostgresClient);
      let charges = 0;
      const charge = async (): Promise<number> => {
        await pool.query("select pg_terminate_backend(pid, 5000) from pg_stat_activity where state like 'idle in%'");
        return ++charges;
      };
      expect([await shared.once('charge', charge), await shared.once('charge', charge)]).toEqual([1, 1]);
    },
  );

  test('does not fail in repeatable read because another call has removed expired results', async () => {
    const shared = postgres(widePool('repeatable read'));
    const month = { keepMs: 2_600_000_000 };
    await shared.once('yesterday', () => 1, { keepMs: 1 });
    await pause(20);
    const work = async () => {
      await shared.once('ben', () => 1, month);
      await expect.poll(() => shared.backend.records.get('once/yesterday'), { timeout: 30_000 }).toBeUndefined();
      return 'done';
    };
    expect(await shared.once('ann', work, month)).toBe('done');
  });

  test('is not skipped because of an expired result that an open transaction is removing', async () => {
    const wide = widePool('read committed');
    const shared = postgres(wide);
    const remind = (answer: string) => shared.once('remind', () => answer, { keepMs: 1 }).catch(({ code }) => code);
    await remind('old');
    await pause(20);
    const tx = await wide.connect();
    await tx.query('begin');
    // Without a pool, the cleanup has to run in this transaction.
    await postgres(tx).once('other', () => 1, { tx, keepMs: 1 });
    const during = await remind('new');
    await tx.query('commit');
    tx.release();
    expect([during, await remind('new')]).toEqual(['in-progress', 'new']);
  });

  test("removes expired results outside the caller's transaction, which may stay open for a long time", async () => {
    const wide = widePool('read committed');
    const shared = postgres(wide);
    await shared.once('stale', () => 'old', { keepMs: 1 });
    await pause(20);
    const tx = await wide.connect();
    onTestFinished(() => tx.release(true));
    await tx.query('begin');
    await shared.once('import', () => 1, { tx, keepMs: 60_000 });
    await expect.poll(() => shared.backend.records.get('once/stale'), { timeout: 30_000 }).toBeUndefined();
    expect(await shared.once('stale', () => 'new', { keepMs: 1 })).toBe('new');
  });

  test('leaves few expired results, however many calls wait for a connection', async () => {
    const shared = postgres(pool);
    await pool.query("insert into quorate_expiry select 'old ' || n, now() from generate_series(1, 400) n");
    let left = 0;
    for (const round of 'abc') {
      await Promise.all(Array.from({ length: 50 }, (_, i) => shared.once(round + i, () => 1, { keepMs: 600_000 })));
      left = (await pool.query("select from quorate_expiry where key like 'old %'")).rowCount!;
    }
    expect(left).toBe(0);
  });

  test("does not store its result in the connection's next transaction, and does not start outside a transaction", async () => {
    const wide = widePool('read committed');
    const [shared, tx] = [postgres(wide), await wide.connect()];
    onTestFinished(() => tx.release(true));
    await tx.query('begin');
    const work = () => tx.query('rollback and chain').then(() => shared.once('of the next', () => 1, { tx }));
    await expect(shared.once('k', work, { tx })).rejects.toThrow('ended its transaction');
    await tx.query('commit');
    const outside = { query: tx.query.bind(tx) };
    await expect(shared.once('k', () => expect.unreachable(), { tx: outside })).rejects.toThrow('within a transaction');
    expect(await shared.once('k', () => 'anew')).toBe('anew');
  });

  test('is rejected on a reserved connection of postgres.js 4 until a transaction has begun', async () => {
    const sql = postgresJs(settings());
    const tx = await sql.reserve();
    const pay = () => postgres(tx).once('pay', () => 'paid', { tx });
    await expect(pay()).rejects.toThrow('tx must be a client within a transaction');
    await tx.unsafe('begin');
    expect(await pay()).toBe('paid');
    await tx.unsafe('commit');
    tx.release();
    await sql.end();
  });

  test.each(['BEGIN;', 'start transaction', 'commit', 'rollback'])('is not stored if it executes %s', async (text) => {
    let told: unknown;
    const paid = postgres(pool).once('pay', async (tx) => {
      await tx.query('insert into t values (1)');
      told = await new Promise((resolve) => tx.query({ text }, resolve));
    });
    await expect(paid).rejects.toThrow('remove commit');
    expect([String(told), await kept()]).toEqual([expect.stringContaining('already runs in a transaction'), []]);
  });

  test.each<[string, (tx: postgresJs.TransactionSql) => unknown]>([
    ['rollback()', (tx) => void tx.rollback()],
    ['a batch', (tx) => tx.batch([tx`commit`, tx`select 1`])],
    ['begin()', (tx) => tx.begin((inner) => inner`commit--now`)],
  ])('cannot end its transaction with %s of postgres.js 4', async (_way, end) => {
    const sql = postgresJs(settings());
    onTestFinished(() => sql.end());
    const paid = postgres(sql).once('pay', async (tx) => {
      await tx`insert into t values (1)`;
      await end(tx);
    });
    await expect(paid).rejects.toMatchObject({ reason: 'nested-transaction', outcome: 'unknown' });
    expect(await kept()).toEqual([]);
  });

  test('does not block a migration that has nothing to do', async () => {
    const other = new pg.Pool({ ...settings(), options: '-c lock_timeout=1s' });
    onTestFinished(() => other.end());
    const shared = postgres(pool);
    const migrated = shared.once('pay', async (tx) => {
      await tx.query('lock quorate_outbox, quorate_expiry in row exclusive mode');
      return (await other.query(shared.migration)).command;
    });
    expect(await migrated).toBe('DO');
  });

  test('is not repeated after prepare() has added a table, when the schema of the role is first in the search path', async () => {
    await postgres(pool).once('pay', () => 'first');
    await pool.query('create schema postgres; drop table quorate_quota');
    const other = new pg.Pool(settings());
    onTestFinished(() => other.query('drop schema postgres cascade').then(() => other.end()));
    const notices: unknown[] = [];
    other.on('connect', (client) => client.on('notice', ({ message }) => notices.push(message)));
    const shared = postgres(other);
    await shared.prepare();
    expect(await shared.once('pay', () => 'second')).toBe('first');
    await other.query(shared.migration);
    expect(notices.at(-1)).toContain('in postgres hide those');
  });

  test('may roll back to a savepoint, and keeps its connection to the end', async () => {
    await postgres(pool).once('pay', async (tx) => {
      for (const text of ['savepoint s', 'insert into t values (1)', 'rollback to s']) await tx.query(text);
      tx.release();
      expect(pool.idleCount).toBe(0);
      await tx.query('insert into t values (2)');
    });
    expect(await kept()).toEqual([2]);
  });

  describe('with postgres.js', () => {
    let sql: postgresJs.Sql;
    beforeEach(() => {
      sql = postgresJs({ ...settings(), transform: { value: { from: (value: unknown) => value ?? undefined } } });
    });
    afterEach(() => sql.end({ timeout: 0 }));

    test('writes nothing after it has failed, and does not commit', async () => {
      let late!: () => Promise<unknown>;
      const paid = postgres(sql).once('pay', async (tx) => {
        const query = tx`insert into t values (1)`;
        late = async () => await query;
        await tx`insert into t values (2)`;
        await tx`commit`;
      });
      await expect(paid).rejects.toThrow('already runs in a transaction');
      await expect(late()).rejects.toThrow('the transaction has ended');
      expect(await kept()).toEqual([]);
    });

    test.each(['idle', 'asking', 'in a savepoint'])(
      'writes nothing after losing its connection while it was %s',
      async (when) => {
        let ended!: Promise<unknown>;
        const work = async (tx: postgresJs.TransactionSql): Promise<void> => {
          const [row] = await tx`select pg_backend_pid() as pid`;
          const cut = pool.query('select pg_sleep(0.1), pg_terminate_backend($1)', [row!['pid']]);
          if (when === 'asking') await tx`select pg_sleep(20)`;
          await cut;
          await pause(200);
          await tx`insert into t values (1)`;
        };
        const paid = postgres(sql).once('pay', (tx) => {
          ended = when === 'in a savepoint' ? tx.savepoint(work) : work(tx);
          return ended;
        });
        await expect(paid).rejects.toThrow();
        await expect(ended).rejects.toThrow();
        const again = () => postgres(sql).once('pay', (tx) => tx`insert into t values (2)`.then(() => 'paid'));
        await expect.poll(again, { timeout: 20_000 }).toBe('paid');
        expect(await kept()).toEqual([2]);
      },
    );

    test('does not count as done if its commit fails', async () => {
      await expect(postgres(sql).once('pay', (tx) => tx`insert into t values (1), (1)`)).rejects.toThrow('23505');
      await postgres(sql).once('pay', (tx) => tx`insert into t values (2)`);
      expect(await kept()).toEqual([2]);
    });

    test('stores its result through an object that has only a query method', async () => {
      const pay = (answer: string) =>
        sql.begin((own) => {
          const query = async (text: string, values: never[]) => ({ rows: await own.unsafe(text, values) });
          return postgres(pool).once('pay', () => answer, { tx: { query } as never });
        });
      expect([await pay('a\\b'), await pay('twice')]).toEqual(['a\\b', 'a\\b']);
    });

    test('is awaited by a close that started before it', async () => {
      const shared = postgres(sql);
      const held = await shared.lock('report').acquire();
      const ends: string[] = [];
      const closed = shared.close().then(() => ends.push('closed'));
      const released = held.release();
      await shared.once('pay', async () => {
        await pause(200);
        ends.push('paid');
      });
      await Promise.all([released, closed]);
      expect(ends).toEqual(['paid', 'closed']);
    });

    test('may be a list of queries, with fragments and savepoints', async () => {
      await postgres(sql).once('pay', (tx) => [
        tx`insert into ${tx('t')} ${tx`values (1)`}`,
        tx.savepoint((inner) => [inner`insert into t values (2)`]),
      ]);
      expect(await kept()).toEqual([1, 2]);
    });

    test('has its messages relayed by a client that returns undefined for null', async () => {
      const shared = postgres(sql);
      const outbox = shared.outbox<number>('mail');
      const delivered: number[] = [];
      const relaying = outbox.relay(({ body }) => void delivered.push(body));
      await pause(300);
      await shared.once('pay', (tx) => outbox.send(tx, { key: 'k', body: 1 }));
      await expect.poll(() => delivered, { timeout: 20_000 }).toEqual([1]);
      await shared.close();
      await relaying;
    });
  });
});
