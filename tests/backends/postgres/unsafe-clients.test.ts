import { readFile } from 'node:fs/promises';
import { openBackend } from '@quorate/engines';
import { type PostgresClient, postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import postgresJs from 'postgres';
import postgresJs3 from 'postgres-3';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

describe.skipIf(programs === undefined)('clients that mix up transactions', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!, []);
  });
  afterAll(() => server?.stop());
  const settings = () => ({ host: server.host, port: server.port, user: 'postgres' });

  async function withFailedTransaction(pool: pg.Pool) {
    onTestFinished(() => pool.end());
    const shared = postgres(pool);
    await shared.prepare();
    const connection = await pool.connect();
    await expect(connection.query('begin; select 1 / 0')).rejects.toThrow('zero');
    connection.release();
    return shared;
  }

  test('a connection in a failed transaction is skipped', async () => {
    const shared = await withFailedTransaction(new pg.Pool(settings()));
    expect(await shared.locks()).toEqual([]);
  });

  test.each(['answered', 'on its way'])(
    'a connection whose begin was %s is skipped, and left as it is',
    async (state) => {
      const pool = new pg.Pool({ ...settings(), max: 4 });
      onTestFinished(() => pool.end());
      const shared = postgres(pool);
      await shared.prepare();
      const connection = await pool.connect();
      const begun = connection.query('begin');
      if (state === 'answered') await begun;
      connection.release();
      await shared.queue(state).add(1);
      await shared.once(state, () => 'first');
      await using held = await shared.lock(`open ${state}`).acquire();
      expect(await connection.query('savepoint open; rollback')).toHaveLength(2);
      expect(await shared.queue(state).counts()).toMatchObject({ waiting: 1 });
      expect(await shared.once(state, () => 'second')).toBe('first');
      expect(await shared.locks(held.name)).toHaveLength(1);
    },
  );

  test("work is refused in a transaction whose search_path leads to a tenant's tables", async () => {
    const pool = new pg.Pool(settings());
    onTestFinished(() => pool.end());
    const shared = postgres(pool);
    await shared.prepare();
    await pool.query('create schema tenant');
    await postgres(pool, { schema: 'tenant' }).prepare();
    const sendWith = (path: string) =>
      shared.transaction(async (tx) => {
        await tx.query(`set local search_path = ${path}`);
        await shared.outbox('tenants').send(tx, { key: 'k', body: 1 });
      });
    await expect(sendWith('tenant, public')).rejects.toThrow('set the schema option');
    await sendWith('public, tenant');
    // A process that never prepares is checked too.
    const unprepared = postgres(pool);
    const addWith = (path: string) =>
      unprepared.transaction(async (tx) => {
        await tx.query(`set local search_path = ${path}`);
        await unprepared.queue('tenants').add(1, { tx });
      });
    await expect(addWith('tenant')).rejects.toThrow('set the schema option');
    await addWith('public');
    await pool.query('drop schema tenant cascade');
  });

  test('work is refused in a transaction of another database or server, but not of another pool', async () => {
    const second = await PostgresServer.start(programs!, []);
    const own = new pg.Pool(settings());
    await own.query('create database other');
    const pools = [
      own,
      ...[{}, { database: 'other' }, { port: second.port, host: second.host }].map(
        (place) => new pg.Pool({ ...settings(), ...place }),
      ),
    ];
    const js = postgresJs({ ...settings(), database: 'other', max: 1 });
    onTestFinished(async () => {
      await Promise.all([js, ...pools].map((pool) => pool.end()));
      await second.stop();
    });
    const [prepared, ...others] = pools.map((pool) => postgres(pool as PostgresClient));
    for (const each of [prepared!, ...others]) await each.prepare();
    const [sameDatabase, otherDatabase, otherServer] = others;
    for (const shared of [prepared!, postgres(own as PostgresClient, { schema: 'public' })])
      for (const write of [
        (tx: PostgresClient) => shared.queue('places').add(1, { tx }),
        (tx: PostgresClient) => shared.stream('places').append([{ key: 'k', body: 1 }], { tx }),
        (tx: PostgresClient) => shared.outbox('places').send(tx, { key: 'k', body: 1 }),
      ] as ((tx: PostgresClient) => Promise<unknown>)[]) {
        await sameDatabase!.transaction(write);
        await expect(otherDatabase!.transaction(write)).rejects.toThrow('in the database other');
        await expect(js.begin(write)).rejects.toThrow('in the database other');
        await expect(otherServer!.transaction(write)).rejects.toThrow('on another server');
      }
    expect(await otherServer!.queue('places').counts()).toMatchObject({ waiting: 0 });
  });

  test('a search_path that finds the tables only in a later schema is refused', async () => {
    const pool = new pg.Pool({ ...settings(), options: '-c search_path=ten,public' });
    onTestFinished(() => pool.query('drop schema ten cascade').then(() => pool.end()));
    await postgres(pool, { schema: 'public' }).prepare();
    await pool.query('create schema ten');
    await expect(postgres(pool).prepare()).rejects.toThrow("begins with ten, but Quorate's tables are in public");
    await expect(postgres(pool).queue('ten').add(1)).rejects.toThrow('begins with ten');
    await postgres(pool, { schema: 'ten' }).prepare();
    await postgres(pool).queue('ten').add(1);
    expect(await postgres(pool, { schema: 'public' }).queue('ten').counts()).toMatchObject({ waiting: 0 });
  });

  test('the schema in a URL separates applications, and is refused if it would hide existing tables', async () => {
    const admin = new pg.Pool(settings());
    onTestFinished(() => admin.end());
    await admin.query('create database urls');
    const url = `postgres://postgres@${server.host}:${server.port}/urls`;
    const waitingAfterAdd = async (query: string, options = {}): Promise<number> => {
      await using shared = await openBackend(url + query, options);
      await shared.queue('q').add(1);
      return (await shared.queue('q').counts()).waiting;
    };
    const counts = [];
    for (const query of ['?schema=staging', '?currentSchema=staging', '?search_path=staging', '', '?schema=public'])
      counts.push(await waitingAfterAdd(query));
    expect(counts).toEqual([1, 2, 3, 1, 2]);
    await expect(waitingAfterAdd('?schema=shop')).rejects.toThrow('already exist in public');
    await expect(waitingAfterAdd('?search_path=shop,public')).rejects.toThrow('choose one');
    expect(await waitingAfterAdd('?schema=shop', { prefix: 'public' })).toBe(3);
    const pool = new pg.Pool({ connectionString: `${url}?schema=staging` });
    onTestFinished(() => pool.end());
    expect(await postgres(pool).queue('q').counts()).toMatchObject({ waiting: 3 });
  });

  test('a pool whose connections are all in a transaction is refused', async () => {
    const pool = new pg.Pool({ ...settings(), max: 2 });
    onTestFinished(() => pool.end());
    const shared = postgres(pool);
    await Promise.all([pool.query('begin'), pool.query('begin')]);
    await expect(shared.prepare()).rejects.toThrow('roll back before release()');
  });

  test('once works on a connection that was left in a failed transaction', async () => {
    const pool = new pg.Pool({ ...settings(), max: 1 });
    const shared = await withFailedTransaction(pool);
    expect(await shared.once('after a failure', () => 'first')).toBe('first');
    expect(await shared.once('after a failure', () => 'second')).toBe('first');
  });

  test.each(['answered', 'on its way'])(
    "with the manual's listener, no lock ends up in a transaction whose begin was %s",
    async (state) => {
      const manual = await readFile(new URL('../../../docs/backends/postgresql.md', import.meta.url), 'utf8');
      const pool = new pg.Pool({ ...settings(), max: 1 });
      onTestFinished(() => pool.end());
      new Function('pool', /pool\.on\('release'[^`]+/.exec(manual)![0])(pool);
      const shared = postgres(pool);
      await shared.prepare();
      const connection = await pool.connect();
      const begun = connection.query('begin');
      if (state === 'answered') await begun;
      connection.release();
      await using held = await shared.lock(state).acquire();
      await pool.query('rollback');
      expect(await shared.locks(state)).toMatchObject([{ token: held.token }]);
    },
  );

  test('postgres.js 3 is refused as the client and as tx', async () => {
    const sql = (postgresJs3 as unknown as typeof postgresJs)({ ...settings(), onnotice() {} });
    const pool = new pg.Pool(settings());
    onTestFinished(() => Promise.all([sql.end(), pool.end()]).then(() => {}));
    const refusal = 'version 4 or later of postgres.js';
    expect(() => postgres(sql)).toThrow(refusal);
    const outbox = postgres(pool as PostgresClient).outbox();
    await expect(sql.begin((tx) => outbox.send(tx, { key: 'k', body: 1 }))).rejects.toThrow(refusal);
    const reserved = await sql.reserve();
    await expect(outbox.send(reserved, { key: 'k', body: 1 })).rejects.toThrow(refusal);
    reserved.release();
  });
});
