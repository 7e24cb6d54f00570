/**
 * Chooses among the servers or drivers of one backend. The integration tier has time for the first, and the long tier
 * tests all. `tools/test/tiers.ts` lists the files that run in both.
 */
export const variantsOfTier = <Variant>(all: readonly Variant[]): readonly Variant[] =>
  process.env['QUORATE_TEST_TIER'] === 'integration' ? all.slice(0, 1) : all;
