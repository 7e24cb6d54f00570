import { expect, test, vi } from 'vitest';
import { mysql } from '../mysql/index.ts';
import { postgres } from '../postgres/index.ts';

const onPostgres = (commits: string) => postgres({ query: async () => ({ rows: [{ commits }], rowCount: 1 }) });

/** Responds only to the queries for the version and the settings. */
const onMysql = (flushes: number, syncs: number) =>
  mysql(
    {
      query: async ({ sql }: { sql: string }) =>
        /@@autocommit|@@version/.test(sql)
          ? [[{ autocommit: 1, flushes, syncs }], []]
          : Promise.reject(new Error('away')),
    } as never,
    { singleWriter: true },
  );

test.each([
  ['synchronous_commit off', onPostgres('off'), 1],
  ['synchronous_commit local', onPostgres('local'), 0],
  ['innodb_flush_log_at_trx_commit 0', onMysql(0, 1), 1],
  ['innodb_flush_log_at_trx_commit 2', onMysql(2, 1), 1],
  ['sync_binlog 0', onMysql(1, 0), 1],
  ['innodb_flush_log_at_trx_commit 1', onMysql(1, 1), 0],
])('prepare() warns once if a crash can lose writes: %s', async (_setting, shared, count) => {
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await Promise.allSettled([shared.prepare(), shared.prepare()]);
  expect(warn.mock.calls.filter(([text]) => `${text}`.includes('a crash'))).toHaveLength(count);
});
