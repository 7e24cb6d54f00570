/** SQL fragments and parameter encodings that several statements share. */

/** Microseconds since the Unix epoch. It uses UTC, because local time repeats an hour when daylight saving ends. */
export const NOW = `timestampdiff(microsecond, '1970-01-01', utc_timestamp(6))`;

/** The next token or revision. It follows the clock, so it increases even if a failover has lost the last one. */
export const NEXT_VERSION = (last: string): string => `last_insert_id(greatest(${last} + 1, ${NOW}))`;

/** A derived table of the numbers from 0 to 9,999 in the column `i`. Recursion is limited to 1,000 steps by default. */
export const NUMBERS = `(with recursive n (i) as (select 0 union all select i + 1 from n where i < 99)
  select a.i * 100 + b.i as i from n a cross join n b) numbers`;

/** Names are sent as bytes, so that the connection's character set does not matter and trailing spaces count. */
export const bytes = (text: string): Buffer => Buffer.from(text);

/** The parameters of `name >= ? and name < ?` for all names with a prefix. UTF-8 never contains the byte 0xff. */
export const rangeOf = (prefix: string): Buffer[] => [bytes(prefix), Buffer.concat([bytes(prefix), Buffer.of(0xff)])];

export const microseconds = (ms: number): number => Math.ceil(ms * 1000);

/** Turns off `sql_safe_updates`, under which MariaDB rejects a join with a list of keys. MySQL sees only a comment. */
export const withoutSafeUpdates = (sql: string): string => `/*M! set statement sql_safe_updates = 0 for */ ${sql}`;

/** Turns off MariaDB's `max_statement_time`. MySQL's `max_execution_time` applies only to reads. */
export const withoutTimeout = (sql: string): string => `/*M! set statement max_statement_time = 0 for */ ${sql}`;

/** Forces lookups by key. A server may prefer to scan a small table, and would then wait for unrelated row locks. */
export const BY_KEY = 'force index (primary)';

/**
 * With `unique_checks` off, as in imports, MariaDB fills an empty table in bulk mode. That locks the whole table, and
 * any later error silently rolls back the transaction (MDEV-515).
 */
export const INSERT = '/*M! set statement unique_checks = 1 for */ insert';

/** With stale statistics, a server can reject a join that reads few rows for exceeding `max_join_size`. */
export const SELECT_BY_KEYS =
  '/*M! set statement sql_big_selects = 1 for */ select /*+ set_var(sql_big_selects = 1) */';

/** Ends every `select` of many rows. Without a `limit`, the session's `sql_select_limit` silently truncates it. */
export const ALL = 'limit 18446744073709551615';

/** Chooses SQL by server. Each treats the other's part as a comment. */
export const either = (mariadb: string, mysql: string): string => `/*M! ${mariadb} */ /*!80001 ${mysql} */`;

/** The spelling of a shared lock after which both servers accept `nowait` or `skip locked`. */
export const SHARED_LOCK: string = either('lock in share mode', 'for share');

/**
 * In a dependent subquery, MySQL follows an index only if the order names its fixed columns, and MariaDB only if not.
 */
export const prefixed = (columns: string): string => either('', columns);

/** Ends a `select` that takes shared locks. Unless it `waits`, it leaves out locked rows. */
export const sharedLock = (waits: boolean): string => (waits ? 'lock in share mode' : `${SHARED_LOCK} skip locked`);
