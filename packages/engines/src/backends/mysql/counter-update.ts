/**
 * The tables of an `update` that numbers `rows` and advances the counter `n`, but only if the counter is unchanged. A
 * statement that timed out may still be running, and another process may have been faster. The parameters are the
 * counter's name and its expected `last`.
 *
 * The counter is joined last. If it comes before the rows, MySQL updates only the first of them.
 */
export const underCounter = (counters: string, rows: string): string =>
  `(select name from ${counters} where name = ? and last = ? limit 1 for update) seen
straight_join ${rows} straight_join ${counters} n force index (primary) on n.name = seen.name`;
