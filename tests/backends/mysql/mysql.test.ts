import { type MysqlClient, mysql } from '@quorate/engines/mysql';
import { createNodeEnv } from '@quorate/env/node';
import { createPool } from 'mysql2';
import {
  createPool as createPromisePool,
  type PoolConnection,
  type PoolOptions,
  type RowDataPacket,
} from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { variantsOfTier } from '../../servers/variants.fixture.ts';
import { expectAllAfterFailover, expectRestAfterDeletion, outboxStoreOf } from '../suites/outbox-store.fixture.ts';
import { expectRemovalAroundBacklog } from './backlog.fixture.ts';
import { prepareOn, testMysqlConformance } from './conformance.fixture.ts';
import { testLimitRows } from './limits.fixture.ts';
import { testPool } from './pool.fixture.ts';
import { testQueues } from './queues.fixture.ts';
import { testRequestsOnMysql } from './requests.fixture.ts';
import { testSchema } from './schema.fixture.ts';
import { testSessions } from './sessions.fixture.ts';
import { testPlainAppends } from './streams.fixture.ts';

const programs = mysqlOrSkipped();

describe.each(variantsOfTier(programs).map((program) => [program.name, program] as const))('%s', (_name, program) => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let server: MysqlServer;
  beforeAll(async () => {
    server = await MysqlServer.start(program);
  });
  afterAll(async () => {
    await server?.stop();
    env[Symbol.dispose]();
  });

  const settings = (port: number) => ({ host: '127.0.0.1', port, user: 'root', connectionLimit: 2 });

  testMysqlConformance(env, () => server);

  testLimitRows(() => settings(server.port));

  testPlainAppends(() => server.port);

  test('work is refused in a transaction of another database or server, but not of another pool', async () => {
    const second = await MysqlServer.start(program);
    const pools: ReturnType<typeof createPromisePool>[] = [];
    onTestFinished(() => Promise.all(pools.map((pool) => pool.end())).then(() => second.stop()));
    const open = async (port: number, database: string) => {
      pools.push(createPromisePool(settings(port)), createPromisePool({ ...settings(port), database }));
      await mysql(pools.at(-2)!, { database }).prepare();
      return mysql(pools.at(-1)!);
    };
    const [otherDatabase, otherServer] = [await open(server.port, 'there'), await open(second.port, 'here')];
    const [sameDatabase, shared] = [await open(server.port, 'here'), await open(server.port, 'here')];
    const add = (tx: MysqlClient) => shared.queue('places').add(1, { tx });
    await sameDatabase.transaction(add);
    await expect(otherDatabase.transaction(add)).rejects.toThrow('uses the database there');
    await expect(otherServer.transaction(add)).rejects.toThrow('on another server');
    const switched = shared.transaction((tx) => tx.query('use there').then(() => add(tx)));
    await expect(switched).rejects.toThrow('uses the database there');
    await otherDatabase.transaction((tx) => mysql(pools.at(-1)!, { database: 'here' }).queue('places').add(2, { tx }));
    expect(await sameDatabase.queue('places').counts()).toMatchObject({ waiting: 2 });
  }, 120_000);

  test('cleanup of unused names skips a guarded transaction, which blocks no other lock', async () => {
    const pool = createPromisePool({ ...settings(server.port), connectionLimit: 3 });
    const shared = mysql(pool, { database: 'tidy' });
    await shared.prepare();
    for (const name of ['b', 'c', 'e', 'f']) await shared.lock(name).run(() => {});
    await pool.query('update tidy.quorate_fence set token = token - 7200000000');
    const tx = await pool.getConnection();
    await shared.lock('d').run(async (held) => {
      await tx.beginTransaction();
      await held.guard(tx);
      // Adding a name triggers the cleanup of the names that sort after it.
      await mysql(pool, { database: 'tidy' })
        .lock('a')
        .run(() => {});
      const [left] = await pool.query<RowDataPacket[]>('select name from tidy.quorate_lease order by name');
      await tx.commit();
      expect(left.map(({ name }) => String(name))).toEqual(['a', 'd']);
    });
    tx.release();
    await pool.end();
  });

  testSessions(() => server.port);
  testSchema(() => server.port);
  testQueues(() => server.port);

  // The remaining tests run on the first server only.
  if (program !== programs[0]) return;

  testPool(() => server.port);
  testRequestsOnMysql(() => server.port);

  test('a callback-style pool works too, and errors say what is missing', async () => {
    const pool = createPool(settings(server.port));
    const shared = mysql(pool, { database: 'callbacks' });
    await expect(shared.lock('x').acquire()).rejects.toMatchObject({ code: 'not-prepared' });
    await shared.prepare();
    expect(await shared.once('x', () => 'done')).toBe('done');
    await pool.promise().query('truncate callbacks.quorate_claim');
    await expect(shared.once('y', () => 'done')).rejects.toMatchObject({ code: 'not-prepared' });
    await shared.prepare();
    expect(await shared.once('y', () => 'done')).toBe('done');
    const guard = (): Promise<void> => shared.backend.joined!.guard(pool, 'x', 1n);
    await expect((async () => guard())()).rejects.toThrow('tx must be a connection within a transaction');
    expect(() => mysql({} as never)).toThrow('client must be a pool of mysql2 or mysql2/promise');
    await pool.promise().end();
  });

  test("concurrent or repeated calls of prepare do not block each other's keys", async () => {
    const pool = createPromisePool(settings(server.port));
    const prepared = async () => {
      const shared = mysql(pool, { database: 'together' });
      await shared.prepare();
      return shared;
    };
    const keys = [...'abcd'];
    expect(await Promise.all(keys.map(async (key) => (await prepared()).once(key, () => key)))).toEqual(keys);
    const shared = await prepared();
    await pool.query('drop table together.quorate_quota');
    expect(await shared.once('long', () => prepared().then(() => 'done'))).toBe('done');
    await pool.end();
  });

  test('with read uncommitted, prepare does not rely on rows that another transaction is still adding', async () => {
    const pool = createPool(settings(server.port));
    pool.on('connection', (each) => void each.query('set session transaction isolation level read uncommitted'));
    const shared = mysql(pool, { database: 'dirty' });
    await shared.prepare();
    const other = await pool.promise().getConnection();
    for (const sql of ['truncate dirty.quorate_claim', 'begin', shared.migration!.split(';').at(-2)!])
      await other.query(sql);
    const done = shared.prepare().then(() => shared.once('x', () => 'done'));
    await Promise.all([expect(done).resolves.toBe('done'), other.query('do sleep(0.5)').then(() => other.rollback())]);
    await pool.promise().end();
  });

  test('a key in progress is reported immediately, even when every read takes a lock', async () => {
    const pool = createPool(settings(server.port));
    pool.on('connection', (each) => void each.query('set session transaction isolation level serializable'));
    const shared = mysql(pool, { database: 'serial' });
    await shared.prepare();
    const again = () => shared.once('x', () => 'twice', { timeoutMs: 3000 }).catch(({ code }) => code);
    expect(await shared.once('x', again)).toBe('in-progress');
    await pool.promise().end();
  });

  test('a relay skips no message after a failover has reset the positions', async () => {
    const pool = createPromisePool(settings(server.port));
    const shared = mysql(pool, { database: 'failover' });
    await shared.prepare();
    await expectAllAfterFailover(shared, async () => {
      for (const table of ['outbox', 'outbox_number']) await pool.query(`delete from failover.quorate_${table}`);
    });
    await pool.end();
  });

  test('messages after a dead letter are delivered when its row is deleted manually', async () => {
    const pool = createPromisePool(settings(server.port));
    const shared = mysql(pool, { database: 'by_hand' });
    await shared.prepare();
    await expectRestAfterDeletion(shared, () => pool.query('delete from by_hand.quorate_outbox where why is not null'));
    await pool.end();
  });

  test('removing delivered messages does not scan the backlog', () =>
    expectRemovalAroundBacklog(settings(server.port)));

  test('once discards a read-only connection', async () => {
    await prepareOn(server, 'failover');
    const pool = createPromisePool({ ...settings(server.port), connectionLimit: 1 });
    await pool.query('set session transaction read only');
    const pay = (): Promise<string> => mysql(pool, { database: 'failover' }).once('x', () => 'paid');
    await expect(pay()).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
    expect(await pay()).toBe('paid');
    await pool.end();
  });

  test('a retry that the server rolls back is repeated, and concurrent messages neither overtake nor block it', async () => {
    const pool = createPromisePool(settings(server.port));
    const other = createPromisePool(settings(server.port));
    let meanwhile: (() => Promise<unknown>) | undefined;
    let deadlocks = 0;
    const client = {
      async query(asked: { sql: string }) {
        const answer = await pool.query(asked);
        if (asked.sql.startsWith('select seq')) await meanwhile?.();
        return answer;
      },
      async getConnection() {
        if (deadlocks-- > 0) throw Object.assign(new Error('Deadlock found'), { errno: 1213, sqlState: '40001' });
        return pool.getConnection();
      },
    };
    const shared = mysql(client as unknown as MysqlClient, { database: 'retried' });
    await shared.prepare();
    const outbox = shared.outbox('x');
    const store = outboxStoreOf(shared);
    const send = (body: number): Promise<void> => shared.once(`${body}`, (tx) => outbox.send(tx, { key: 'a', body }));
    await shared.lock('x').run(async (held) => {
      const read = () => store.read('x', 0, 10, held);
      await send(1);
      await store.park('x', (await read())[0]!.position, true, 'no', held);
      await send(2);
      meanwhile = async () => {
        meanwhile = undefined;
        deadlocks = 1;
        expect(await outbox.redrive('a')).toBe(1);
      };
      await read();
      const again = await read();
      expect(again.map(({ body }) => body)).toEqual(['1', '2']);
      // A retry also does not wait for a transaction that sends, which the server might roll back as a deadlock.
      await store.park('x', again[0]!.position, true, 'no', held);
      await shared.once('open', async (tx) => {
        await outbox.send(tx, { key: 'a', body: 3 });
        expect(await mysql(other, { database: 'retried' }).outbox('x').drop('a')).toBe(1);
      });
      expect((await read()).map(({ body }) => body)).toEqual(['2', '3']);
    });
    await Promise.all([pool.end(), other.end()]);
  });

  test('relay and operator statements do not wait for an open transaction that has sent a message', async () => {
    const pool = createPromisePool(settings(server.port));
    pool.on('connection', (connection) => void connection.query('set innodb_lock_wait_timeout = 1'));
    const shared = mysql(pool, { database: 'beside' });
    await shared.prepare();
    const [outbox, store] = [shared.outbox('x'), outboxStoreOf(shared)];
    const open = await pool.getConnection();
    await open.beginTransaction();
    await outbox.send(open, { key: 'a', body: 'open' });
    const messages = Array.from({ length: 20 }, (_, body) => ({ key: `${body % 2}`, body }));
    await shared.once('x', (tx) => outbox.send(tx, ...messages));
    await outbox.send(open, { key: 'a', body: 'open' });
    await shared.lock('x').run(async (held) => {
      await store.park('x', (await store.read('x', 0, 100, held))[0]!.position, true, 'no', held);
      expect(await outbox.drop('0')).toBe(1);
      const read = await store.read('x', 0, 100, held);
      expect(read).toHaveLength(19);
      await store.remove(
        'x',
        read.map(({ position }) => position),
      );
    });
    await open.rollback();
    open.release();
    expect(await shared.outboxes()).toEqual([]);
    await pool.end();
  });

  test('listing and retrying read only their own rows', async () => {
    const pool = createPromisePool({ ...settings(server.port), connectionLimit: 1 });
    const shared = mysql(pool, { database: 'listed' });
    await shared.prepare();
    await pool.query(
      "insert into listed.quorate_record select concat('once/', place), '', 1 from listed.quorate_claim",
    );
    await pool.query(
      "insert into listed.quorate_outbox (name, id, word, body) select 'x', '', place, '1' from listed.quorate_claim",
    );
    const read = async (): Promise<number> => {
      const [rows] = await pool.query("show session status like 'Handler_read%next'");
      return (rows as { Value: string }[]).reduce((sum, { Value }) => sum + Number(Value), 0);
    };
    const before = await read();
    expect(await shared.backend.records.list('job/')).toEqual([]);
    expect(await shared.outbox('x').redrive('7')).toBe(0);
    expect((await read()) - before).toBeLessThan(1000);
    await pool.end();
  });

  test('a connection whose transaction has ended is rejected, because a guard would protect nothing', async () => {
    const pool = createPromisePool(settings(server.port));
    const shared = mysql(pool, { database: 'ended' });
    await shared.prepare();
    const tx = await pool.getConnection();
    await shared.lock('x').run(async (held) => {
      await tx.beginTransaction();
      await held.guard(tx);
      await tx.commit();
      const message = 'tx must be a connection within a transaction';
      await expect(held.guard(tx)).rejects.toThrow(message);
      await expect(shared.once('x', () => 'never', { tx })).rejects.toThrow(message);
    });
    const declined = (own: MysqlClient): Promise<unknown> => (own as typeof tx).query('rollback');
    await expect(shared.once('declined', declined)).rejects.toThrow('remove commit');
    expect(await shared.once('declined', () => 'paid')).toBe('paid');
    tx.release();
    await pool.end();
  });

  test('work that continues after a deadlock rollback leaves neither a result nor a message', async () => {
    const pool = createPromisePool({ ...settings(server.port), connectionLimit: 3 });
    const shared = mysql(pool, { database: 'undone' });
    await shared.prepare();
    await pool.query('create table undone.t (id int primary key, n int)');
    await pool.query('insert into undone.t values (1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (6, 0), (7, 0), (8, 0)');
    const other = await pool.getConnection();
    const loseDeadlock = async (tx: PoolConnection): Promise<void> => {
      await other.beginTransaction();
      // The larger transaction wins.
      await other.query('update undone.t set n = n + 1 where id >= 3');
      await tx.query('update undone.t set n = 100 where id = 1');
      const won = other.query('select * from undone.t where id = 1 for update');
      const lost = tx.query('update undone.t set n = 100 where id = 3');
      const queued = tx.execute('insert into undone.t values (10, 0)');
      await expect(lost).rejects.toThrow('Deadlock');
      await won;
      await other.rollback();
      await queued;
    };
    const send = (tx: PoolConnection) => shared.outbox('paid').send(tx, { key: 'k', body: 'paid' });
    const write = (tx: PoolConnection) => tx.query('insert into undone.t values (9, 0)');
    for (const last of [async () => {}, send, write]) {
      const paid = shared.once('pay', (tx) => loseDeadlock(tx).then(() => last(tx).then(() => 'paid')));
      await expect(paid).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
    }
    expect((await pool.query('select id from undone.t where id >= 9'))[0]).toEqual([]);
    expect([await shared.once('pay', () => 'anew'), await shared.outboxes()]).toEqual(['anew', []]);
    other.release();
    await pool.end();
  });

  test('work gets the unmodified connection, values are captured at the call, and nothing is stored after its transaction ends unnoticed', async () => {
    const typeCast: PoolOptions['typeCast'] = (field, usual) => (field.type === 'BLOB' ? field.string() : usual());
    const pool = createPromisePool({ ...settings(server.port), connectionLimit: 1, typeCast });
    const shared = mysql(pool, { database: 'unseen' });
    await shared.prepare();
    await pool.query('create table unseen.t (n int)');
    const row = { n: 0 };
    const insert = (tx: PoolConnection, n: number) => tx.query('insert into unseen.t set ?', Object.assign(row, { n }));
    for (const _ of [1, 2])
      expect(await shared.once('x', (tx) => Promise.all([1, 2].map((n) => insert(tx, n))).then(() => 7))).toBe(7);
    const ended = shared.once('y', (tx) => tx.query('/* unseen */ rollback').then(() => insert(tx, 3)));
    await expect(ended).rejects.toThrow('the work ended its transaction');
    const asKnex = (tx: PoolConnection) =>
      new Promise((resolve) =>
        Reflect.apply(tx.query, tx, [{ sql: 'select ? as n' }, [5], (_: unknown, rows: unknown) => resolve(rows)]),
      );
    expect(await shared.once('knex', asKnex)).toEqual([{ n: 5 }]);
    for (const control of ['beginTransaction', 'commit', 'rollback'] as const) {
      const nested = shared.once('z', (tx) => insert(tx, 4).then(() => tx[control]()));
      await expect(nested).rejects.toThrow('already runs in a transaction');
    }
    const [rows] = await pool.query('select n, @@autocommit as keeps from unseen.t');
    expect(rows).toEqual([1, 2].map((n) => ({ n, keeps: 1 })));
    await pool.end();
  });

  test('later writes are committed on a server that chains transactions', async () => {
    const pool = createPromisePool({ ...settings(server.port), connectionLimit: 1 });
    const shared = mysql(pool, { database: 'chained' });
    await shared.prepare();
    await pool.query('set completion_type = 1');
    await shared.once('x', () => 1);
    await shared.backend.records.put('later', new Uint8Array(1), 0n);
    await pool.query('rollback');
    expect(await shared.backend.records.get('later')).toBeDefined();
    await pool.end();
  });

  test('concurrent callers for new lock names all get a response, and one acquires each name', async () => {
    const pool = createPromisePool({ ...settings(server.port), connectionLimit: 8 });
    const shared = mysql(pool, { database: 'newcomers' });
    await shared.prepare();
    const { leases } = shared.backend;
    for (let round = 0; round < 100; round++) {
      const asking = Array.from({ length: 8 }, (_, i) => {
        const attempt = `${round}-${i}`.padStart(24, '0');
        return leases.acquire({
          name: `new ${String(round).padStart(3, '0')}.${i % 2}`,
          attempt,
          ttlMs: 60_000,
          waits: false,
        });
      });
      const taken = (await Promise.all(asking)).filter(({ kind }) => kind === 'taken');
      expect(taken).toHaveLength(2);
    }
    await pool.end();
  });

  test("a quota survives a backward jump of the server's clock", async () => {
    const pool = createPromisePool(settings(server.port));
    const shared = mysql(pool, { database: 'clock' });
    await shared.prepare();
    const limit = shared.limit('x', { max: 2, windowMs: 2000 });
    await limit.acquire({ amount: 2 });
    await pool.query('update clock.quorate_quota set free_at = free_at + 86400000000');
    const { taken, retryAfterMs } = await limit.tryAcquire();
    expect([taken, retryAfterMs <= 2000]).toEqual([false, true]);
    await limit.acquire();
    await pool.end();
  });

  test('a caller that waits for a rate limit reserves the next permit, unless it is already reserved', async () => {
    const pool = createPromisePool(settings(server.port));
    const shared = mysql(pool, { database: 'clock' });
    await shared.prepare();
    const consume = () => shared.backend.meters!.consume('ahead', 1, { perSecond: 0.001, burst: 1 }, true);
    const answers = [await consume(), await consume(), await consume()];
    expect(answers.map(({ waitMs, isAhead }) => [Math.round(waitMs / 1_000_000), isAhead])).toEqual([
      [0, undefined],
      [1, true],
      [2, undefined],
    ]);
    await pool.end();
  });

  test("work can pass its transaction to the application's functions, with the client's types preserved", async () => {
    const pool = createPool(settings(server.port));
    const own = createPromisePool(settings(server.port));
    const one = async (tx: PoolConnection): Promise<number> =>
      (await tx.execute<RowDataPacket[]>('select 1 as one'))[0][0]?.['one'];
    await mysql(own, { database: 'typed' }).prepare();
    expect(await mysql(own, { database: 'typed' }).once('one', (tx) => one(tx))).toBe(1);
    expect(await mysql(pool, { database: 'typed' }).once('two', (tx) => one(tx))).toBe(1);
    await Promise.all([own.end(), pool.promise().end()]);
  });

  test('a user that may not create tables needs only the existing ones', async () => {
    const pool = createPromisePool(settings(server.port));
    await mysql(pool, { database: 'owned' }).prepare();
    await pool.query(`create user app`);
    const own = createPromisePool({ ...settings(server.port), user: 'app' });
    const shared = mysql(own, { database: 'owned' });
    const refusal = { code: 'refused', message: expect.stringContaining('grant this user select, insert') };
    await expect(shared.lock('x').acquire()).rejects.toMatchObject(refusal);
    await pool.query('grant select on owned.* to app');
    let mails = 0;
    await expect(shared.once('x', () => ++mails)).rejects.toMatchObject(refusal);
    expect(mails).toBe(0);
    await pool.query('grant select, insert, update, delete on owned.* to app');
    await shared.prepare();
    expect(await shared.lock('x').run(() => shared.once('x', () => 'done'))).toBe('done');
    // Restore the schema of earlier versions.
    await pool.query('drop table owned.quorate_quota');
    await expect(shared.prepare()).rejects.toThrow(/quorate_quota/);
    expect(await shared.lock('x').run(() => 'done')).toBe('done');
    const quota = shared.limit('x', { max: 1, windowMs: 1000 });
    await expect(quota.acquire()).rejects.toMatchObject({ code: 'not-prepared' });
    await Promise.all([own.end(), pool.end()]);
  });

  test('a lock can be acquired after a failover has lost the first of its two rows', async () => {
    await prepareOn(server, 'halved');
    const pool = createPromisePool(settings(server.port));
    await pool.query(`insert into halved.quorate_lease values ('x', null, 0, 0)`);
    expect(
      await mysql(pool, { database: 'halved' })
        .lock('x')
        .run(() => 'taken', { waitMaxMs: 10_000 }),
    ).toBe('taken');
    await pool.end();
  });
});
