/** Parts of several statements. */

/** The larger of the last one + 1 and the time in microseconds, so that it grows also on a server that has forgotten the last one. */
export const GROWN = (column: string): string =>
  `greatest(${column} + 1, (extract(epoch from clock_timestamp()) * 1e6)::bigint)`;

/** When so many milliseconds are over. `now()` would stand still within a transaction. */
export const END = (ms: string): string => `clock_timestamp() + ${ms}::float8 * interval '1 millisecond'`;

/** Nobody waits for the disk: a server that crashes forgets what was done in the last moment. For `returning`. */
export const FORGETFUL = `set_config('synchronous_commit', 'off', true)`;

/** Milliseconds. A time that has always been over is -infinity, from which one cannot subtract. */
export const LEFT = (time: string): string =>
  `greatest(0, extract(epoch from greatest(${time}, clock_timestamp()) - clock_timestamp()) * 1000)::float8`;

/** Tells one transaction of a connection from the next. */
export const BEGUN = `(extract(epoch from now()) * 1e6)::bigint::text`;
