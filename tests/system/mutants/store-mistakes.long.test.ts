/** Each mistake that could be made with data that processes share is found by one of a few seeds. */
import { describe, expect, test } from 'vitest';
import { storeMistakes, whatFinds } from './store-mistakes.ts';

/** Only against a run that hangs. One that never converges is simulated for 400 s more: over a minute of a processor, which it shares with four of its kind and other tests. */
const TEST_MS_MAX = 570_000;

// Together: the time is spent in other processes.
describe.concurrent('the simulation of shared data finds that', { timeout: TEST_MS_MAX }, () => {
  test.each(storeMistakes)('$name', async (mistake) => {
    const found = await whatFinds(mistake);
    expect(found.filter(({ check }) => mistake.checks.includes(check)).length).toBeGreaterThan(0);
  });
});
