import { DEFAULT_LINK, formatLink } from '@quorate/lab';
import type { SeedOptions } from '@quorate/scenarios/core';

/**
 * The command that opens a run in the lab, without the faults at these places. Undefined where something was laid down in a file: a link holds what a seed
 * draws.
 */
export function commandToSee(
  { seed, nodes, seconds, families, faults, scenario }: SeedOptions,
  without: readonly number[] = [],
): string | undefined {
  if (faults !== undefined || scenario !== undefined) return undefined;
  return `quorate lab '${formatLink({ ...DEFAULT_LINK, seed, nodes, seconds, families, without })}'`;
}
