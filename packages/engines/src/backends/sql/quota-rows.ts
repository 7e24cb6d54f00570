/** In a table a quota has a row for each call that it counts. They are made as they are needed: of a thousand customers, few use theirs up. */

export const ROWS_FIRST = 100;
/** All instances that are short of rows make the same ones, and wait for each other: then there is to be enough for all, and not much more. */
const CALLS_AHEAD = 500;

/** Places from one up to before another. */
export type Rows = readonly [from: number, to: number];

/** Those to make when among `found` there were not `amount` free; undefined when it has all. `made`: the last that this call has made. */
export function moreRows(found: number, made: Rows | undefined, amount: number, max: number): Rows | undefined {
  if (found >= max) return undefined;
  // There are gaps, where some were taken while the others were removed as unused.
  if (made !== undefined && found < made[1]) return made[0] === 0 ? undefined : [0, made[1]];
  return [found, Math.min(max, found + Math.max(ROWS_FIRST, Math.min(3 * found, CALLS_AHEAD * amount), amount))];
}

/** How often a statement is repeated that took nothing though there is enough: others were just making the rows, or had them locked. */
export const RACES_MAX = 10;
