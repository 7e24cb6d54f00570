import { expect, test } from 'vitest';
import { engineConformance } from '../../conformance/index.ts';
import { runTroubled } from './troubled-suite.fixture.ts';

test('the conformance suite holds with late and lost answers, pauses and wrong clocks', async () => {
  const troubles = { lostAnswers: 0, pauses: 0, wrongClocks: 0 };
  for (let seed = 1n; seed <= 3n; seed++) for (const each of engineConformance) await runTroubled(each, seed, troubles);
  // A run in which nothing happens keeps every promise.
  expect(Math.min(...Object.values(troubles))).toBeGreaterThan(50);
});
