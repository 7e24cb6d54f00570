import { type MysqlClient, mysql } from '@quorate/engines/mysql';
import { createPool, type PoolOptions } from 'mysql2/promise';
import { expect, onTestFinished, test } from 'vitest';
import { testGrowingQuota, testUnusedLimits } from '../suites/unused-limits.fixture.ts';

const HOUR_MS = 3_600_000;

/** Defines tests of how the rows of limits are created, locked and removed. */
export function testLimitRows(settings: () => PoolOptions): void {
  async function prepared(database: string) {
    const pool = createPool({ ...settings(), connectionLimit: 6 });
    onTestFinished(() => pool.end());
    const open = () => mysql(pool, { database });
    await open().prepare();
    return { pool, open };
  }

  test('limit rows are created on demand, and removed after an hour without use', async () => {
    const { pool, open } = await prepared('limits');
    await testUnusedLimits(open, {
      age: (table, time) => pool.query(`update limits.${table} set ${time} = ${time} - 7200000000`),
      names: async (table) => (await pool.query<[]>(`select distinct name from limits.${table}`))[0],
    });
    await testGrowingQuota(open, async (where) => (await pool.query<[]>(`select 1 from limits.${where}`))[0]);
    // Simulate that the last slot was taken while the other rows were being removed.
    await pool.query(`delete from limits.quorate_quota where place < 2`);
    const quota = open().limit('daily', { max: 3, windowMs: 86_400_000 });
    expect(await quota.tryAcquire({ amount: 2 })).toMatchObject({ taken: true });
  });

  test('of several concurrent callers that each want most of a quota, one succeeds', async () => {
    const { open } = await prepared('large');
    const quotas = Array.from({ length: 6 }, () =>
      open().limit('x', { max: 5000, windowMs: HOUR_MS, timeoutMs: 60_000 }),
    );
    await quotas[0]!.tryAcquire({ amount: 5000 });
    await quotas[0]!.reset();
    const answers = await Promise.all(quotas.map((quota) => quota.tryAcquire({ amount: 3000 })));
    expect([answers.filter(({ taken }) => taken).length, await quotas[0]!.remaining()]).toEqual([1, 2000]);
  });

  test('a quota rejects no caller while its rows are being removed as unused', async () => {
    const { pool, open } = await prepared('swept');
    const sweeper = await pool.getConnection();
    await sweeper.query(
      `insert into swept.quorate_quota values (?, 0, 0), (?, 1, 0), (?, 2, 0)`,
      Array(3).fill(`x@3/${HOUR_MS}`),
    );
    await sweeper.beginTransaction();
    await sweeper.query('delete from swept.quorate_quota');
    const trying = open().limit('x', { max: 3, windowMs: HOUR_MS }).tryAcquire({ amount: 2 });
    await sweeper.query('do sleep(0.3)');
    await sweeper.commit();
    expect(await trying).toMatchObject({ taken: true });
  });

  test('a reset that is slow to commit locks no free rows of its own quota or the next', async () => {
    const { pool } = await prepared('resets');
    const quota = (name: string, client: MysqlClient = pool) =>
      mysql(client, { database: 'resets' }).limit(name, { max: 2, windowMs: HOUR_MS });
    for (const name of ['ann', 'bob']) await quota(name).acquire();
    const slow = await pool.getConnection();
    // The open transaction stands for a slow commit, so its flags are hidden.
    const query = async (sql: string) => {
      const [result, fields] = await slow.query(sql);
      return [Object.assign(result, { serverStatus: 0 }), fields];
    };
    const resetting = quota('ann', { query } as MysqlClient);
    await resetting.remaining();
    await slow.beginTransaction();
    await resetting.reset();
    const other = await pool.getConnection();
    await other.beginTransaction();
    for (const [name, free] of [
      ['ann', 1],
      ['bob', 2],
    ] as const) {
      const unlocked = 'select 1 from resets.quorate_quota force index (free) where name = ? for update skip locked';
      expect((await other.query(unlocked, [`${name}@2/${HOUR_MS}`]))[0]).toHaveLength(free);
    }
    for (const each of [other, slow]) await each.commit();
    expect(await quota('ann').remaining()).toBe(2);
  });

  test('concurrent resets and acquisitions of one quota do not deadlock', async () => {
    const { open } = await prepared('races');
    const quota = () => open().limit('x', { max: 5000, windowMs: HOUR_MS, timeoutMs: 60_000 });
    const repeat = async (call: () => Promise<unknown>): Promise<void> => {
      for (let i = 0; i < 100; i++) await call();
    };
    const takers = Array.from({ length: 4 }, quota).map((each) => repeat(() => each.acquire({ amount: 7 })));
    await Promise.all([...takers, ...[quota(), quota()].map((each) => repeat(() => each.reset()))]);
    await quota().reset();
    expect(await quota().remaining()).toBe(5000);
  });
}
