import { newSeeds } from '@quorate-private/tools/seeds';
import { expect, test } from 'vitest';
import { findDisagreement, report } from './check.fixture.ts';
import { WAY_NAMES } from './ways.fixture.ts';

const SEEDS = newSeeds(2000);

test.each(WAY_NAMES)('new generated programs agree with the model: %s', async (way) => {
  const finding = await findDisagreement(SEEDS, [way]);
  expect(finding && (await report(finding))).toBeUndefined();
});
