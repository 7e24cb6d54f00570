/** Assigns every test file to one tier by its name and folder. CONTRIBUTING.md describes the tiers. */

export const TIERS = ['unit', 'integration', 'long'] as const;
export type Tier = (typeof TIERS)[number];

/** Folders whose tests all need real servers, real processes under faults, a browser or a package registry. */
const INTEGRATION_FOLDERS = /^tests\/(adapters|chaos|examples|lab|packages|peers)\//;

/** Returns the tier of a test file, given its path from the repository root. */
export function tierOf(path: string): Tier {
  if (/\.(long|soak)\.test\.ts$/.test(path)) return 'long';
  if (path.endsWith('.integration.test.ts') || INTEGRATION_FOLDERS.test(path)) return 'integration';
  return 'unit';
}

/**
 * Whether a run of `tier` includes the file. A `*.sim.test.ts` file scales its number of seeds with the tier, so the
 * long tier runs it a second time.
 */
export function runsIn(tier: Tier, path: string): boolean {
  return tierOf(path) === tier || (tier === 'long' && path.endsWith('.sim.test.ts'));
}
