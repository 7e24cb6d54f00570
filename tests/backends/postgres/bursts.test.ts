/** Bounds the statements for many things that happen together. Each would otherwise take a connection of the pool. */
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { WAIT } from '../suites/queue-store.fixture.ts';

const programs = postgresPrograms();
const COUNT = 400;

describe.skipIf(programs === undefined)('bursts on PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
  });
  afterAll(() => server?.stop());

  async function open() {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    const sent = { statements: 0 };
    pool.on('connect', (client) => Object(client).connection.on('readyForQuery', () => sent.statements++));
    const shared = postgres(pool);
    onTestFinished(() => shared.close().then(() => pool.end()));
    await shared.prepare();
    return { shared, pool, sent };
  }

  test('the runs that one statement has started share the requests that add them', async () => {
    const { shared, pool, sent } = await open();
    const step = vi.fn();
    shared.workflow('orders', (wf) => wf.step('only', step)).work({ concurrentMax: COUNT });
    sent.statements = 0;
    await pool.query(`select quorate_start_run('orders', n::text) from generate_series(1, ${COUNT}) n`);
    await vi.waitFor(() => expect(step).toHaveBeenCalledTimes(COUNT), WAIT);
    // Without batches, each run takes two statements.
    expect(sent.statements).toBeLessThan(COUNT);
  });

  test('concurrent lookups of a cache share their requests, and each key is loaded once', async () => {
    const load = vi.fn((key: string) => `value of ${key}`);
    const keys = Array.from({ length: COUNT }, (_, n) => `é"${n}`);
    const readAll = async (): Promise<number> => {
      const { shared, sent } = await open();
      const cache = shared.cache('values', load, { freshMs: 3_600_000, loadMs: 60_000 });
      sent.statements = 0;
      expect(await Promise.all(keys.map((key) => cache.get(key)))).toEqual(keys.map((key) => `value of ${key}`));
      return sent.statements;
    };
    await readAll();
    expect(await readAll()).toBeLessThan(COUNT / 4);
    expect(load).toHaveBeenCalledTimes(COUNT);
  });
});
