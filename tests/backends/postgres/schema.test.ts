import { readFileSync } from 'node:fs';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const RELEASED_SCHEMA = readFileSync(
  new URL('../../compatibility/samples/schemas/postgres-v1.sql', import.meta.url),
  'utf8',
);

describe.skipIf(programs === undefined)('the PostgreSQL schema', () => {
  let server: PostgresServer;
  let schemas = 0;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    await connect('public').query('create role app login; create role anon; create role authenticated');
  });
  afterAll(async () => {
    await Promise.all(pools.map((pool) => pool.end()));
    await server?.stop();
  });

  const pools: pg.Pool[] = [];
  function connect(schema: string, user = 'postgres', settings = ''): pg.Pool {
    const options = `-c search_path=${schema} ${settings}`;
    pools.push(new pg.Pool({ host: server.host, port: server.port, database: 'postgres', user, options }));
    return pools.at(-1)!;
  }

  /** Creates an empty schema. With `defaults`, new tables and sequences in it are granted to those roles. */
  async function createSchema(defaults?: string) {
    const schema = `s${++schemas}`;
    const owner = connect(schema);
    await owner.query(`create schema ${schema}; grant usage on schema ${schema} to app, anon, authenticated`);
    for (const kind of defaults === undefined ? [] : ['tables', 'sequences'])
      await owner.query(`alter default privileges in schema ${schema} grant all on ${kind} to ${defaults}`);
    const column = async (sql: string) => (await owner.query({ text: sql, rowMode: 'array' })).rows.flat();
    const warnings: string[] = [];
    const open = (pool = owner) => {
      const shared = postgres(pool, { onWarning: ({ code }) => code !== 'QUORATE_MIGRATION' && warnings.push(code) });
      onTestFinished(() => shared.close());
      return shared;
    };
    return {
      schema,
      owner,
      warnings,
      open,
      versions: () => column('select version from quorate_migration order by 1'),
      readableBy: (role: string) =>
        column(`select relname from pg_class where relnamespace = '${schema}'::regnamespace
          and relkind in ('r', 'S') and has_table_privilege('${role}', oid, 'select')`),
      grantAsDocumented: () =>
        owner.query(`grant select, insert, update, delete on all tables in schema ${schema} to app;
          grant usage on all sequences in schema ${schema} to app`),
    };
  }

  test('sequences that a copy has left behind are refused, and advanced by the owner', async () => {
    const { schema, owner, open, grantAsDocumented } = await createSchema();
    const shared = open();
    await shared.prepare();
    await grantAsDocumented();
    await shared.queue('steps').addMany([1, 2, 3].map((data) => ({ data, key: 'order' })));
    await shared.stream('orders').append([{ key: 'order', body: 1 }]);
    await owner.query(`insert into quorate_outbox (name, id, key, body, pos) values ('mail', 'a', '', '1', 70)`);
    await owner.query(`select setval(oid, 1, false) from pg_class
      where relkind = 'S' and relnamespace = '${schema}'::regnamespace`);
    const restricted = open(connect(schema, 'app'));
    const refusal = await restricted.prepare().catch((error: Error) => error);
    expect(refusal).toMatchObject({ code: 'not-prepared' });
    for (const name of ['queue_job', 'stream_event', 'outbox_number']) expect(String(refusal)).toContain(name);
    await Promise.all([open().prepare(), open().prepare()]);
    await restricted.prepare();
    const next = `select nextval('quorate_queue_job_seq_seq')::int as job, nextval('quorate_outbox_number')::int as outbox`;
    expect((await owner.query(next)).rows).toEqual([{ job: 4, outbox: 71 }]);
  });

  test.each(['read\\ committed', 'serializable'])(
    'released tables are upgraded in place by concurrent calls of prepare (%s)',
    async (level) => {
      const { schema, owner, open, versions } = await createSchema();
      await owner.query(RELEASED_SCHEMA);
      expect(await open().once('order', () => 'before')).toBe('before');
      const pool = connect(schema, 'postgres', `-c default_transaction_isolation=${level}`);
      await Promise.all([1, 2, 3, 4].map(() => open(pool).prepare()));
      const applied = await versions();
      expect(applied.length).toBeGreaterThan(1);
      expect(applied).toEqual(applied.map((_, index) => index + 1));
      // A released process may still run its own migration.
      await owner.query(RELEASED_SCHEMA);
      await owner.query(open().migration);
      expect(await versions()).toEqual(applied);
      expect(await open().once('order', () => 'after')).toBe('before');
    },
  );

  test.each(['repeatable\\ read', 'serializable'])(
    'concurrent calls of prepare create the tables (%s)',
    async (level) => {
      const { schema, open } = await createSchema();
      const pool = connect(schema, 'postgres', `-c default_transaction_isolation=${level}`);
      await Promise.all([1, 2, 3, 4].map(() => open(pool).prepare()));
      expect(await open().queue('q').add(1, { id: 'a' })).toBe('a');
    },
  );

  test('the migration of version 11 removes the names that earlier releases write to', async () => {
    const { owner, open } = await createSchema();
    await open().prepare();
    const writes = [
      'update quorate_queue_job set key_limit = 1',
      'update quorate_queue_job set claim_id = null',
      'update quorate_queue_job set started_at = null',
      'update quorate_stream_event set append_id = null',
    ];
    for (const sql of writes) await expect(owner.query(sql), sql).rejects.toMatchObject({ code: '42703' });
    const functions = ['append', 'number', 'load', 'swap', 'exchange'].map((name) => `quorate_stream_${name}`);
    const left =
      'select proname from pg_proc where pronamespace = current_schema()::regnamespace and proname = any($1)';
    expect((await owner.query(left, [functions])).rows).toEqual([]);
  });

  test('the functions of queues use the tables beside them after their schema has been renamed', async () => {
    const { schema, owner, open } = await createSchema();
    await open().prepare();
    await owner.query(`alter schema ${schema} rename to renamed`);
    const shared = postgres(owner, { schema: 'renamed' });
    onTestFinished(() => shared.close());
    const queue = shared.queue('q');
    const [id, other] = await queue.addMany([{ data: 1 }, { data: 2 }]);
    await owner.query(
      `insert into renamed.quorate_queue_list select id, 'inbox', 0, '1' from renamed.quorate_queue_job`,
    );
    await queue.cancel(id!);
    await queue.purge('cancelled');
    expect((await owner.query('select id from renamed.quorate_queue_list')).rows).toEqual([{ id: other }]);
    await owner.query('truncate renamed.quorate_queue_job cascade');
    expect((await owner.query('table renamed.quorate_queue_list')).rows).toEqual([]);
    await owner.query('truncate renamed.quorate_queue_job, renamed.quorate_queue_list');
  });

  test('prepare points the functions of streams and of other programs to a renamed schema, once', async () => {
    const { schema, owner, open } = await createSchema();
    await open().prepare();
    await owner.query(`alter schema ${schema} rename to "New home"`);
    const prepare = async () => {
      const shared = postgres(owner, { schema: 'New home' });
      onTestFinished(() => shared.close());
      await shared.prepare();
      const written = `select xmin::text from pg_proc where oid = to_regproc('"New home".quorate_stream_insert')`;
      return { shared, written: (await owner.query(written)).rows };
    };
    const { shared, written } = await prepare();
    await shared.stream('s').append([{ key: 'k', body: 1 }]);
    await owner.query(`select "New home".quorate_append('s', 'k', '2')`);
    const { rows } = await owner.query('select body from "New home".quorate_stream_event order by seq');
    expect(rows).toEqual([{ body: '1' }, { body: '2' }]);
    expect((await prepare()).written).toEqual(written);
  });

  test('prepare keeps the positions of events that were numbered in another order than they were inserted', async () => {
    const { owner, open } = await createSchema();
    await open().prepare();
    await owner.query(`delete from quorate_migration where version >= 10;
      alter table quorate_stream_event drop version, drop is_unique,
        add pos bigint, add part smallint, add part_pos bigint, add time_ms bigint default 0;
      insert into quorate_stream (name, head, offsets) values ('late', 5, '{5}');
      insert into quorate_stream_event (stream, pos, part, part_pos, hash, id, key, headers, body)
        select 'late', pos, 0, pos, 0, pos, 'k', '', pos from unnest(array[4, 2, 3, 1, 5]) pos`);
    const shared = open();
    await shared.prepare();
    const events = await Array.fromAsync(shared.stream('late').read());
    expect(events.map(({ position, body }) => [position, body])).toEqual([1, 2, 3, 4, 5].map((n) => [n, n]));
  });

  test('prepare applies a missing version, and refuses the version of a later release', async () => {
    const { owner, open, versions } = await createSchema();
    await open().prepare();
    const applied = await versions();
    await owner.query('delete from quorate_migration where version = $1', [applied.at(-1)]);
    await open().prepare();
    expect(await versions()).toEqual(applied);
    await owner.query('insert into quorate_migration (version) values (1000)');
    await expect(open().prepare()).rejects.toMatchObject({ code: 'unsupported' });
    await expect(open().queue('unprepared').add(1)).rejects.toMatchObject({ code: 'unsupported' });
  });

  test('a role without DDL privileges is told what is missing, and can use the tables that the owner adds', async () => {
    const { schema, owner, open, readableBy, grantAsDocumented } = await createSchema();
    await owner.query(RELEASED_SCHEMA);
    await grantAsDocumented();
    const shared = open(connect(schema, 'app'));
    await expect(shared.prepare()).rejects.toMatchObject({
      code: 'not-prepared',
      message: expect.stringContaining('table quorate_queue_job'),
    });
    await open().prepare();
    await shared.prepare();
    expect(await shared.lock('x').run(() => shared.once('x', () => 'done', { keepMs: 60_000 }))).toBe('done');
    expect(await readableBy('app')).toContain('quorate_migration');
  });

  test('prepare names the privileges that a role lacks', async () => {
    const { schema, owner, open, grantAsDocumented } = await createSchema();
    await open().prepare();
    await grantAsDocumented();
    await owner.query(
      'revoke update, delete on quorate_queue_hint from app; revoke all on quorate_outbox_number from app',
    );
    await owner.query('revoke execute on function quorate_stream_read from public');
    const refusal = String(await open(connect(schema, 'app')).prepare().catch(String));
    expect(refusal).toContain('privilege update, delete on quorate_queue_hint');
    expect(refusal).toContain('privilege execute on function quorate_stream_read');
    expect(refusal).toContain('privilege usage on quorate_outbox_number');
  });

  test.each([
    ['function quorate_stream_insert', 'drop function quorate_stream_insert'],
    ['function quorate_stream_state', `create function quorate_stream_state() returns int language sql as 'select 1'`],
    ['function quorate_add_job', `update pg_proc set prosrc = 'begin end' where oid = 'quorate_add_job'::regproc`],
    ['trigger quorate_queue_delete_lists', 'alter table quorate_queue_job disable trigger user'],
    ['index quorate_expiry_until', 'drop index quorate_expiry_until'],
    ['columns version, named', 'alter table quorate_queue_job drop inbox_closed'],
  ])('the owner repairs what is wrong with the %s, and another role names it', async (name, damage) => {
    const { schema, owner, open, grantAsDocumented } = await createSchema();
    await open().prepare();
    await grantAsDocumented();
    await owner.query(damage);
    const restricted = open(connect(schema, 'app'));
    await expect(restricted.prepare()).rejects.toThrow(name);
    await open().prepare();
    await restricted.prepare();
  });

  test('on a read-only server, prepare accepts only a complete schema', async () => {
    const { schema, owner, open } = await createSchema();
    await owner.query(RELEASED_SCHEMA);
    const standby = open(connect(schema, 'postgres', '-c default_transaction_read_only=on'));
    await expect(standby.prepare()).rejects.toMatchObject({ code: 'not-prepared', reason: 'schema-outdated' });
    await open().prepare();
    await standby.prepare();
  });

  test('the script has nothing that a migration tool replaces, and may get other line endings', async () => {
    const { schema, owner, open, grantAsDocumented } = await createSchema();
    const { migration } = open();
    expect(migration).not.toMatch(/\?|\$\{|--> /);
    await owner.query(migration.replaceAll('\n', '\r\n'));
    await grantAsDocumented();
    await open(connect(schema, 'app')).prepare();
  });

  test.each([
    ['new', 'anon, authenticated, app'],
    ['upgraded', 'anon, authenticated, app'],
    ['new', 'public, app'],
  ])('%s tables are closed to web roles despite default privileges for %s', async (kind, defaults) => {
    const { schema, owner, open, readableBy, warnings } = await createSchema(defaults);
    if (kind === 'upgraded') await owner.query(RELEASED_SCHEMA);
    await open().prepare();
    // A table that a later run creates is protected too.
    await owner.query('drop table quorate_log');
    await owner.query(open().migration);
    expect([await readableBy('anon'), await readableBy('authenticated'), warnings]).toEqual([[], [], []]);
    expect(await open(connect(schema, 'app')).once('x', () => 'done')).toBe('done');
  });

  test('a deliberate grant to a web role is kept and reported', async () => {
    const { owner, open, readableBy, warnings } = await createSchema('anon, authenticated');
    await open().prepare();
    await owner.query('grant insert, select on quorate_outbox to authenticated');
    await owner.query(open().migration);
    await open().prepare();
    expect([await readableBy('authenticated'), warnings]).toEqual([['quorate_outbox'], ['QUORATE_EXPOSED']]);
  });

  test('a role that cannot close exposed tables warns about them', async () => {
    const { schema, owner, open, warnings, grantAsDocumented } = await createSchema('anon');
    await owner.query(RELEASED_SCHEMA);
    await grantAsDocumented();
    await expect(open(connect(schema, 'app')).prepare()).rejects.toMatchObject({ code: 'not-prepared' });
    expect(warnings).toEqual(['QUORATE_EXPOSED']);
  });
});
