/** Simulates an operator who follows the manual. `quorate sim operations` runs more seeds. */
import { OperationsRun, PROCEDURES } from '@quorate/scenarios/operations';
import { describe, expect, test } from 'vitest';

const IS_LONG = process.env['QUORATE_TEST_TIER'] === 'long';
const SEEDS = IS_LONG ? 60 : 1;

describe('an operator who goes on as soon as the cluster allows it', () => {
  test('loses no acknowledged write in any store', async () => {
    const performed = new Set<string>();
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { violations, procedures, writes } = await new OperationsRun({
        seed: String(seed),
        steps: IS_LONG ? 5 : 2,
      }).run();
      expect({ seed, violations }).toEqual({ seed, violations: [] });
      expect(writes).toBeGreaterThan(0);
      for (const procedure of procedures) performed.add(procedure);
    }
    if (IS_LONG) expect(performed).toEqual(new Set(PROCEDURES));
  }, 480_000);

  if (IS_LONG) {
    test('does the same for the same seed', async () => {
      const run = () => new OperationsRun({ seed: '7', steps: 5 }).run();
      expect((await run()).digest).toBe((await run()).digest);
    }, 120_000);
  }
});
