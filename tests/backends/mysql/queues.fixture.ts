import { type MysqlClient, mysql } from '@quorate/engines/mysql';
import { createPool, type Pool, type PoolConnection } from 'mysql2/promise';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { expectSampleRuns, expectVersionsApart, testQueueStore, WAIT } from '../suites/queue-store.fixture.ts';
import { testQueueTransactions } from '../suites/sql-queues.fixture.ts';

export function testQueues(port: () => number): void {
  describe('job queues', () => {
    let pool: Pool;
    beforeAll(async () => {
      pool = createPool({ host: '127.0.0.1', port: port(), user: 'root', connectionLimit: 8 });
      await mysql(pool, { database: 'queues', onWarning() {} }).prepare();
    });
    afterAll(() => pool?.end());

    async function open() {
      const shared = mysql(pool, { database: 'queues', onWarning() {} });
      onTestFinished(() => shared.close({ timeoutMs: 0 }));
      return shared;
    }

    async function begin(): Promise<PoolConnection> {
      const tx = await pool.getConnection();
      onTestFinished(() => tx.destroy());
      await tx.beginTransaction();
      return tx;
    }

    testQueueStore(open);
    testQueueTransactions<MysqlClient>({
      open,
      begin,
      run: (tx, sql) => (tx as Pool).query(sql),
      jobTable: 'queues.quorate_queue_job',
    });

    test('asking what is due, and claiming one version, read only the first rows of long queues', async () => {
      const single = createPool({ host: '127.0.0.1', port: port(), user: 'root', connectionLimit: 1 });
      const shared = mysql(single, { database: 'queues', onWarning() {} });
      for (const [name, delayMs] of Object.entries({ longWaiting: 0, longDelayed: 3_600_000 }))
        await shared.queue(name).addMany(Array.from({ length: 1000 }, (_, data) => ({ data, delayMs })));
      const rowsRead = async (): Promise<number> => {
        const [rows] = await single.query(`show session status like 'Handler_read%'`);
        return (rows as { Value: string }[]).reduce((sum, { Value }) => sum + Number(Value), 0);
      };
      const before = await rowsRead();
      await shared.backend.due!(['longWaiting', 'longDelayed'].map((name) => ({ kind: 'queue', name })));
      expect((await rowsRead()) - before).toBeLessThan(200);
      await expectVersionsApart(shared.backend.queues!, rowsRead);
      await single.end();
    });

    test('a claim returns a job as it is now, although a poll has just read it', async () => {
      const shared = await open();
      const { backend } = shared;
      const claim = { isRepeat: false, limit: 5, ttlMs: 60_000, acceptsSuspect: true };
      const pollAndClaim = async (name: string, change: string) => {
        await shared.queue(name).add('old');
        await backend.due!([{ kind: 'queue', name }]);
        if (change !== '') await pool.query(`update queues.quorate_queue_job set ${change} where queue = ?`, [name]);
        const { jobs } = await backend.queues!.exchange(name, [], { ...claim, claimId: 'a'.repeat(24) });
        return jobs.map(({ data, attempt }) => [data, attempt]);
      };
      expect(await pollAndClaim('unchanged', '')).toEqual([['"old"', 1]]);
      expect(await pollAndClaim('debounced', `data = '"new"', duplicates = 1`)).toEqual([['"new"', 1]]);
      expect(await pollAndClaim('taken', `stage = 'cancelled'`)).toEqual([]);
    });

    test('start() stores a run with its terms once, and leaves its connection as it was', async () => {
      const single = createPool({ host: '127.0.0.1', port: port(), user: 'root', connectionLimit: 1 });
      const runs = mysql(single, { database: 'queues', onWarning() {} }).workflow('blocks', async () => {});
      const started = [await runs.start('a', undefined, { tags: ['x'] }), await runs.start('a', undefined)];
      expect([started, (await runs.find({ tag: 'x' })).runs.length]).toEqual([[true, false], 1]);
      expect((await single.query('select @@autocommit as is_on'))[0]).toEqual([{ is_on: 1 }]);
      // This fails inside a transaction.
      await single.query('set transaction read write');
      await single.end();
    });

    test('a sample of stored jobs runs in order', async () => {
      await pool.query(`insert into queues.quorate_queue_job
        (id, queue, stage, place, due_at, priority, job_key, key_slots, turn, hint, replaces, attempt, added_at, size, data) values
        ('126bdca8ab74e5eeac96cbcc', 'sample', 'blocked', 0, 1577836800000000, 0, 'k', 1, 1, 1577836800000000, 0, 0, 1577836800000000, 1, '1'),
        ('c85d8bcd9eece242ee133d39', 'sample', 'blocked', 0, 1577836800000000, 0, 'k', 1, 1, null, 0, 0, 1577836800000000, 1, '2'),
        ('0521e9b259827e1cadee6c38', 'sample', 'delayed', 0, 32472144000000000, 0, null, 1, null, null, 0, 0, 1577836800000000, 1, '3')`);
      await expectSampleRuns(open);
    });

    test('an open transaction blocks no key, and its jobs run once it commits', async () => {
      const queue = (await open()).queue<number>('late');
      const tx = await begin();
      const late = await queue.add(1, { tx, key: 'k' });
      queue.work(({ data }) => data, { pollMs: 50 });
      expect(await queue.result(await queue.add(2, { key: 'k' }))).toBe(2);
      await tx.commit();
      expect(await queue.result(late)).toBe(1);
      await expect(queue.add(3, { tx })).rejects.toMatchObject({ code: 'invalid-argument' });
      expect(await queue.counts()).toMatchObject({ waiting: 0, completed: 2 });
    });

    test('a job waits for the transaction that added its duplicate, and other jobs do not', async () => {
      const queue = (await open()).queue<number>('twins');
      const tx = await begin();
      // The twin is newer than the transaction's snapshot.
      await tx.query('select count(*) from queues.quorate_queue_job');
      const id = await queue.add(1, { dedupeKey: 'd' });
      const other = await queue.add(3, { key: 'b' });
      expect(await queue.add(2, { tx, dedupeKey: 'd', debounce: true })).toBe(id);
      queue.work(({ data }) => data, { pollMs: 50 });
      expect(await queue.result(other)).toBe(3);
      await tx.commit();
      expect(await queue.result(id)).toBe(2);
    });

    test('concurrent handlers take effect once, and one that has lost its claim cannot commit', async () => {
      await pool.query('create table queues.effects (data int, attempt int)');
      const queue = (await open()).queue<number>('effects');
      const numbers = Array.from({ length: 40 }, (_, data) => data);
      await queue.addMany(numbers.map((data) => ({ data, key: `${data % 8}` })));
      const handle: Parameters<typeof queue.work>[0] = ({ id, data, attempt, transaction }) =>
        transaction(async (tx) => {
          await tx.query('insert into queues.effects values (?, ?)', [data, attempt]);
          if (data === 0 && attempt === 1)
            await pool.query("update queues.quorate_queue_job set stage = 'ready' where id = ?", [id]);
        });
      for (const _ of [1, 2]) queue.work(handle, { concurrentMax: 3, pollMs: 50, ttlMs: 60_000 });
      await expect.poll(async () => (await queue.counts()).completed, WAIT).toBe(numbers.length);
      const [rows] = await pool.query('select data, attempt from queues.effects order by data');
      expect(rows).toEqual(numbers.map((data) => ({ data, attempt: data === 0 ? 2 : 1 })));
    });
  });
}
