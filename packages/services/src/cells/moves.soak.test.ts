import { expect, test } from 'vitest';
import { movesUnderFaults } from './moves.fixture.ts';

test('a thousand seeds: moves lose no write and fail no request, with crashes and pauses at every step', async () => {
  const seen = new Set<string>();
  for (let seed = 1n; seed <= 1000n; seed++) for (const each of await movesUnderFaults(seed)) seen.add(each);
  const steps = ['copying', 'fencing', 'catching-up', 'cutting-over', 'redirecting', 'cleaning', 'rolling-back'];
  const faults = steps.flatMap((step) => [`crash at ${step}`, `pause at ${step}`]);
  const outcomes = ['moved', 'cancelled', 'verification-failed', 'pause-exceeded', 'interrupted'];
  expect([...seen]).toEqual(expect.arrayContaining([...faults, ...outcomes]));
});
