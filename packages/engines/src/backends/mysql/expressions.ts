/** Parts of several statements, and how values go into them. */

/** Microseconds since 1970, in UTC: local time has an hour twice a year that comes twice. */
export const NOW = `timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))`;

/** Grows also on a server that has forgotten the last one. */
export const GROWN = (last: string): string => `last_insert_id(greatest(${last} + 1, ${NOW}))`;

/** The numbers from 0 to 9,999, as `i`. A recursion has at most 1,000 steps. */
export const NUMBERS = `(with recursive n (i) as (select 0 union all select i + 1 from n where i < 99)
  select a.i * 100 + b.i as i from n a cross join n b) numbers`;

/** Names go as bytes: whatever the connection's character set, and with the spaces at their end. */
export const bytes = (text: string): Buffer => Buffer.from(text);

/** For `name >= ? and name < ?`: all that begin so. No text has the last byte. */
export const rangeOf = (prefix: string): Buffer[] => [bytes(prefix), Buffer.concat([bytes(prefix), Buffer.of(0xff)])];

export const microseconds = (ms: number): number => Math.ceil(ms * 1000);

/** With `sql_safe_updates` MariaDB takes a list of rows for a change without a key. To MySQL this is a comment. */
export const unchecked = (sql: string): string => `/*M! set statement sql_safe_updates = 0 for */ ${sql}`;

/** Without `unique_checks`, as in imports, MariaDB fills an empty table in bulk: it locks all of it, and any later error undoes the transaction in silence (MDEV-515). */
export const INSERT = '/*M! set statement unique_checks = 1 for */ insert';

/** By old statistics a server takes a join that reads few rows for one above its `max_join_size`. */
export const SELECT_BY_KEYS =
  '/*M! set statement sql_big_selects = 1 for */ select /*+ set_var(sql_big_selects = 1) */';

/** For each `select` of many rows: without a limit of its own, the session's `sql_select_limit` cuts it short in silence. */
export const ALL = 'limit 18446744073709551615';

/** Each of the two takes the other's part for a comment. */
export const either = (mariadb: string, mysql: string): string => `/*M! ${mariadb} */ /*!80001 ${mysql} */`;
