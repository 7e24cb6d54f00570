import { newSeeds } from '@quorate-private/tools/seeds';
import { test } from 'vitest';
import { sendWithCrashes } from './start-with.fixture.ts';

test('no signal with startWith is lost or taken twice, in many simulations', { timeout: 600_000 }, async () => {
  for (const seed of newSeeds(200)) await sendWithCrashes(BigInt(seed));
});
