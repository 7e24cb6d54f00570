/**
 * Whether this run repeats a suite with further servers, drivers and proxies. The integration tier has time for one
 * variant, and the long tier tests all. `tools/test/tiers.ts` lists the files that run in both.
 */
export const TESTS_ALL_VARIANTS: boolean = process.env['QUORATE_TEST_TIER'] !== 'integration';

/** Chooses among the servers or drivers of one backend. */
export const variantsOfTier = <Variant>(all: readonly Variant[]): readonly Variant[] =>
  TESTS_ALL_VARIANTS ? all : all.slice(0, 1);
