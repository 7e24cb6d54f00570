import { expect } from 'vitest';

/**
 * Returns the effects of one step. It passes a non-empty array, to check that the step appends: a driver may collect
 * several steps in one array.
 */
export function outOf<Effect>(step: (out: Effect[]) => void): Effect[] {
  const before = {} as Effect;
  const out = [before];
  step(out);
  expect(out[0], 'the earlier effect').toBe(before);
  return out.slice(1);
}
