import { setTimeout as sleep } from 'node:timers/promises';
import { postgres } from '@quorate/engines/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { PostgresServer, postgresPrograms } from '../../../servers/postgres-server.fixture.ts';
import { HOUR_MS, idOf } from '../../suites/queue-store.fixture.ts';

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

describe.skipIf(programs === undefined)('the requests of runs on PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = await PostgresServer.start(programs!);
  });
  afterAll(() => server?.stop());

  /** @param before Gets the text and the parameters of each statement. It may delay or fail the statement. */
  async function open(before: (text: string, values: readonly unknown[]) => unknown = () => {}) {
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    const query = async (request: string | pg.QueryConfig, values?: unknown[]) => {
      const { text, values: own } = typeof request === 'string' ? { text: request, values } : request;
      await before(text, own ?? values ?? []);
      return pool.query(request, values);
    };
    const shared = postgres({ query } as unknown as pg.Client, { onWarning() {} });
    onTestFinished(() => shared.close().then(() => pool.end()));
    await shared.prepare();
    return { shared, pool };
  }

  test('a parent gets the results of children that take several requests to add', async () => {
    const { shared } = await open();
    const numbers = [...Array(450).keys()];
    const ran: number[] = [];
    const child = shared.workflow('child', (wf, n: number) => wf.step('run', () => ran.push(n) && n));
    const parent = shared.workflow('parent', (wf) => Promise.all(numbers.map((n) => wf.child(`${n}`, child, n))));
    child.work({ concurrentMax: 100 });
    parent.work();
    await parent.start('1');
    expect({ result: await parent.result('1'), steps: ran.length }).toEqual({ result: numbers, steps: 450 });
  });

  test('if completions fail while their claim is in flight, the repeated request returns its jobs', async () => {
    let fails = true;
    const { shared } = await open(async (text, values) => {
      if (fails && text.includes('update') && String(values[1]).includes('"complete"')) throw new Error('refused');
      if (values[2] === idOf(2)) await sleep(50);
    });
    const store = shared.backend.queues!;
    await shared.queue<number>('repeated').addMany(Array.from({ length: 80 }, (_, data) => ({ data })));
    const request = { isRepeat: false, limit: 40, ttlMs: HOUR_MS, acceptsSuspect: true, versions: [1] };
    const { jobs } = await store.exchange('repeated', [], { ...request, claimId: idOf(1) });
    const settlements = jobs.map(({ id }) => ({ id, claimId: idOf(1), kind: 'complete', result: '1' }) as const);
    const next = { ...request, claimId: idOf(2) };
    await expect(store.exchange('repeated', settlements, next)).rejects.toThrow();
    expect(await store.counts('repeated', 100)).toMatchObject({ running: 80, completed: 0 });
    fails = false;
    const repeated = await store.exchange('repeated', settlements, { ...next, isRepeat: true });
    expect({ claimed: repeated.jobs.length, rejected: repeated.rejected }).toEqual({ claimed: 40, rejected: [] });
  });

  test('the callers of result() are notified when a run finishes, and not when it waits', async () => {
    const topic = '\u0001ended workflow/patient';
    let notifications = 0;
    const { shared, pool } = await open(() => {});
    const caller = new pg.Client({ host: server.host, port: server.port, user: 'postgres' });
    await caller.on('notification', () => notifications++).connect();
    onTestFinished(() => caller.end());
    await caller.query('listen caller');
    await pool.query(`insert into quorate_queue_listener values ($1, 'caller', now() + interval '1 hour')`, [topic]);
    let notificationsBefore: number | undefined;
    const patient = shared.workflow('patient', async (wf) => {
      await wf.sleep('pause', 300);
      notificationsBefore = notifications;
    });
    patient.work();
    await patient.start('1');
    await expect.poll(() => notificationsBefore !== undefined && notifications > 0, { timeout: 40_000 }).toBe(true);
    expect(notificationsBefore).toBe(0);
  });
});
