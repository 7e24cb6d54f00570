import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import postgresJs from 'postgres';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { type BusyPoolSubject, testBusyPool } from '../suites/busy-pool.fixture.ts';

const programs = postgresPrograms();
if (programs === undefined) console.log('skipped: PostgreSQL is not installed (Debian: postgresql)');

const BLOCKED = 'select pg_advisory_xact_lock_shared(1)';

describe.skipIf(programs === undefined)("the application's PostgreSQL pool", () => {
  let server: PostgresServer;
  let admin: pg.Client;
  const settings = (user = 'busy') => ({ host: server.host, port: server.port, user, database: 'postgres' });
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
    admin = new pg.Client(settings('postgres'));
    await admin.connect();
    await admin.query('create role busy login superuser');
    await postgres(admin).prepare();
  });
  afterAll(async () => {
    await admin?.end();
    await server?.stop();
  });

  const onServer: Pick<BusyPoolSubject, 'block' | 'killIdleSessions'> = {
    async block() {
      await admin.query('select pg_advisory_lock(1)');
      return () => admin.query('select pg_advisory_unlock(1)');
    },
    killIdleSessions: () =>
      admin.query(`select pg_terminate_backend(pid) from pg_stat_activity where usename = 'busy' and state = 'idle'`),
  };

  testBusyPool('pg', {
    ...onServer,
    seesQueue: true,
    open(max, onWarning) {
      const pool = new pg.Pool({ ...settings(), max }).on('error', () => {});
      return {
        shared: postgres(pool, { onWarning }) as never,
        blocked: () => pool.query(BLOCKED),
        query: () => pool.query('select pg_sleep(0.002)'),
        async transaction(work) {
          const tx = await pool.connect();
          await tx.query('begin');
          return work(tx as never).finally(() => tx.query('commit').finally(() => tx.release()));
        },
        end: () => pool.end(),
      };
    },
  });

  testBusyPool('postgres.js', {
    ...onServer,
    seesQueue: false,
    open(max, onWarning) {
      const sql = postgresJs({ ...settings(), max, onnotice() {}, backoff: () => 0.05 });
      const shared = postgres(sql, { onWarning });
      return {
        shared: shared as never,
        blocked: async () => sql.unsafe(BLOCKED),
        query: async () => sql.unsafe('select 1'),
        transaction: (work) => shared.transaction((tx) => work(tx as never)),
        end: () => sql.end(),
      };
    },
  });

  describe('waiters on a pg.Pool without a subscriber', () => {
    function open(user = 'busy') {
      const pool = new pg.Pool({ ...settings(user), max: 2 });
      const shared = postgres(pool);
      onTestFinished(() => shared.close().then(() => pool.end()));
      return { pool, shared };
    }
    const untilQueued = (name: string, count: number) =>
      vi.waitUntil(
        async () => (await admin.query('select from quorate_waiting where name = $1', [name])).rowCount === count,
        { timeout: 20_000 },
      );

    test('join the wait queue, and leave no listening session in the pool', async () => {
      const [holder, waiter] = [open(), open()];
      const held = await holder.shared.lock('queued').acquire();
      const turn = waiter.shared.lock('queued').run(() => 'done');
      await untilQueued('queued', 1);
      await held.release();
      expect(await turn).toBe('done');
      await vi.waitUntil(() => waiter.pool.idleCount === waiter.pool.totalCount, { timeout: 20_000 });
      const sessions = await Promise.all([1, 2].map(() => waiter.pool.query('select pg_listening_channels()')));
      expect(sessions.flatMap(({ rows }) => rows)).toEqual([]);
    });

    test('do not starve a process that only polls, as the first release does', async () => {
      let isDone = false;
      const contend = async ({ shared } = open()): Promise<void> => {
        while (!isDone) await shared.lock('mixed').run(() => new Promise((resolve) => setTimeout(resolve, 5)));
      };
      const contenders = Promise.all([contend(), contend(), contend()]);
      await untilQueued('mixed', 2);
      // A single connection neither listens nor notifies.
      isDone = await postgres(admin)
        .lock('mixed')
        .run(() => true);
      await contenders;
    });

    test('poll if their role cannot use the table of wait queues', async () => {
      await admin.query('create role plain login; grant select, insert, update, delete on quorate_lease to plain');
      const run = () =>
        open('plain')
          .shared.lock('plain')
          .run(() => new Promise((resolve) => setTimeout(resolve, 50, 1)));
      expect(await Promise.all([run(), run()])).toEqual([1, 1]);
    });
  });
});
