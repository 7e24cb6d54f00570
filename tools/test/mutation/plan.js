import { basename } from 'node:path';

/** @import { Mutant, RecordedFile, RecordedTest } from './types.ts' */

/** @typedef {{ readonly test: string, readonly file: string, readonly recorded: RecordedFile }} RecordedBundle */

/**
 * The tests to run for a mutant, in order, and their limits.
 *
 * @typedef {{
 *   readonly steps: readonly { readonly file: string, readonly tests: readonly number[] }[],
 *   readonly hitsMax: number,
 *   readonly cpuMsMax: (file: string, test: number) => number,
 * }} Plan
 */

/**
 * A mutant times out when a test exceeds its recorded hit count or CPU time, multiplied by a factor, plus a minimum.
 */
const HITS_FACTOR = 30;
const HITS_MIN = 5000;
const CPU_FACTOR = 8;
const CPU_MS_MIN = 2000;

/** Discounts the cost of the mutated file's own tests, which are more likely to kill the mutant. */
const OWN_FACTOR = 0.25;

/**
 * Plans the tests that cover a mutant, fastest first. Returns undefined if no test covers it.
 *
 * @param {number} id
 * @param {Mutant} mutant
 * @param {readonly RecordedBundle[]} bundles
 * @returns {Plan | undefined}
 */
export function planOf(id, mutant, bundles) {
  let timesMax = 0;
  const steps = bundles.flatMap(({ test: path, file, recorded: { whileLoading, tests } }) => {
    const loading = timesOf(whileLoading, id);
    const covering = tests.flatMap(({ passed }, index) => (loading > 0 || timesOf(passed, id) > 0 ? [index] : []));
    if (covering.length === 0) return [];
    timesMax = Math.max(timesMax, loading, ...tests.map(({ passed }) => timesOf(passed, id)));
    // If any test depends on earlier tests, run the whole file.
    const groups = tests.every(({ isAlone }) => isAlone) ? covering.map((index) => [index]) : [[...tests.keys()]];
    const isOwn = basename(path).startsWith(`${basename(mutant.path, '.ts')}.`);
    return groups.map((group) => {
      const cpuMs = group.reduce((sum, index) => sum + /** @type {RecordedTest} */ (tests[index]).cpuMs, 0);
      return { file, tests: group, cost: isOwn ? cpuMs * OWN_FACTOR : cpuMs };
    });
  });
  if (steps.length === 0) return undefined;
  return {
    steps: steps.sort((a, b) => a.cost - b.cost).map(({ file, tests }) => ({ file, tests })),
    hitsMax: timesMax * HITS_FACTOR + HITS_MIN,
    cpuMsMax: (file, test) =>
      (bundles.find((bundle) => bundle.file === file)?.recorded.tests[test]?.cpuMs ?? 0) * CPU_FACTOR + CPU_MS_MIN,
  };
}

/** @param {ReadonlyMap<number, number>} passed @param {number} id */
const timesOf = (passed, id) => passed.get(id) ?? 0;
