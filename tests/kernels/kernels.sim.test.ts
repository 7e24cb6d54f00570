import { describe, expect, test } from 'vitest';
import { seedsOfTier } from '../../tools/test/seeds.ts';
import { subjects } from './subjects/index.ts';
import { trySeeds } from './try.ts';

const SEEDS = seedsOfTier({ fixed: 20, added: 1000 });

describe.each(Object.keys(subjects))('%s: keeps its invariants under faults, and recovers afterwards', (family) => {
  test.each(Object.keys(subjects[family]!))('%s', async (kernel) => {
    for (const seed of SEEDS) expect(await trySeeds(family, kernel, seed, 1)).toBeUndefined();
  });
});
