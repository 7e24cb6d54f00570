import { test } from 'vitest';
import { sendWithCrashes } from './start-with.fixture.ts';

test('no signal with startWith is lost or taken twice, in many simulations', { timeout: 600_000 }, async () => {
  for (let seed = 100n; seed < 300n; seed++) await sendWithCrashes(seed);
});
