/** Defines tests that the engine preserves an application's session settings and transaction semantics. */
import { type MysqlClient, mysql } from '@quorate/engines/mysql';
import type { Connection } from 'mysql2';
import { createPool, type PoolConnection, type RowDataPacket } from 'mysql2/promise';
import { expect, onTestFinished, test, vi } from 'vitest';
import { expectFirstWritesInTheirTransaction } from '../suites/first-writes.fixture.ts';
import { outboxStoreOf } from '../suites/outbox-store.fixture.ts';

export function testSessions(port: () => number): void {
  const opened = async (database: string, session: string = 'autocommit = 1') => {
    const place = { host: '127.0.0.1', port: port(), user: 'root' };
    const first = createPool(place);
    await mysql(first, { database }).prepare();
    await first.end();
    const pool = createPool({ ...place, database, connectionLimit: 4 });
    pool.pool.on('connection', (each) => void each.query(`set session ${session}`));
    const tx = await pool.getConnection();
    await tx.beginTransaction();
    onTestFinished(() => {
      tx.destroy();
      return pool.end();
    });
    // Tests compare whole tables, to which statistics would add records in the background.
    return { pool, tx, shared: mysql(pool, { stats: false }) };
  };

  test('does not acknowledge a write on a connection that was returned to the pool with an open transaction', async () => {
    const { pool, shared } = await opened('left_open');
    await shared.once('a', () => 1);
    await shared.backend.records.put('a', Uint8Array.of(1), 0n);
    await pool.query('begin');
    await expect(shared.backend.records.put('b', Uint8Array.of(1), 0n)).rejects.toMatchObject({
      message: expect.stringContaining('inside a transaction'),
      outcome: 'unknown',
    });
  });

  test('transactions set no user variables, and restore the timeouts of their connection', async () => {
    const { pool, shared } = await opened('unchanged', 'wait_timeout = 777 /*M! , idle_transaction_timeout = 99 */');
    const sent: string[] = [];
    pool.pool.on('connection', (connection) => {
      const query = connection.query.bind(connection) as (...all: unknown[]) => unknown;
      const spy = (first: unknown, ...rest: unknown[]) => {
        sent.push(Object(first).sql ?? first);
        return query(first, ...rest);
      };
      Object.assign(connection, { query: spy });
    });
    const timeouts = `show variables where variable_name like '%timeout'`;
    const [before] = await pool.query(timeouts);
    await shared.stream('orders').append([{ id: 'paid', key: 'ann', body: 1 }]);
    await shared.queue('emails').add(1);
    await shared
      .queue('emails')
      .work((job) => job.transaction(async () => {}), { ttlMs: 7000 })
      .stopWhenEmpty();
    await shared.close();
    const connections = await Promise.all([1, 2, 3].map(() => pool.getConnection()));
    for (const each of connections)
      expect((await each.query(timeouts).finally(() => each.release()))[0]).toEqual(before);
    expect(sent).toContainEqual(expect.stringContaining('set wait_timeout = 7,'));
    expect(sent.filter((sql) => /(?<!@)@\w/.test(sql))).toEqual([]);
  });

  test('failed work that leaves a large stream unread frees its key, and the query queued after it rejects', async () => {
    const { shared } = await opened('unread');
    let behind: Promise<unknown> | undefined;
    const failing = shared.once('export', (lent) => {
      const tx = lent as PoolConnection;
      (tx.connection as unknown as Connection).query("select repeat('x', 4000) from quorate_claim").stream();
      behind = tx.query('select 1').catch(String);
      throw new Error('no file');
    });
    await expect(failing).rejects.toThrow('no file');
    expect(await behind).toContain('left a stream unread');
    await expect.poll(() => shared.once('export', () => 'done'), { timeout: 15_000 }).toBe('done');
  }, 40_000);

  test('once refuses a connection with an open transaction from the pool, and does not run the work', async () => {
    const { pool, shared } = await opened('left_open');
    const work = vi.fn(() => 1);
    await pool.query('begin');
    await expect(shared.once('next', work)).rejects.toThrow('inside a transaction');
    expect(work).not.toHaveBeenCalled();
  });

  test.each(['lease', 'fence'])(
    'a caller that does not wait acquires a free lock whose %s row is briefly locked',
    async (table) => {
      const { pool, tx, shared } = await opened('passing');
      const request = { name: table, attempt: 'first', ttlMs: 50_000, waits: false };
      await shared.backend.leases.acquire(request);
      await shared.backend.leases.release(table, 'first');
      // Imitate the `insert ignore` of another process that uses the name for the first time.
      await tx.query(`select 1 from quorate_${table} where name = ? lock in share mode`, [table]);
      expect(await shared.backend.leases.acquire(request)).toMatchObject({ kind: 'busy' });
      const query = (...given: Parameters<typeof pool.query>) => pool.query(...given).finally(() => tx.rollback());
      const { leases } = mysql(Object.assign(Object.create(pool), { query }) as typeof pool).backend;
      expect(await leases.acquire(request)).toMatchObject({ kind: 'taken' });
    },
  );

  test('a write that kill query ended without an error is not reported as rejected', async () => {
    const { pool, shared } = await opened('killed');
    await using held = await shared.lock('x').acquire();
    const { logs, records } = shared.backend;
    const kill = () => vi.spyOn(pool, 'query').mockImplementationOnce(() => pool.query('do 0'));
    kill();
    expect(await logs.append('log', 0n, Uint8Array.of(1), held)).toBe(true);
    kill();
    expect(await records.put('key', Uint8Array.of(1), 0n, held)).toMatchObject({ stored: true });
    kill();
    await logs.remove('log', held);
    expect(await logs.read('log', 0n, 1)).toEqual([]);
  });

  test('an acquisition or renewal delayed by a table lock does not shorten the lease that its retry obtained', async () => {
    const { leases } = (await opened('stale')).shared.backend;
    // This session's statements appear to have started a minute ago.
    const late = (await opened('stale', 'timestamp = unix_timestamp() - 60')).shared.backend.leases;
    const request = { name: 'x', attempt: 'first', ttlMs: 50_000, waits: false };
    const { token } = (await leases.acquire(request)) as { token: bigint };
    expect(await late.acquire(request)).toEqual({ kind: 'taken', token });
    expect(await late.renew('x', token, 50_000, false)).toBe(true);
    expect(await leases.acquire({ ...request, attempt: 'second' })).toMatchObject({ kind: 'busy' });
  });

  test('work sees everything committed before its own first read, as in a plain transaction', async () => {
    const { pool, tx, shared } = await opened('sight');
    await pool.query('create table ledger (amount int)');
    const count = async (own: PoolConnection): Promise<number> => {
      await pool.query('insert into ledger values (1)');
      return (await own.query<RowDataPacket[]>('select * from ledger'))[0].length;
    };
    expect(await shared.once('a', count)).toBe(1);
    const held = await shared.lock('x').acquire();
    await held.guard(tx);
    await shared.outbox().send(tx, { key: 'k', body: 1 });
    for (const key of ['a', 'b']) await shared.once(key, () => {}, { tx });
    expect(await count(tx)).toBe(2);
    await held.release();
    await expect(held.guard(tx)).rejects.toMatchObject({ code: 'lease-lost' });
  });

  test.each(['read uncommitted', 'read committed', 'repeatable read', 'serializable'])(
    'in %s, a result is returned once it is committed, even while another caller is reading it',
    async (level) => {
      const { tx, shared } = await opened('levels', `transaction isolation level ${level}`);
      const again = () => shared.once(level, () => 'twice').catch(({ code }) => code);
      await shared.once(level, () => 'paid', { tx });
      expect(await again()).toBe('in-progress');
      await tx.query('commit and chain');
      expect([await shared.once(level, () => 'twice', { tx }), await again()]).toEqual(['paid', 'paid']);
      const keys = Array.from({ length: 60 }, (_, i) => `${level} ${i}`);
      expect(await Promise.all(keys.map((key) => shared.once(key, () => key)))).toEqual(keys);
    },
  );

  test('the first message of a bulk import survives an ignored duplicate', async () => {
    const { pool, shared } = await opened('bulk', 'unique_checks = 0, foreign_key_checks = 0');
    await pool.query('create table t (i int primary key) select 0 as i');
    await shared.once('import', async (given) => {
      const tx = given as PoolConnection;
      await tx.query('insert into t values (1)');
      await shared.outbox('o').send(tx, { key: 'k', body: 1 });
      await tx.query('insert ignore into t values (0)');
    });
    expect((await pool.query('select i from t, quorate_outbox order by i'))[0]).toEqual([{ i: 0 }, { i: 1 }]);
  });

  test.each(['drop primary key', 'add my_row_id int primary key, drop primary key', 'engine = MyISAM'])(
    'tables are rejected after %s',
    async (change) => {
      const { pool, shared } = await opened(`copied_${change.slice(0, 3)}`);
      await pool.query(`alter table quorate_lease ${change}`);
      await expect(shared.prepare()).rejects.toThrow('MySQL: quorate_lease must have the primary key, storage engine');
    },
  );

  test('the error for a dropped index names it and says where to find its definition', async () => {
    const { pool, shared } = await opened('without_index');
    await pool.query('alter table quorate_quota drop index free');
    await expect(shared.limit('x', { max: 1, windowMs: 1000 }).tryAcquire()).rejects.toThrow(
      /'free'.*shared\.migration/,
    );
  });

  test('tables may have an additional column, but must keep their auto_increment', async () => {
    const { pool } = await opened('by_house_rule');
    // The shape of the client that @fastify/mysql provides.
    const shared = mysql({ pool: pool.pool, query() {}, escapeId() {} } as never);
    for (const table of ['lease', 'fence', 'meter'])
      await pool.query(`alter table quorate_${table} add made int default 0`);
    await shared.prepare();
    expect(await shared.lock('new').run(() => shared.limit('new', { perSecond: 1 }).tryAcquire())).toMatchObject({
      taken: true,
    });
    await pool.query('alter table quorate_outbox modify seq bigint not null');
    await expect(shared.prepare()).rejects.toThrow(/quorate_outbox must .* auto_increment/);
  });

  test('a quota works with sql_safe_updates', async () => {
    const limit = (await opened('safe', 'sql_safe_updates = 1')).shared.limit('x', { max: 20, windowMs: 60_000 });
    for (let i = 0; i < 10; i++) await limit.acquire();
    expect(await limit.remaining()).toBe(10);
    await limit.reset();
    expect(await limit.remaining()).toBe(20);
  });

  test('lists are complete with sql_select_limit', async () => {
    const { shared, tx } = await opened('few', 'sql_select_limit = 1');
    for (const name of 'ab') {
      await shared.lock(name).acquire();
      await shared.once(name, () => shared.outbox(name).send(tx, { key: 'k', body: 1 }));
    }
    await tx.commit();
    const lists = [await shared.locks(), await shared.outboxes(), await shared.backend.records.list('once/')];
    await shared.close({ timeoutMs: 0 });
    expect(lists.map(({ length }) => length)).toEqual([2, 2, 2]);
  });

  test('no write survives a rollback caused by the failure of a concurrent branch', async () => {
    const { pool, tx, shared } = await opened('branches');
    const send = (key: string) => shared.outbox().send(tx, { key, body: 1 });
    for (const branch of [send, (key: string) => shared.once(key, () => 1, { tx })])
      for (const before of [0, 1, 2, 3, 4]) {
        await tx.beginTransaction();
        const failing = async () => {
          for (let i = 0; i <= before; i++) await tx.query('select 1');
          await tx.rollback();
        };
        await Promise.allSettled([failing(), branch('a'), branch('b')]);
      }
    expect((await pool.query('select name from quorate_record union all select name from quorate_outbox'))[0]).toEqual(
      [],
    );
  });

  test('no write is committed if a rollback is queued just ahead of it', async () => {
    const { pool, tx, shared } = await opened('ahead');
    const [queue, stream] = [shared.queue('q'), shared.stream('s', { versioned: true })];
    await queue.add('twin', { dedupeKey: 'd', debounce: true, delayMs: 60_000 });
    const { records, logs } = shared.backend.joined!;
    await shared.backend.records.put('old', Uint8Array.of(1), 0n);
    const { revision } = (await shared.backend.records.get('old'))!;
    await shared.queue('held').add(1);
    const claim = { claimId: 'c', limit: 1, ttlMs: 60_000, acceptsSuspect: true, isRepeat: false };
    const [job] = (await shared.backend.queues!.exchange('held', [], claim)).jobs;
    const calls: ((within: MysqlClient) => Promise<unknown>)[] = [
      (within) => queue.add('newer', { dedupeKey: 'd', debounce: true, delayMs: 60_000, tx: within }),
      (within) => stream.append([{ key: 'k', body: 1, id: 'e' }], { tx: within, expectedVersion: 0 }),
      (within) => shared.once('k', () => 1, { tx: within }),
      (within) => records(within).put('new', Uint8Array.of(1), 0n),
      (within) => records(within).put('old', Uint8Array.of(2), revision),
      (within) => records(within).put('old', undefined, revision),
      (within) => logs(within).append('log', 0n, Uint8Array.of(1)),
      (within) => shared.backend.queues!.completeWithin!(within, 'held', { id: job!.id, claimId: 'c' }, '1'),
    ];
    const tables = ['record', 'log', 'queue_job', 'queue_list', 'stream_event', 'stream_mark'];
    const contents = () =>
      Promise.all(tables.map(async (name) => (await pool.query(`select * from quorate_${name}`))[0]));
    const before = await contents();
    for (const call of calls)
      for (let position = 0, isReached = true; isReached; position++) {
        let [count, isGrouped] = [0, false];
        const query = (...given: Parameters<typeof tx.query>) => {
          // Nothing can come between statements that are queued in one step.
          if (!isGrouped && count++ === position) void tx.query('rollback');
          isGrouped = true;
          return tx.query(...given).finally(() => (isGrouped = false));
        };
        await tx.beginTransaction();
        const outcome = await call({ query } as unknown as MysqlClient).then(
          () => 'done',
          ({ code }) => code,
        );
        await tx.rollback();
        isReached = count > position;
        expect(outcome, `${call}`).toMatch(isReached ? /done|invalid-argument/ : 'done');
        expect(await contents(), `${call}, statement ${position}`).toEqual(before);
      }
  });

  test('a single connection refuses writes without tx while it is in a transaction, and serves reads', async () => {
    const { tx } = await opened('single');
    const queue = mysql(tx as MysqlClient).queue('q');
    await tx.beginTransaction();
    await expect(queue.add('inside')).rejects.toMatchObject({ code: 'refused', outcome: 'not-applied' });
    await queue.add('joined', { tx });
    expect(await queue.counts()).toMatchObject({ waiting: 1 });
    await tx.rollback();
    await queue.add('outside');
  });

  test('a message commits or rolls back like an insert, whatever a concurrent branch sends', async () => {
    const { pool, tx, shared } = await opened('ends');
    // Otherwise the first message would wait for the check for a codec, and the other branch would overtake it.
    await shared.prepare();
    const send = () => shared.outbox().send({ query: tx.query.bind(tx) }, { key: 'k', body: 1 }, { key: 'k', body: 2 });
    await tx.query("set sql_mode = ''");
    for (const [before, beside, then, status, kept] of [
      ['do 1', '/* shop */ rollback', 'do 1', 'fulfilled', 0],
      ['do 1', 'rollback and chain', 'do 1', 'fulfilled', 0],
      ['do 1', 'commit and chain', 'rollback', 'fulfilled', 2],
      ['select 1', 'savepoint later', 'rollback to later', 'fulfilled', 2],
      // On MariaDB, reading this table prevents savepoints.
      ['select * from mysql.time_zone_name limit 1', 'do 1', 'do 1', 'fulfilled', 2],
      ['rollback', 'begin', 'do 1', 'rejected', 0],
    ] as const) {
      await tx.beginTransaction();
      const [, sent] = await Promise.allSettled([tx.query(before), send(), tx.query(beside)]);
      await tx.query(then);
      await tx.commit();
      const [removed] = await pool.query('delete from quorate_outbox where holds = 0');
      expect([sent, removed], beside).toMatchObject([{ status }, { affectedRows: kept }]);
    }
  });

  test('a first write that the end of its transaction overtakes is refused, also in the next transaction', async () => {
    const { pool, tx } = await opened('first_writes');
    await tx.rollback();
    await expectFirstWritesInTheirTransaction(() => mysql(pool, { stats: false }), tx);
  });

  test('the next transaction does not store a result, and failed work leaves no record', async () => {
    const { pool, tx, shared } = await opened('next');
    await expect(shared.once('a', () => tx.query('rollback and chain'), { tx })).rejects.toThrow(
      'ended its transaction',
    );
    await expect(shared.once('b', () => Promise.reject(new Error('no')), { tx })).rejects.toThrow('no');
    await expect(shared.once('c', () => tx.commit(), { tx })).rejects.toThrow('ended its transaction');
    await tx.beginTransaction();
    expect((await pool.query('select name from quorate_record'))[0]).toEqual([]);
    await pool.query("insert into quorate_record values ('once/a', '', 0), ('once/b', '', 0)");
    expect([await shared.once('a', () => 1), await shared.once('b', () => 2, { tx })]).toEqual([1, 2]);
  });

  test('a client without a transaction status is queried for it, and a busy branch does not starve another', async () => {
    const { tx, shared } = await opened('busy');
    const send = (by: PoolConnection) => shared.outbox().send(by, { key: 'k', body: 1 });
    let isSent = false;
    void send(tx).then(() => {
      isSent = true;
    });
    while (!isSent) await tx.query('select 1');
    await tx.commit();
    await expect(send({ query: tx.query.bind(tx) } as PoolConnection)).rejects.toThrow('within a transaction');
  });

  test('a trigger that hides the result of a write is reported, and loses no message', async () => {
    const { pool, tx, shared } = await opened('triggers');
    const { leases, records, meters } = shared.backend;
    await shared.outbox('o').send(tx, { key: 'k', body: 1 });
    await tx.commit();
    const held = await shared.lock('relay').acquire();
    const read = () => outboxStoreOf(shared).read('o', 0, 10, held);
    const calls = {
      'update on quorate_lease': () => leases.acquire({ name: 'x', attempt: 'a', ttlMs: 1000, waits: false }),
      'insert on quorate_record': () => records.put('k', Uint8Array.of(1), 0n),
      'update on quorate_meter': () => meters!.consume('m', 1, { perSecond: 1, burst: 1 }),
    };
    await pool.query('create table audit (i int)');
    for (const [event, call] of Object.entries(calls)) {
      await pool.query(`create trigger audit after ${event} for each row insert into audit values (1)`);
      await expect(call(), event).rejects.toThrow('drop the triggers');
      await pool.query('drop trigger audit');
    }
    await pool.query(
      'create trigger audit after update on quorate_outbox_number for each row insert into audit values (1)',
    );
    expect(await read()).toMatchObject([{ position: 1 }]);
    await held.release();
  });

  test('close waits for calls of once, including those that are waiting for a connection', async () => {
    const { shared } = await opened('closing');
    let done = 0;
    for (const key of 'abcdef') void shared.once(key, (own) => own.query('do sleep(0.1)').then(() => done++));
    await shared.close();
    expect(done).toBe(6);
  });
}
