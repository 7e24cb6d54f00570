import { mysql } from '@quorate/engines/mysql';
import { createPool, type PoolOptions, type RowDataPacket } from 'mysql2/promise';
import { expect } from 'vitest';
import { outboxStoreOf } from '../suites/outbox-store.fixture.ts';

/** Checks that removing delivered messages (the first 299 and the last of 5,000) does not scan the backlog. */
export async function expectRemovalAroundBacklog(settings: PoolOptions): Promise<void> {
  const pool = createPool({ ...settings, connectionLimit: 1 });
  const shared = mysql(pool, { database: 'around' });
  await shared.prepare();
  const first = async (sql: string): Promise<RowDataPacket> => (await pool.query<RowDataPacket[]>(sql))[0][0]!;
  const reads = async (): Promise<number> => Number((await first("show status like 'Handler_read_next'"))['Value']);
  const positions = Array.from({ length: 5000 }, (_, i) => i + 1);
  const rows = positions.map((position) => ['o', String(position), 'k', '1']);
  await pool.query('insert into around.quorate_outbox (name, id, word, body) values ?', [rows]);
  // Freeze statistics in which all rows have the same position.
  await pool.query('alter table around.quorate_outbox stats_auto_recalc = 0');
  await pool.query('analyze table around.quorate_outbox');
  await pool.query('update around.quorate_outbox set pos = seq');
  await pool.query('set max_join_size = 100000');
  const before = await reads();
  await outboxStoreOf(shared).remove('o', [5000, ...positions.slice(0, 299)]);
  await pool.query('set max_join_size = default');
  expect((await reads()) - before).toBeLessThan(1000);
  const left = await first('select count(*) as count, min(pos) as low, max(pos) as high from around.quorate_outbox');
  expect(left).toEqual({ count: 4700, low: 300, high: 4999 });
  await pool.end();
}
