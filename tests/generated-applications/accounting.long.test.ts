import { test } from 'vitest';
import { newSeeds } from '../../tools/test/seeds.ts';
import { planOf } from './plan.fixture.ts';
import { checkInSandbox } from './sandbox-host.fixture.ts';

test('the generated applications of new seeds account for every input', async () => {
  for (const seed of newSeeds(2000)) await checkInSandbox(planOf(seed));
});
