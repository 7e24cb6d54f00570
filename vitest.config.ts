import { defineConfig } from 'vitest/config';
import { asBuilt } from './tools/as-built.ts';
import SlowFirst from './tools/slow-first.ts';

// With further authorities Node.js takes four times as long to start, and tests start thousands of processes. Only npm needs them.
if (process.env['NODE_EXTRA_CA_CERTS'] !== undefined)
  process.env['AUTHORITIES_FOR_NPM'] = process.env['NODE_EXTRA_CA_CERTS'];
delete process.env['NODE_EXTRA_CA_CERTS'];

export const FROM_SOURCE = {
  resolve: { conditions: ['quorate:source'] },
  ssr: { resolve: { conditions: ['quorate:source'] } },
};
/** Loaded by Node.js itself, as for users: several times as fast as through the runner, in each file's process. */
const AS_BUILT = { server: { deps: { external: [/\/(packages\/[^/]+|tests)\/dist\//] } } };
/** `npm test` builds first. `npx vitest` does not, and so reads the sources of the packages. */
const IS_BUILT = process.env['npm_lifecycle_event'] === 'test';

export default defineConfig({
  test: {
    pool: 'forks',
    // Simulations make much garbage that is soon dead.
    execArgv: ['--min-semi-space-size=32', '--max-semi-space-size=64'],
    // Projects do not hear of `--maxWorkers`.
    maxWorkers: Number(process.env['QUORATE_TEST_WORKERS'] ?? 2),
    sequence: { sequencer: SlowFirst },
    reporters: ['default', './tools/totals-reporter.ts'],
    projects: [
      {
        extends: true,
        ...(IS_BUILT ? { plugins: [asBuilt] } : FROM_SOURCE),
        // One process for all their files, which halves their time: no module here keeps anything that a test could leave behind.
        test: { ...suite('packages', 'packages/*/src/**/*.test.ts'), isolate: false, ...AS_BUILT },
      },
      {
        extends: true,
        test: { ...suite('whole', 'tests/!(kernels)/**/*.test.ts', 'tools/**/*.test.ts'), ...AS_BUILT },
      },
      {
        extends: true,
        plugins: IS_BUILT ? [asBuilt] : [],
        test: { ...suite('kernels', 'tests/kernels/**/*.test.ts'), ...AS_BUILT },
      },
    ],
  },
});

/** The time-out is only against tests that hang: how long one takes depends on what else the machine does. */
function suite(
  name: string,
  ...include: string[]
): { name: string; include: string[]; exclude: string[]; testTimeout: number; hookTimeout: number } {
  return {
    name,
    include,
    exclude: ['**/*.long.test.ts', '**/node_modules/**', '**/dist/**'],
    testTimeout: 120_000,
    hookTimeout: 120_000,
  };
}
