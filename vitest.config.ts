import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import SlowFirst from './tools/test/slow-first.ts';
import { runsIn, TIERS, type Tier } from './tools/test/tiers.ts';

// Extra CA certificates make Node.js start four times slower, and the tests start thousands of processes. Only npm
// needs the certificates.
if (process.env['NODE_EXTRA_CA_CERTS'] !== undefined)
  process.env['AUTHORITIES_FOR_NPM'] = process.env['NODE_EXTRA_CA_CERTS'];
delete process.env['NODE_EXTRA_CA_CERTS'];

type ProjectOptions = NonNullable<TestProjectInlineConfiguration['test']>;

// Every process that a test starts would otherwise strip the types of the same files again.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules/.cache/node');

/** Node.js loads the product's sources itself, which makes them run several times faster than in Vitest's runner. */
const NATIVE_SOURCES = {
  server: { deps: { external: [/\/(packages\/[^/]+\/src|tests\/kernels)\/.*(?<!\.test|\.fixture)\.ts$/] } },
};

/** Vitest does not follow the imports of a file that Node.js loads, so it would find no test that an edit affects. */
const selectsByImports = process.argv.some((argument) => /^(related|--changed(=.*)?)$/.test(argument));

/** Unit tests are CPU-bound. Many of the others mostly wait, so they get more workers than there are cores. */
const WORKERS: Record<Tier, number> = { unit: 2, integration: 3, long: 3 };

function testFilesIn(folder: string): string[] {
  return readdirSync(join(import.meta.dirname, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return /^(node_modules|dist|\..*)$/.test(entry.name) ? [] : testFilesIn(path);
    return path.endsWith('.test.ts') ? [path] : [];
  });
}

/**
 * The npm scripts pass their tiers as the mode, such as `--mode unit` or `--mode unit+integration`. A plain
 * `npx vitest run FILE` finds a file of any tier.
 */
export default defineConfig(({ mode }) => {
  const tiers = TIERS.filter((tier) => mode.split('+').includes(tier));
  const isAnyTier = tiers.length === 0;
  const slowest = tiers.at(-1) ?? 'unit';
  // The timeout only catches tests that hang. How long a test takes depends on the machine's load.
  const testTimeout = slowest === 'long' || isAnyTier ? 1_800_000 : 120_000;
  const files = ['packages', 'tests', 'tools']
    .flatMap(testFilesIn)
    .filter((path) => isAnyTier || tiers.some((tier) => runsIn(tier, path)));
  const maxWorkers = Number(process.env['QUORATE_TEST_WORKERS'] ?? WORKERS[slowest]);
  const project = (name: string, paths: RegExp, isolate: boolean): ProjectOptions => ({
    name,
    include: files.filter((path) => paths.test(path)),
    isolate,
    // Projects ignore the `--maxWorkers` flag, and do not see the root's mode.
    maxWorkers,
    testTimeout,
    hookTimeout: 120_000,
    env: { QUORATE_TEST_TIER: slowest },
    ...(selectsByImports ? {} : NATIVE_SOURCES),
  });

  return {
    test: {
      pool: 'forks',
      // Simulations allocate many short-lived objects, so a larger young generation saves collections.
      execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=64'],
      maxWorkers,
      // Otherwise the start of a test clears the mocks of the tests that run concurrently with it.
      clearMocks: false,
      sequence: { sequencer: SlowFirst },
      reporters: ['default', './tools/test/totals-reporter.ts'],
      projects: [
        // Sharing one process between files halves the time of these tests. They must not leave global state behind.
        { extends: true, test: project('packages', /^packages\//, false) },
        { extends: true, test: project('system', /^(tests|tools)\//, true) },
      ],
    },
  };
});
