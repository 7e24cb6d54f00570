import { expect, test } from 'vitest';
import {
  electionUnderFaults,
  readWriteLockUnderFaults,
  semaphoreUnderFaults,
} from '../../features/lock/spans.fixture.ts';
import { onceInTrouble } from '../../features/once/under-faults.fixture.ts';
import { quotaInTrouble, rateInTrouble } from '../../features/rate-limit/under-faults.fixture.ts';

// The last number is a minimum that some run must reach, since a run in which nothing happens passes trivially.
test.each([
  ['a semaphore has no more holders than permits', semaphoreUnderFaults, 2],
  ['a writer is alone', readWriteLockUnderFaults, 2],
  ['there is one leader at a time', electionUnderFaults, 10],
  ['a key has one result', onceInTrouble, 1],
  ['a quota is never exceeded', quotaInTrouble, 5],
  ['a rate is never exceeded', rateInTrouble, 6],
])('under pauses, crashes, lost messages and clock errors: %s', async (_promise, run, reached) => {
  const figures: number[] = [];
  for (let seed = 1n; seed <= 5n; seed++) figures.push(await run(seed));
  expect(Math.max(...figures)).toBeGreaterThanOrEqual(reached);
});

test('a writer whose lease expires in a pause while it waits for readers starts over', async () => {
  expect(await readWriteLockUnderFaults(11n)).toBeGreaterThan(0);
});
