import type { Sql } from './driver/connection.ts';

/**
 * Increments a counter. It is never behind the clock in microseconds, so it does not repeat a value after a power
 * failure has lost the latest commits, or after a backup was restored.
 */
export function nextValue(sql: Sql, name: string): number {
  const text = `insert into quorate_counter values (?, ?)
    on conflict (name) do update set value = max(value + 1, excluded.value) returning value`;
  return sql.returning<{ value: number }>(text, name, sql.now * 1000)[0]!.value;
}

/** Returns 0 for a counter that has never been set. */
export const currentValue = (sql: Sql, name: string): number =>
  sql.get<{ value: number }>('select value from quorate_counter where name = ?', name)?.value ?? 0;
