import { runSeed, type SeedOptions } from '@quorate/scenarios/core';
import { minimise } from '@quorate/sim/nemesis';
import type { LabLink } from '../link/lab-link.ts';
import { seedOptionsOf } from '../link/seed-options.ts';
import type { MinimiseProgress } from './protocol.ts';

/** The maximum number of runs for one search. */
const BUDGET = 200;

/**
 * Minimises the faults of a failing run by delta debugging, until removing any single remaining fault hides the
 * violation.
 */
export async function minimiseFaults(
  link: LabLink,
  send: (fewer: MinimiseProgress) => void,
  world: NonNullable<SeedOptions['world']> = {},
): Promise<void> {
  const options = { ...seedOptionsOf(link), world };
  const first = await runSeed(options);
  const wanted = first.violations[0]?.check;
  if (wanted === undefined) throw new Error('this run violates no invariant, so there is nothing to minimise');
  const all = Array.from({ length: first.faults.length + new Set(link.without).size }, (_, place) => place);
  const others = (kept: readonly number[]): number[] => all.filter((place) => !kept.includes(place));
  const begun = all.filter((place) => !link.without.includes(place));
  let [runs, left] = [1, begun.length];
  const fails = async (kept: readonly number[]): Promise<boolean> => {
    const { violations } = await runSeed({ ...options, withoutFaults: others(kept) });
    const isBroken = violations.some(({ check }) => check === wanted);
    runs += 1;
    if (isBroken) left = kept.length;
    send({ runs, left, of: all.length });
    return isBroken;
  };
  const kept = await minimise(begun, fails, { budget: BUDGET });
  send({ runs, left: kept.length, of: all.length, without: others(kept) });
}
