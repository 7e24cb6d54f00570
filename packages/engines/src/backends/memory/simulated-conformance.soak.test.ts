import { test } from 'vitest';
import { engineConformance } from '../../conformance/index.ts';
import { runTroubled } from './simulated-conformance.fixture.ts';

test.each(engineConformance.map((each) => [each.name, each] as const))('a thousand seeds: %s', async (_name, each) => {
  const troubles = { lostAnswers: 0, pauses: 0, wrongClocks: 0 };
  for (let seed = 1n; seed <= 1000n; seed++) await runTroubled(each, seed, troubles);
});
