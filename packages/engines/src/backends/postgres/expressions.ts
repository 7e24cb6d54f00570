/** SQL fragments that several statements share. */

/** The next token or revision. It follows the clock, so it increases even if a failover has lost the last one. */
export const NEXT_VERSION = (column: string): string =>
  `greatest(${column} + 1, (extract(epoch from clock_timestamp()) * 1e6)::bigint)`;

/** The time `ms` milliseconds from now. It is capped at about 3,000 years, which keeps the interval in range. */
export const TIME_AFTER = (ms: string): string =>
  `clock_timestamp() + least(${ms}::float8, 1e14) * interval '1 millisecond'`;

/**
 * For a `returning` clause: commits without waiting for the disk, so a crash can lose the write. It affects the whole
 * transaction, and so must never run in one of the application.
 */
export const ASYNC_COMMIT = `set_config('synchronous_commit', 'off', true)`;
/** Replaces it where a transaction may be open. */
export const DURABLE = `'on'::text`;

/**
 * A condition that is always true, and sets `lock_timeout` if there is none. It is for writes that are retried: the
 * wait for a row lock ends shortly after the caller has given up, or each retry would occupy another connection. It
 * must never run in a transaction of the application either.
 */
export const LOCK_TIMEOUT = `(select case current_setting('lock_timeout') when '0' then set_config('lock_timeout', '10500', true) <> '' else true end)`;
/** Replaces it where a transaction may be open. */
export const NO_LOCK_TIMEOUT = 'true';

/**
 * Returns a condition for values with a prefix, and its parameters. `starts_with` alone does not end an index scan
 * before version 15, or in a cached plan. The upper bound uses only ASCII, which sorts alike in all encodings.
 */
export function prefixCondition(column: string, prefix: string): [string, string[]] {
  const condition = `${column} >= $1 and starts_with(${column}, $1)`;
  const [, before, last] = /^(.*)([ -}])/s.exec(prefix) ?? [];
  if (last === undefined) return [condition, [prefix]];
  return [`${condition} and ${column} < $2`, [prefix, before + String.fromCharCode(last.charCodeAt(0) + 1)]];
}

/** Milliseconds until `time`, at least 0. The inner `greatest` avoids subtracting from `-infinity`. */
export const MS_UNTIL = (time: string): string =>
  `greatest(0, extract(epoch from greatest(${time}, clock_timestamp()) - clock_timestamp()) * 1000)::float8`;

/** Microseconds since the Unix epoch, as text. A float would be rounded according to `extra_float_digits`. */
export const MICROSECONDS = (time: string): string => `(extract(epoch from ${time}) * 1e6)::bigint::text`;

/** The start time of the current transaction, which tells it from the next one on the same connection. */
export const TRANSACTION_START: string = MICROSECONDS('now()');
