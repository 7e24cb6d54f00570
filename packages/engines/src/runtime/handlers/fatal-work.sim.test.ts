import { test } from 'vitest';
import { runWithFatalItems, SUBJECTS } from './fatal-work.fixture.ts';

const SEEDS = process.env['QUORATE_TEST_TIER'] === 'long' ? 40 : 2;

test.each(Object.keys(SUBJECTS))('%s: only the items that crash their process are given up', async (name) => {
  for (let seed = 1; seed <= SEEDS; seed++) await runWithFatalItems(name, BigInt(seed));
});
