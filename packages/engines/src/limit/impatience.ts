import type { Lines } from '../lock/line.ts';

/** Until when, by name. Not in a `Limit`, of which a program may make one for each call. */
const impatient = new WeakMap<Lines, Map<string, number>>();

/** Whether somebody has lately given up waiting for that limit: under overload each does so soon after he is first. */
export const isImpatient = (lines: Lines, name: string, now: number): boolean =>
  now < (impatient.get(lines)?.get(name) ?? Number.NEGATIVE_INFINITY);

export function noteImpatience(lines: Lines, name: string, now: number, forMs: number): void {
  const names = impatient.get(lines) ?? new Map<string, number>();
  impatient.set(lines, names);
  // The oldest come first.
  names.delete(name);
  for (const [old, until] of names) {
    if (until > now) break;
    names.delete(old);
  }
  names.set(name, now + forMs);
}
