/** Parts of several statements. */

/** The larger of the last one + 1 and the time in microseconds, so that it grows also on a server that has forgotten the last one. */
export const GROWN = (column: string): string =>
  `greatest(${column} + 1, (extract(epoch from clock_timestamp()) * 1e6)::bigint)`;

/** When so many milliseconds are over. `now()` would stand still within a transaction. Much more than 3,000 years is out of range. */
export const END = (ms: string): string => `clock_timestamp() + least(${ms}::float8, 1e14) * interval '1 millisecond'`;

/**
 * Nobody waits for the disk: a server that crashes forgets what was done in the last moment. For `returning`. It counts for all of a transaction, so it must never come into one of
 * the application.
 */
export const FORGETFUL = `set_config('synchronous_commit', 'off', true)`;
/** In its place there. */
export const DURABLE = `'on'::text`;

/**
 * A condition that always holds, for writes that loops repeat: it ends the wait for a locked row a little after they have given it up. Else each repetition would keep one
 * more connection. Like `FORGETFUL`, for no transaction of the application.
 */
export const IMPATIENT = `(select case current_setting('lock_timeout') when '0' then set_config('lock_timeout', '10500', true) <> '' else true end)`;
/** In its place there. */
export const PATIENT = 'true';

/** A condition and its parameters. Before version 15, and in plans that are kept, `starts_with` ends no scan of an index. Only ASCII has the same order in all encodings. */
export function beginning(column: string, prefix: string): [string, string[]] {
  const condition = `${column} >= $1 and starts_with(${column}, $1)`;
  const [, before, last] = /^(.*)([ -}])/s.exec(prefix) ?? [];
  if (last === undefined) return [condition, [prefix]];
  return [`${condition} and ${column} < $2`, [prefix, before + String.fromCharCode(last.charCodeAt(0) + 1)]];
}

/** Milliseconds. A time that has always been over is -infinity, from which one cannot subtract. */
export const LEFT = (time: string): string =>
  `greatest(0, extract(epoch from greatest(${time}, clock_timestamp()) - clock_timestamp()) * 1000)::float8`;

/** Since 1970, as text: a float would be rounded as `extra_float_digits` says. */
export const MICROSECONDS = (time: string): string => `(extract(epoch from ${time}) * 1e6)::bigint::text`;

/** Tells one transaction of a connection from the next. */
export const BEGUN: string = MICROSECONDS('now()');
