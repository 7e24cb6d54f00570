import { newSeeds } from '@quorate-private/tools/seeds';
import { test } from 'vitest';
import { Comparison } from './comparison.fixture.ts';

test('generated exchanges give the same result through the proxy as directly', async () => {
  const comparison = await Comparison.start();
  for (const seed of newSeeds(2000)) await comparison.check(seed);
}, 1_200_000);
