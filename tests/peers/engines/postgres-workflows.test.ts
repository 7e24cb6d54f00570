import { setTimeout as sleep } from 'node:timers/promises';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from './postgres-server.fixture.ts';

const programs = postgresPrograms();

describe.skipIf(programs === undefined)('wf.transaction() on PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
  });
  afterAll(() => server?.stop());

  async function open(table: string, columns: string, options = '') {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres', options });
    const shared = postgres(pool, { onWarning() {} });
    onTestFinished(() => shared.close().then(() => pool.end()));
    await shared.prepare();
    await pool.query(`create table ${table} (${columns})`);
    const rows = async (): Promise<number[]> =>
      (await pool.query(`select n from ${table} order by n`)).rows.map(({ n }) => n);
    return { shared, rows };
  }

  test('at repeatable read, neither renewals nor a signal use up its attempts', async () => {
    const { shared, rows } = await open('slow', 'n int', '-c default_transaction_isolation=repeatable\\ read');
    let calls = 0;
    const slow = shared.workflow('slow', async (wf) => {
      const book = async (tx: pg.PoolClient): Promise<void> => {
        await tx.query('insert into slow values (1)');
        if (calls++ === 0) await shared.admin.workflow('slow').signal('1', 'during');
        // Longer than the interval of the renewals.
        else await sleep(1200);
      };
      await wf.transaction('book', book, { attemptsMax: 1 });
    });
    slow.work({ ttlMs: 2400 });
    await slow.start('1');
    await slow.result('1');
    expect(await rows()).toEqual([1]);
  });

  test('at repeatable read, parallel transactions use no attempts', async () => {
    const { shared, rows } = await open('parallel', 'n int', '-c default_transaction_isolation=repeatable\\ read');
    const book = (n: number) => async (tx: pg.PoolClient) =>
      void (await tx.query(`insert into parallel values (${n})`));
    const parallel = shared.workflow('parallel', (wf) =>
      Promise.all([1, 2, 3, 4].map((n) => wf.transaction('book', book(n), { attemptsMax: 1 }))),
    );
    parallel.work();
    await parallel.start('1');
    await parallel.result('1');
    expect(await rows()).toEqual([1, 2, 3, 4]);
  });

  test('at repeatable read, it commits behind records that are newer than its snapshot', async () => {
    const { shared, rows } = await open('beside', 'n int', '-c default_transaction_isolation=repeatable\\ read');
    let calls = 0;
    const beside = shared.workflow('beside', async (wf) => {
      const book = async (tx: pg.PoolClient): Promise<void> => {
        await tx.query('insert into beside values (1)');
        calls++;
        while ((await shared.admin.workflow('beside').get('1'))!.steps.every(({ state }) => state !== 'done'))
          await sleep(20);
      };
      const other = async (): Promise<void> => {
        while (calls === 0) await sleep(20);
      };
      await Promise.all([wf.transaction('book', book, { attemptsMax: 1 }), wf.step('other', other)]);
    });
    beside.work();
    await beside.start('1');
    await beside.result('1');
    expect({ calls, rows: await rows() }).toEqual({ calls: 1, rows: [1] });
  });

  test('a commit that fails is recorded as a failure, and one whose response is lost as a success', async () => {
    const { shared, rows } = await open('once', 'n int unique deferrable initially deferred');
    const booking = shared.workflow('booking', async (wf) => {
      const book = (values: string): Promise<unknown> =>
        wf
          .transaction('book', async (tx) => (await tx.query(`insert into once values ${values}`)).rowCount)
          .catch(({ code }) => code);
      return [await book('(1), (1)'), await book('(2)')];
    });
    const transactions = shared.backend.transactions!;
    const run = transactions.run.bind(transactions);
    transactions.run = (work) => run(work).then(() => Promise.reject(new Error('the connection broke')));
    booking.work();
    await booking.start('1');
    expect({ result: await booking.result('1'), rows: await rows() }).toEqual({ result: ['refused', 1], rows: [2] });
  });

  test('a failed run undoes its transactions once, also those that ran in parallel with steps', async () => {
    const { shared, rows } = await open('ledger', 'n int');
    const ledger = shared.workflow('ledger', async (wf) => {
      const insert = async (tx: pg.PoolClient, n: number): Promise<number> =>
        (await tx.query('insert into ledger values ($1)', [n])) && n;
      const book = (n: number) =>
        wf.transaction('book', (tx) => insert(tx, n), { compensate: (tx, { result }) => insert(tx, -result) });
      await Promise.all([book(1), wf.step('a', () => {}), book(2), wf.step('b', () => sleep(2)), book(3)]);
      throw new Error('changed our mind');
    });
    ledger.work();
    await ledger.start('1');
    await expect(ledger.result('1')).rejects.toMatchObject({ reason: 'run-failed' });
    expect(await rows()).toEqual([-3, -2, -1, 1, 2, 3]);
  });
});
