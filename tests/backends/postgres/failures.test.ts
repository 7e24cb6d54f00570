import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { type PgClient, PostgresBackend, postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { pauseHolders } from '../crashes/paused-holders.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

/** Lets a backend write in an open transaction, whose statistics then show what its statements have read. */
const withoutStatus = (client: pg.ClientBase): Pick<pg.ClientBase, 'query'> => ({ query: client.query.bind(client) });

describe.skipIf(programs === undefined)('PostgreSQL under adverse conditions', () => {
  let server: PostgresServer;
  const pools: pg.Pool[] = [];
  const open = (options: pg.PoolConfig = {}): pg.Pool => {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres', ...options });
    pool.on('error', () => {});
    pools.push(pool);
    return pool;
  };
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, ['track_commit_timestamp=on']);
    await postgres(open()).prepare();
  });
  afterAll(async () => {
    await Promise.all(pools.map((pool) => pool.end()));
    await server?.stop();
  });

  test('a message is dead-lettered even if the database encoding cannot represent the reason', async () => {
    await open().query(`create database latin encoding 'LATIN1' template template0`);
    const pool = open({ database: 'latin' });
    await using shared = postgres(pool);
    await shared.prepare();
    const outbox = shared.outbox('bills');
    await shared.once('send', (tx) => outbox.send(tx, { key: 'ann', body: 1 }));
    const relaying = outbox.relay(() => Promise.reject(Object.assign(new Error('over 5 €'), { retryable: false })));
    await expect.poll(() => outbox.deadLetters(), { timeout: 20_000 }).toMatchObject([{ why: 'over 5 ?' }]);
    await shared.close();
    await relaying;
  });

  test("on a pool of one, the application's transaction still commits synchronously", async () => {
    const pool = open({ max: 1 });
    const shared = postgres(pool, { onWarning() {} });
    await pool.query('begin');
    await shared.limit('within', { perSecond: 10 }).acquire();
    await shared.lock('within').run(() => {});
    const { rows } = await pool.query('show synchronous_commit');
    await pool.query('rollback');
    expect(rows).toEqual([{ synchronous_commit: 'on' }]);
  });

  test('storing a result and listing read few rows, however many results are stored, even with cached plans', async () => {
    await open().query('create database kept');
    const pool = open({ database: 'kept' });
    await postgres(pool).prepare();
    await pool.query(`insert into quorate_record select 'once/' || i, '', 1 from generate_series(1, 20000) i;
      insert into quorate_expiry select key, now() + random() * interval '1 day' + '1 hour' from quorate_record; analyze`);
    const client = await open({ database: 'kept', options: '-c plan_cache_mode=force_generic_plan' }).connect();
    const { records } = new PostgresBackend(withoutStatus(client), { prepares: true });
    await client.query('begin');
    await records.expire!('once/new', 1000);
    expect([await records.list('cache/ü'), (await records.list('once/1999')).length]).toEqual([[], 11]);
    const { rows } = await client.query('select sum(seq_tup_read + idx_tup_fetch)::int from pg_stat_xact_user_tables');
    client.release(true);
    expect(rows[0].sum).toBeLessThan(100);
  });

  test('tables that were empty when last analyzed are not scanned in full', async () => {
    await open().query('create database emptied');
    const pool = open({ database: 'emptied' });
    await postgres(pool).prepare();
    const fill = (count: number) =>
      pool.query(`insert into quorate_record select 'once/' || i, '', 1 from generate_series(1, ${count}) i;
        insert into quorate_expiry select key, now() - interval '1 hour' from quorate_record;
        insert into quorate_outbox (name, id, key, body) select 'mail', i, i, '1' from generate_series(1, ${count}) i`);
    await fill(20);
    await pool.query('delete from quorate_record; delete from quorate_expiry; delete from quorate_outbox');
    await pool.query('analyze');
    await fill(10_000);
    await using held = await postgres(pool).lock('reader').acquire();
    const client = await open({ database: 'emptied' }).connect();
    const { records, outboxes } = new PostgresBackend(withoutStatus(client), { prepares: true });
    await client.query('begin');
    await records.put('once/new', Uint8Array.of(1), 0n);
    await records.expire!('once/new', 1000);
    const found = await outboxes.read('mail', 0, 100, held, undefined);
    const { rows } = await client.query('select sum(seq_tup_read + idx_tup_fetch)::int from pg_stat_xact_user_tables');
    const kept = await client.query(`select from pg_prepared_statements where statement like '%outbox%'`);
    client.release(true);
    expect(kept.rowCount).toBe(0);
    expect(found.map(({ key }) => key)).toEqual(Array.from({ length: 100 }, (_, i) => String(i + 1)));
    expect(rows[0].sum).toBeLessThan(1000);
  });

  test('a cached value that never expires is loaded once, and its lease is not listed as a lock', async () => {
    const [pool, ever] = [open(), Number.MAX_SAFE_INTEGER];
    let loads = 0;
    for (const _ of [1, 2])
      await postgres(pool)
        .cache('ever', () => ++loads, { freshMs: ever, staleIfErrorMs: ever })
        .get('a');
    await using _held = await postgres(pool).lock('caches').acquire();
    expect([loads, await postgres(pool).locks('cache')]).toMatchObject([1, [{ name: 'caches' }]]);
  });

  test('the server time is exact even when floats are rounded', async () => {
    const before = Date.now();
    const now = await new PostgresBackend(open({ options: '-c extra_float_digits=-10' })).now();
    expect(now).toBeGreaterThanOrEqual(before);
    expect(now).toBeLessThan(Date.now() + 1);
  });

  test('a user that owns a schema but may not create one can prepare it', async () => {
    await open().query(`create user owner; create schema "it's" authorization owner`);
    const shared = postgres(open({ user: 'owner', database: 'postgres' }), { schema: "it's" });
    await shared.prepare();
    expect(await shared.once('x', () => 1)).toBe(1);
  });

  test('once rejects with not-prepared if the schema does not exist', async () => {
    await expect(postgres(open(), { schema: 'none' }).once('x', () => 1)).rejects.toMatchObject({
      code: 'not-prepared',
    });
  });

  test('sagas are not aborted by serialization conflicts between their results', async () => {
    await using shared = postgres(open({ options: '-c default_transaction_isolation=serializable' }), {
      schema: 'strict',
    });
    await shared.prepare();
    const orders = shared.sagas('orders', [{ name: 'reserve', run: (_, { once }) => once(() => 1), compensate() {} }]);
    const ends = await Promise.all(Array.from({ length: 100 }, (_, id) => orders.run(`${id}`, {})));
    expect(ends.filter(({ kind }) => kind !== 'completed')).toEqual([]);
  });

  test("a schema may be named like the migration's dollar quote", async () => {
    const shared = postgres(open(), { schema: '$quorate$' });
    await shared.prepare();
    expect(await shared.once('x', () => 1)).toBe(1);
  });

  test('a serialization conflict on application rows is not reported as a lost lease', async () => {
    const pool = open();
    await pool.query('create table seats (i int)');
    await using held = await postgres(pool).lock('seats').acquire();
    const [mine, other] = [await pool.connect(), await pool.connect()];
    for (const tx of [mine, other])
      await tx.query('begin isolation level serializable; insert into seats select count(*) from seats');
    await other.query('commit');
    const error = await held.guard(mine).catch((thrown: unknown) => thrown);
    for (const tx of [mine, other]) tx.release(true);
    expect(error).toMatchObject({ code: 'unavailable', retryable: true });
  });

  test('the outcome is unknown if the session is terminated during the commit', async () => {
    const pool = open();
    await pool.query(`create table ending (i int);
      create function ends() returns trigger language plpgsql as 'begin perform pg_terminate_backend(pg_backend_pid()); return null; end';
      create constraint trigger ends after insert on ending initially deferred for each row execute function ends()`);
    const paid = postgres(pool).once('ending', async (tx) => void (await tx.query('insert into ending values (1)')));
    await expect(paid).rejects.toMatchObject({ code: 'unavailable', outcome: 'unknown' });
  });

  test('a relay reads no more rows than it requests, even when the statistics say that the table is empty', async () => {
    await open().query('create database backlog');
    const pool = open({ database: 'backlog' });
    await postgres(pool).prepare();
    await pool.query('alter table quorate_outbox set (autovacuum_enabled = off)');
    await pool.query(`insert into quorate_outbox (name, id, key, body, pos)
      select 'o', i, 'k' || i % 500, to_json(i), i from generate_series(1, 60000) i`);
    const client = await pool.connect();
    await client.query('begin');
    const { outboxes } = new PostgresBackend(withoutStatus(client));
    expect(await outboxes.readOf('o', 0, 4, ['k1', 'k2'])).toHaveLength(4);
    expect(await outboxes.read('o', 0, 2, { name: 'relay', token: 1n }, 'k1')).toHaveLength(2);
    const { rows } = await client.query(
      `select seq_tup_read + idx_tup_fetch as read from pg_stat_xact_user_tables where relname = 'quorate_outbox'`,
    );
    client.release(true);
    expect(Number(rows[0].read)).toBeLessThan(2000);
  });

  test('once reports unavailable when a login that used to work is rejected', async () => {
    await open().query('create user changing superuser');
    const shared = postgres(open({ user: 'changing', database: 'postgres', maxUses: 1 }));
    await shared.once('before', () => 1);
    await open().query('alter user changing nologin');
    await expect(shared.once('after', () => 1)).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
  });

  test('keys are shared only if the search paths resolve to the same table', async () => {
    await open().query('create schema ann; create schema ben');
    const [ann, ben, alsoAnn] = ['ann', 'ben', 'nobody,ann'].map((path) =>
      postgres(open({ options: `-c search_path=${path}` })),
    );
    for (const each of [ann!, ben!]) await each.prepare();
    const others = () =>
      Promise.all(
        [ben!, alsoAnn!, postgres(open(), { schema: 'ann' })].map((each) =>
          each.once('k', () => 'done').catch(({ code }) => code),
        ),
      );
    expect(await ann!.once('k', others)).toEqual(['done', 'in-progress', 'in-progress']);
  });

  test('sessions share their keys however they quote names', async () => {
    const [plain, quoting] = ['off', 'on'].map((is) => postgres(open({ options: `-c quote_all_identifiers=${is}` })));
    await plain!.prepare();
    const other = () => quoting!.once('quoted', () => 'done').catch(({ code }) => code);
    expect(await plain!.once('quoted', other)).toBe('in-progress');
  });

  test('an application without error listeners survives the loss of all its connections, even inside a transaction', async () => {
    const settings = { host: server.host, port: server.port, user: 'postgres', application_name: 'cut' };
    const pool = new pg.Pool(settings);
    const subscriber = new pg.Client(settings);
    await subscriber.connect();
    const shared = postgres(pool, { subscriber });
    await Promise.all([1, 2, 3].map((i) => shared.lock(`cut ${i}`).run(() => pool.query('select pg_sleep(0.05)'))));
    const client = await pool.connect();
    await client.query('begin');
    const connections = `from pg_stat_activity where application_name = 'cut'`;
    const admin = open();
    expect((await admin.query(`select pg_terminate_backend(pid) ${connections}`)).rowCount).toBeGreaterThan(3);
    while ((await admin.query(`select ${connections}`)).rowCount !== 0) await pause(10);
    await expect(client.query('commit')).rejects.toThrow();
    client.release();
    expect(await shared.lock('cut 1').run(() => 'done')).toBe('done');
    await shared.close();
    await pool.end();
  });

  test('instances that start concurrently on a database without their schema all prepare it', async () => {
    const all = [1, 2, 3].map(() => open({ max: 1 }));
    const other = open({ max: 1 });
    // In the second round, the connections have cached catalog entries.
    for (const schema of ['shop', 'billing']) {
      await other.query('begin');
      await other.query(`select pg_advisory_xact_lock(hashtextextended('quorate migration', 0))`);
      const prepared = Promise.all(all.map((pool) => postgres(pool, { schema }).prepare()));
      const waiting = `select from pg_locks where locktype = 'advisory' and not granted`;
      while ((await other.query(waiting)).rowCount !== all.length) await pause(10);
      await other.query('commit');
      await prepared;
    }
  });

  test('a process that is paused while it holds a lock writes nothing after the next holder has written', async () => {
    const options = { postgres: { host: server.host, port: server.port }, ttlMs: 1000, rounds: 4, lanes: 2 };
    // A holder paused inside its guarded transaction is not replaced, so repeat until one is.
    for (let takenOver = 0; takenOver === 0;) {
      const seen = await pauseHolders('quorate', options);
      expect(seen.stale).toBe(0);
      takenOver = seen.takenOver;
    }
  });

  test('a user that does not own the tables is told which privileges it needs, and those suffice', async () => {
    const admin = open();
    await admin.query('create role app login');
    const shared = postgres(open({ user: 'app', database: 'postgres' }));
    const refusal = { code: 'refused', message: expect.stringContaining('grant this user select, insert') };
    await expect(shared.lock('x').acquire()).rejects.toMatchObject(refusal);
    await admin.query('grant select on all tables in schema public to app');
    let mails = 0;
    await expect(shared.once('x', () => ++mails)).rejects.toMatchObject(refusal);
    expect(mails).toBe(0);
    await admin.query('grant select, insert, update, delete on all tables in schema public to app');
    await admin.query('grant usage on sequence quorate_outbox_number to app');
    await shared.prepare();
    expect(await shared.lock('x').run(() => shared.once('x', () => 'done'))).toBe('done');
  });

  test('a user without access to the schema is told so', async () => {
    const admin = open();
    await postgres(admin, { schema: 'walled' }).prepare();
    await admin.query('create role guest login');
    const shared = postgres(open({ user: 'guest', database: 'postgres' }), { schema: 'walled' });
    await expect(shared.prepare()).rejects.toThrow('usage on their schema');
  });

  test('calls wait for a read-only database to become writable', async () => {
    const admin = open({ max: 1 });
    await admin.query('set default_transaction_read_only = off');
    const turn = async (value: 'on' | 'off'): Promise<void> => {
      await admin.query(`alter system set default_transaction_read_only = ${value}`);
      await admin.query('select pg_reload_conf()');
    };
    const pool = open();
    const isReadOnly = async (): Promise<boolean> =>
      (await pool.query('show default_transaction_read_only')).rows[0].default_transaction_read_only === 'on';
    await turn('on');
    while (!(await isReadOnly())) await pause(10);
    const shared = postgres(pool);
    await shared.prepare();
    let mails = 0;
    await expect(shared.once('read only', () => ++mails)).rejects.toMatchObject({
      code: 'unavailable',
      retryable: true,
    });
    expect(mails).toBe(0);
    const locked = shared.lock('read only', { timeoutMs: 60_000 }).run(() => 'done');
    await turn('off');
    expect(await locked).toBe('done');
  });

  test('once discards a read-only connection', async () => {
    const pool = open({ max: 1 });
    await pool.query('set default_transaction_read_only = on');
    const pay = (): Promise<string> => postgres(pool).once('after a failover', () => 'paid');
    await expect(pay()).rejects.toMatchObject({ code: 'unavailable', outcome: 'not-applied' });
    expect(await pay()).toBe('paid');
  });

  test('an exhausted pool is reported, and an abandoned call is not executed later', async () => {
    const pool = open({ max: 1 });
    const shared = postgres(pool);
    const client = await pool.connect();
    const limit = { timeoutMs: 300 };
    await expect(shared.lock('full', limit).acquire()).rejects.toMatchObject({ code: 'timed-out' });
    const late = shared.once('full', () => 'late', limit);
    await expect(late).rejects.toMatchObject({ code: 'timed-out', outcome: 'not-applied' });
    client.release();
    expect(await shared.once('full', () => 'first')).toBe('first');
    const inner = (): Promise<string> => shared.once('inner', () => 'never', limit);
    await expect(shared.once('outer', inner)).rejects.toThrow('use only tx inside once()');
    expect(await shared.lock('full').tryAcquire()).toBeDefined();
  });

  test('a holder that loses its lock because a transaction uses the only connection is warned and notified, and its guard blocks others until the commit', async () => {
    const shared = postgres(open({ max: 1 }));
    const warning = once(process, 'warning');
    const other = postgres(open()).lock('only');
    let isWorking = false;
    let taken: Promise<boolean> | undefined;
    const reason = await shared.lock('only', { ttlMs: 300 }).run((held) =>
      shared.once('only', async (tx) => {
        await held.guard(tx);
        isWorking = true;
        taken = other.run(() => isWorking);
        const { signal } = held;
        if (!signal.aborted) await once(signal, 'abort');
        await pause(200);
        isWorking = false;
        return (signal.reason as Error).message;
      }),
    );
    expect(await taken).toBe(false);
    expect(String(await warning)).toContain('use a pool with three connections');
    expect(reason).toContain("none of the 1 connections of the application's pool was free");
  });

  test('a server crash loses no message, job run or stored result', async () => {
    const pool = open();
    const shared = postgres(pool);
    await pool.query('create table charges (what text)');
    const write = (tx: PgClient, what: string): Promise<unknown> => tx.query('insert into charges values ($1)', [what]);
    const written = async (what: string): Promise<string[]> =>
      (await pool.query('select what from charges where what like $1 order by what', [`${what}%`])).rows.map(
        (r) => r.what,
      );

    const outbox = shared.outbox<number>('mail');
    const numbers = Array.from({ length: 20 }, (_, i) => i);
    const tx = await pool.connect();
    await tx.query('begin');
    await outbox.send(tx, ...numbers.map((body) => ({ key: 'ann', body })));
    await tx.query('commit');
    tx.release();

    const delivered: number[] = [];
    const ran: number[] = [];
    const { promise: isBack, resolve: back } = Promise.withResolvers<void>();
    const stop = new AbortController();
    const relayed = outbox.relay(
      async ({ body }) => {
        if (body === 5) await isBack;
        delivered.push(body);
      },
      { signal: stop.signal },
    );
    const job = await shared.cron(
      'report',
      { everyMs: 250, missed: 'all', attemptsMax: 100 },
      async ({ scheduledAt }) => {
        if (ran.length === 1) await isBack;
        ran.push(scheduledAt.getTime());
      },
    );
    const cut = shared.once('charge', async (tx) => {
      await write(tx, 'charge');
      while (!delivered.includes(4) || ran.length < 1) await pause(10);
      await server.kill();
      return 'cut';
    });
    await expect(cut).rejects.toMatchObject({ code: 'unavailable', retryable: true });
    await server.begin();
    back();
    const charge = async (tx: PgClient): Promise<string> => {
      await write(tx, 'charge');
      return 'charged';
    };
    for (const _ of [1, 2]) expect(await shared.once('charge', charge)).toBe('charged');
    expect(await written('charge')).toEqual(['charge']);
    while (!delivered.includes(19) || ran.length < 5) await pause(20);
    await job.stop();
    stop.abort();
    await relayed;
    // Messages in flight are delivered again, but none is lost or reordered.
    expect(delivered.filter((body, i) => delivered.indexOf(body) === i)).toEqual(numbers);
    const times = [...new Set(ran)];
    expect(times).toEqual(times.map((_, i) => times[0]! + i * 250));
  });

  test('messages of a key are delivered in order when newer rows reuse the storage of older ones', async () => {
    const pool = open();
    const shared = postgres(pool);
    const send = async (name: string, body: string): Promise<void> => {
      const tx = await pool.connect();
      await tx.query('begin');
      await shared.outbox<string>(name).send(tx, { key: 'order 7', body });
      await tx.query('commit');
      tx.release();
    };
    await send('old', 'gone');
    await send('orders', 'created');
    await pool.query(`delete from quorate_outbox where name = 'old'`);
    await pool.query('vacuum quorate_outbox');
    await send('orders', 'paid');
    const seen: string[] = [];
    const enough = new AbortController();
    const deliver = ({ body }: { readonly body: string }): void => {
      if (seen.push(body) === 2) enough.abort();
    };
    await shared.outbox<string>('orders').relay(deliver, enough);
    expect(seen).toEqual(['created', 'paid']);
  });

  test('a burst of messages after an idle period is not scanned in full for each message that is read', async () => {
    const pool = open({ max: 1 });
    const shared = postgres(pool);
    const ask = async (text: string): Promise<number> => Number((await pool.query(text)).rows[0]?.count);
    const fill = (name: string, count: number, position: string): Promise<number> =>
      ask(`insert into quorate_outbox (name, id, key, body, pos)
        select '${name}', n, 'ann', '1', ${position} from generate_series(1, ${count}) n`);
    // Produce statistics that say that no message is new.
    await fill('quiet', 300, 'n');
    await pool.query('analyze quorate_outbox');
    await pool.query('delete from quorate_outbox');
    await pool.query('vacuum quorate_outbox');
    await fill('busy', 2000, 'null');
    await shared.lock('reader').run(async (held) => {
      await pool.query('begin');
      const found = await new PostgresBackend(pool).outboxes.read('busy', 0, 100, held, undefined);
      expect(found).toHaveLength(100);
      const looked = `select sum(pg_stat_get_xact_tuples_returned(oid)) as count
        from pg_class where relname like 'quorate_outbox%'`;
      expect(await ask(looked)).toBeLessThan(2000);
      await pool.query('rollback');
    });
    await pool.query('delete from quorate_outbox');
  });
});
