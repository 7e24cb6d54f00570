/** Each store mutant must be detected by one of a few seeds. */
import { describe, expect, test } from 'vitest';
import { findViolations, storeMutants } from './store-mutants.ts';

/**
 * Guards only against hangs. A run that never converges simulates 400 s more, which takes over a minute of CPU time on
 * a core shared with four other mutants and other tests.
 */
const TEST_MS_MAX = 570_000;

// Run concurrently, because the work happens in child processes.
describe.concurrent('the store simulation detects that', { timeout: TEST_MS_MAX }, () => {
  test.each(storeMutants)('$name', async (mutant) => {
    const found = await findViolations(mutant);
    expect(found.filter(({ check }) => mutant.checks.includes(check)).length).toBeGreaterThan(0);
  });
});
