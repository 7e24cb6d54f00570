import { readFile } from 'node:fs/promises';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import postgresJs from 'postgres';
import postgresJs3 from 'postgres-3';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';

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

  function warnings() {
    const spy = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => spy.mockRestore());
    return spy;
  }

  test('a connection in a failed transaction is skipped, and one in an open transaction causes a warning', async () => {
    const [pool, warn] = [new pg.Pool(settings()), warnings()];
    const shared = await withFailedTransaction(pool);
    expect(await shared.locks()).toEqual([]);
    expect(warn).not.toHaveBeenCalled();
    await pool.query('begin');
    await shared.locks();
    expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('inside a transaction'), {
      code: 'QUORATE_POOL',
    });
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

  test("with postgres.js 3, only the application's own transaction causes a warning", async () => {
    const warn = warnings();
    const counts: number[] = [];
    for (const connect of [postgresJs, postgresJs3 as unknown as typeof postgresJs]) {
      const sql = connect({ ...settings(), onnotice() {} });
      onTestFinished(() => sql.end());
      const shared = postgres(sql);
      await shared.prepare();
      const [outbox, message] = [shared.outbox(), { key: 'k', body: 1 }];
      await shared.once(`order ${counts.length}`, (tx) => outbox.send(tx, message));
      counts.push(warn.mock.calls.length);
      await sql.begin((tx) => outbox.send(tx, message));
      counts.push(warn.mock.calls.length);
    }
    expect(counts).toEqual([0, 0, 0, 1]);
  });
});
