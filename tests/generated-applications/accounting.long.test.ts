import { randomInt } from 'node:crypto';
import { test } from 'vitest';
import { planOf } from './plan.fixture.ts';
import { checkInSandbox } from './sandbox-host.fixture.ts';

const COUNT = Number(process.env['QUORATE_SEEDS'] ?? 2000);
const FIRST = randomInt(1, 2 ** 32);

test(`the generated applications of ${COUNT} seeds from ${FIRST} account for every input`, async () => {
  for (let seed = FIRST; seed < FIRST + COUNT; seed++) await checkInSandbox(planOf(seed));
});
