/**
 * Validation of numeric arguments. Each check builds its message only on failure. The checks reject `NaN`, which
 * compares false with everything, and strings (common in configuration), which `+` would concatenate.
 */
import { InvariantError } from './errors/assert.ts';

function refuse(name: string, rule: string, value: unknown): never {
  throw new InvariantError(`${name} must be ${rule}, not ${typeof value === 'string' ? `'${value}'` : String(value)}`);
}

export function expectAtLeast(name: string, value: number, least: number): void {
  if (typeof value !== 'number' || !(value >= least)) refuse(name, `>= ${least}`, value);
}

export function expectAbove(name: string, value: number, bound: number): void {
  if (typeof value !== 'number' || !(value > bound)) refuse(name, `> ${bound}`, value);
}

export function expectFinite(name: string, value: number): void {
  if (!Number.isFinite(value)) refuse(name, 'a finite number', value);
}

/**
 * Throws unless `time` is finite. A missing option easily yields `NaN`, which is neither before nor after any time, so
 * a kernel that stored it would wait forever or expire everything.
 */
export function expectTime(time: number, name: string = 'now'): void {
  if (!Number.isFinite(time)) refuse(name, 'a finite number of milliseconds', time);
}

/** Validates the result of a `RandomNumber`. Exactly 1 is tolerated, because no caller breaks on it. */
export function expectFraction(name: string, value: number): number {
  if (!(value >= 0 && value <= 1)) refuse(name, 'a number in [0, 1)', value);
  return value;
}
