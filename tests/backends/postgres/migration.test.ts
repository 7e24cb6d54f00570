/** How `prepare()` and `shared.migration` behave on a database that is in use. */
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import postgresJs from 'postgres';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { quorate } from '../../chaos/quorate-command.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const JOBS = 8000;
const INDEX = 'quorate_queue_job_order';

describe.skipIf(programs === undefined)('a migration on PostgreSQL', () => {
  let server: PostgresServer;
  let admin: pg.Pool;
  const address = () => ({ host: server.host, port: server.port, database: 'postgres', user: 'postgres' });
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    admin = new pg.Pool(address());
    await using shared = postgres(admin);
    await shared.prepare();
    await shared.queue('backlog').addMany(Array.from({ length: JOBS }, (_, data) => ({ data })));
  });
  afterAll(async () => {
    await admin.end();
    await server?.stop();
  });

  function connect(options: pg.PoolConfig = {}): pg.Pool {
    const pool = new pg.Pool({ ...address(), ...options }).on('error', () => {});
    onTestFinished(() => pool.end());
    return pool;
  }

  function open(client: Parameters<typeof postgres>[0]) {
    const reports: string[] = [];
    const shared = postgres(client, { onWarning: ({ message }) => reports.push(message) });
    onTestFinished(() => shared.close());
    return { shared, reports };
  }

  /** Returns a function that commits. */
  async function begin(statement: string): Promise<() => Promise<void>> {
    const tx = await admin.connect();
    await tx.query(`begin; ${statement}`);
    return () => tx.query('commit').then(() => tx.release());
  }

  const blocked = (start: string): Promise<number> =>
    vi.waitUntil(
      async () => {
        const sql = `select pid from pg_stat_activity where wait_event_type = 'Lock' and starts_with(query, $1)`;
        return (await admin.query(sql, [start])).rows[0]?.pid;
      },
      { timeout: 20_000 },
    );
  const isValid = async (): Promise<unknown> =>
    (await admin.query('select indisvalid from pg_index where indexrelid = to_regclass($1)', [INDEX])).rows[0]
      ?.indisvalid;

  test('prepare outlasts the timeouts of the pool, reports its step, and leaves the timeouts as they were', async () => {
    await admin.query(`drop index ${INDEX}; alter table quorate_queue_hint drop priority`);
    const [commitHint, commitJob] = [
      await begin('lock quorate_queue_hint in access share mode'),
      await begin('lock quorate_queue_job in row exclusive mode'),
    ];
    const pool = connect({ max: 1, statement_timeout: 700, lock_timeout: 100, query_timeout: 900 });
    const { shared, reports } = open(pool);
    const prepared = shared.prepare();
    await vi.waitUntil(() => reports.some((each) => each.includes('column priority')), { timeout: 20_000 });
    await commitHint();
    await vi.waitUntil(() => reports.some((each) => each.includes(`index ${INDEX}`)), { timeout: 20_000 });
    await commitJob();
    await prepared;
    expect(await isValid()).toBe(true);
    expect((await pool.query('show statement_timeout')).rows).toEqual([{ statement_timeout: '700ms' }]);
    expect((await admin.query(`select from pg_locks where locktype = 'advisory'`)).rowCount).toBe(0);
  });

  test.each(['pg', 'postgres.js'])(
    'with %s, a large index is built while jobs are added, and again after an interruption',
    async (driver) => {
      const connectWithDriver = () => {
        if (driver === 'pg') return connect();
        const sql = postgresJs(address());
        onTestFinished(() => sql.end());
        return sql;
      };
      await admin.query(`drop index ${INDEX}`);
      const commit = await begin('lock quorate_queue_job in row exclusive mode');
      const interrupted = open(connectWithDriver()).shared.prepare().catch(Object);
      const pid = await blocked('create index concurrently');
      await open(admin).shared.queue('backlog').add(0);
      await admin.query('select pg_cancel_backend($1)', [pid]);
      expect(await interrupted).toMatchObject({
        code: 'unavailable',
        message: expect.stringMatching(`migration has failed at step .*${INDEX}`),
      });
      expect(await isValid()).toBe(false);
      await commit();
      await Promise.all([1, 2, 3].map(() => open(connectWithDriver()).shared.prepare()));
      expect(await isValid()).toBe(true);
    },
  );

  test('prepare outlasts the query_timeout of postgres.js, and that of a single connection', async () => {
    const sql = postgresJs({ ...address(), query_timeout: 1 });
    const client = await new pg.Client({ ...address(), query_timeout: 1000 }).connect();
    onTestFinished(async () => void (await Promise.all([sql.end(), client.end()])));
    for (const each of [sql, client]) {
      await admin.query(`drop index ${INDEX}`);
      const commit = await begin('lock quorate_queue_job in row exclusive mode');
      const prepared = open(each).shared.prepare();
      await blocked('');
      await admin.query('select pg_sleep(1.2)');
      await Promise.all([commit(), prepared]);
      expect(await isValid()).toBe(true);
    }
    await expect(sql`select pg_sleep(5)`).rejects.toMatchObject({ code: 'QUERY_TIMEOUT' });
  });

  test.each(['prepare', 'the script'])(
    'during a backup, %s in several processes leaves a table usable',
    async (way) => {
      await admin.query('alter table quorate_queue_hint drop priority');
      const endBackup = await begin('lock quorate_queue_hint in access share mode');
      const migrations = Promise.all(
        [1, 2, 3].map(() => {
          const { shared } = open(connect());
          return way === 'prepare' ? shared.prepare() : connect().query(shared.migration);
        }),
      );
      const reader = connect({ lock_timeout: 2500 });
      let reads = 0;
      await blocked('');
      for (const until = Date.now() + 3200; Date.now() < until; reads++)
        await reader.query('select pg_sleep(0.02), count(*) from quorate_queue_hint');
      await Promise.all([endBackup(), migrations]);
      expect(reads).toBeGreaterThan(8);
    },
  );

  test('the script outlasts statement_timeout, but can be cancelled', async () => {
    await admin.query(`drop index ${INDEX}`);
    const { migration } = open(admin).shared;
    const commit = await begin('lock quorate_queue_job in row exclusive mode');
    const cancelled = connect({ statement_timeout: 60_000 }).query(migration).catch(Object);
    await admin.query('select pg_cancel_backend($1)', [await blocked('do ')]);
    expect(await cancelled).toMatchObject({ code: '57014' });
    const migrated = connect({ statement_timeout: 300 }).query(migration);
    await admin.query('select pg_sleep(0.7)');
    await commit();
    await migrated;
    expect(await isValid()).toBe(true);
  });

  test('prepare reads few of the stored jobs, and finds a sequence that is behind the newest', async () => {
    const tx = await admin.connect();
    onTestFinished(() => tx.query('rollback').then(() => tx.release()));
    await tx.query('begin');
    const rowsRead = async (): Promise<number> => {
      const sql = `select seq_tup_read + idx_tup_fetch as count from pg_stat_xact_user_tables where relname = 'quorate_queue_job'`;
      return Number((await tx.query(sql)).rows[0].count);
    };
    const before = await rowsRead();
    await open(tx).shared.prepare();
    expect((await rowsRead()) - before).toBeLessThan(JOBS / 4);
    await admin.query(`select setval('quorate_queue_job_seq_seq', ${JOBS - 1})`);
    await open(admin).shared.prepare();
    const isAhead = `select nextval('quorate_queue_job_seq_seq') > (select max(seq) from quorate_queue_job) as ahead`;
    expect((await admin.query(isAhead)).rows).toEqual([{ ahead: true }]);
  });

  test('quorate migrate creates and repairs a schema, and prints the same SQL without a connection', async () => {
    const engine = `postgres://postgres@${server.host}:${server.port}/postgres`;
    const migrate = () => quorate(['migrate', '--engine', engine, ...schema]);
    const schema = ['--schema', 'migrated'];
    const printed = await quorate(['migrate', '--print', '--engine', 'postgres://db.invalid/shop', ...schema]);
    expect(printed).toMatchObject({ status: 0, out: postgres(admin, { schema: 'migrated' }).migration });
    expect(await migrate()).toMatchObject({ status: 0, out: 'the schema is up to date\n' });
    await admin.query('drop function migrated.quorate_add_job');
    expect(await migrate()).toMatchObject({ status: 0 });
    expect((await admin.query(`select migrated.quorate_add_job('q', '1')`)).rowCount).toBe(1);
    expect((await quorate(['migrate', '--engine', 'memory:'])).err).toContain('has no schema');
  });
});
