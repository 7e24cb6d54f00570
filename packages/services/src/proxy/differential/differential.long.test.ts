import { test } from 'vitest';
import { Comparison } from './comparison.fixture.ts';

const FIRST = Number(process.env['SEED'] ?? 1);
const COUNT = Number(process.env['SEEDS'] ?? 2000);

test('generated exchanges give the same result through the proxy as directly', async () => {
  const comparison = await Comparison.start();
  for (let seed = FIRST; seed < FIRST + COUNT; seed++) await comparison.check(seed);
}, 1_200_000);
