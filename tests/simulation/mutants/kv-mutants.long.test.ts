/** Each bug in the key-value store must be detected by one of a few seeds. */
import { describe, expect, test } from 'vitest';
import { findViolations, kvMutants } from './kv-mutants.ts';

// Run concurrently, because the work happens in child processes. The timeout guards only against hangs.
describe.concurrent('the simulation of the key-value store detects that', { timeout: 570_000 }, () => {
  test.each(kvMutants)('$name', async (mutant) => {
    expect(await findViolations(mutant)).not.toEqual([]);
  });
});
