import { describe, expect, test } from 'vitest';
import { subjects } from './subjects/index.ts';
import { trySeeds } from './try.ts';

const SEEDS = process.env['QUORATE_TEST_TIER'] === 'long' ? 1_000 : 20;

describe.each(Object.keys(subjects))('%s: keeps its invariants under faults, and recovers afterwards', (family) => {
  test.each(Object.keys(subjects[family]!))('%s', async (kernel) => {
    expect(await trySeeds(family, kernel, 1, SEEDS)).toBeUndefined();
  });
});
