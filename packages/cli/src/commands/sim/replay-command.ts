import { DEFAULT_LINK, formatLink } from '@quorate/lab';
import type { SeedOptions } from '@quorate/scenarios/core';

/**
 * Returns the command that opens a run in the lab, omitting the faults at the indexes in `without`. Returns undefined
 * for a run with a scenario or fault file, because a link can only encode what the seed generates.
 */
export function labCommandFor(
  { seed, nodes, seconds, families, faults, scenario }: SeedOptions,
  without: readonly number[] = [],
): string | undefined {
  if (faults !== undefined || scenario !== undefined) return undefined;
  return `quorate lab '${formatLink({ ...DEFAULT_LINK, seed, nodes, seconds, families, without })}'`;
}
