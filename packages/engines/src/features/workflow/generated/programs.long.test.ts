import { expect, test } from 'vitest';
import { findDisagreement, report, seedsFrom } from './check.fixture.ts';
import { WAY_NAMES } from './ways.fixture.ts';

const PROGRAMS = 20_000;
const SLICE = 1000;
const FIRST_SEEDS = Array.from({ length: PROGRAMS / SLICE }, (_, index) => 1 + index * SLICE);

test.each(FIRST_SEEDS)('a thousand programs from seed %i agree with the model in every way', async (first) => {
  const finding = await findDisagreement(seedsFrom(first, SLICE), WAY_NAMES);
  expect(finding && (await report(finding))).toBeUndefined();
});
