import { expect, test } from 'vitest';
import { engineConformance } from '../../conformance/index.ts';
import { runTroubled } from './simulated-conformance.fixture.ts';

const SEEDS = process.env['QUORATE_TEST_TIER'] === 'long' ? 3n : 1n;

test('the conformance suite passes with late and lost responses, pauses and clock errors', async () => {
  const troubles = { lostAnswers: 0, pauses: 0, wrongClocks: 0 };
  for (let seed = 1n; seed <= SEEDS; seed++)
    for (const each of engineConformance) await runTroubled(each, seed, troubles);
  // A run without faults would pass trivially.
  expect(Math.min(...Object.values(troubles))).toBeGreaterThan(17 * Number(SEEDS));
});
