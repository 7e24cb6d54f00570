/** Append-only logs. The functions serve both the private connection and the application's transactions. */
import type { Fence, LogStore } from '../../ports/backend.ts';
import { BLOB, bytesOf, type Sql } from './driver/connection.ts';
import { checkFence } from './leases.ts';
import type { Runner } from './records.ts';

export function appendToLog(sql: Sql, log: string, position: bigint, entry: Uint8Array, under?: Fence): boolean {
  checkFence(sql, under);
  const { last } = sql.get<{ last: number | null }>(
    'select max(position) as last from quorate_log where name = ?',
    log,
  )!;
  if (BigInt(last ?? -1) + 1n !== position) return false;
  sql.run(`insert into quorate_log values (?, ?, ${BLOB})`, log, position, entry);
  return true;
}

export function readLog(sql: Sql, log: string, from: bigint, limit: number): Uint8Array[] {
  const text = 'select entry from quorate_log where name = ? and position >= ? order by position limit ?';
  return sql.all<{ entry: Uint8Array }>(text, log, from, limit).map(({ entry }) => bytesOf(entry));
}

export function removeLog(sql: Sql, log: string, under?: Fence): void {
  checkFence(sql, under);
  sql.run('delete from quorate_log where name = ?', log);
}

export const sqliteLogs = (read: Runner, write: Runner): LogStore => ({
  append: (log, position, entry, under) => write((sql) => appendToLog(sql, log, position, entry, under)),
  read: (log, from, limit) => read((sql) => readLog(sql, log, from, limit)),
  readEach: (logs, limit) => read((sql) => logs.map((log) => readLog(sql, log, 0n, limit))),
  remove: (log, under) => write((sql) => removeLog(sql, log, under)),
});
