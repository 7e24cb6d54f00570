/**
 * An exact sliding window has one row, called a slot, for each unit of its quota. A call takes a free slot for the
 * length of the window. Rows are created on demand, because few of many customers use up their quota.
 */

export const INITIAL_ROWS = 100;
/**
 * Instances that are short of rows all insert the same ones and wait for each other, so one insert serves this many.
 */
const CALLS_AHEAD = 500;

/** A range of slot numbers. The end is exclusive. */
export type Rows = readonly [from: number, to: number];

/**
 * Returns the rows to insert when fewer than `amount` of the `found` rows were free, or undefined if all exist.
 *
 * @param inserted The range that this call inserted last.
 */
export function moreRows(found: number, inserted: Rows | undefined, amount: number, max: number): Rows | undefined {
  if (found >= max) return undefined;
  // There are gaps, because some slots were taken while the others were being deleted as unused.
  if (inserted !== undefined && found < inserted[1]) return inserted[0] === 0 ? undefined : [0, inserted[1]];
  return [found, Math.min(max, found + Math.max(INITIAL_ROWS, Math.min(3 * found, CALLS_AHEAD * amount), amount))];
}

/** How often a statement is repeated that found enough capacity but took none, because others had locked the rows. */
export const RACES_MAX = 10;
