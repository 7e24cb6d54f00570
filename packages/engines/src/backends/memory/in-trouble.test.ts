import { expect, test } from 'vitest';
import { electionUnderFaults, readWriteLockUnderFaults, semaphoreUnderFaults } from '../../features/lock/spans.fixture.ts';
import { onceInTrouble } from '../../features/once/answers.fixture.ts';
import { quotaInTrouble, rateInTrouble } from '../../features/rate-limit/calls.fixture.ts';

// The last number is what some run must reach: one in which nothing happens keeps every promise.
test.each([
  ['a semaphore has no more holders than permits', semaphoreUnderFaults, 2],
  ['a writer is alone', readWriteLockUnderFaults, 2],
  ['one leads at a time', electionUnderFaults, 10],
  ['a key has one answer', onceInTrouble, 1],
  ['a quota is kept', quotaInTrouble, 5],
  ['a rate is kept', rateInTrouble, 6],
])('whatever stands still, dies, is lost or has the wrong time: %s', async (_promise, run, reached) => {
  const figures: number[] = [];
  for (let seed = 1n; seed <= 5n; seed++) figures.push(await run(seed));
  expect(Math.max(...figures)).toBeGreaterThanOrEqual(reached);
});

test('a key has one answer also when that of a holder of before comes late', async () => {
  expect(await onceInTrouble(108n)).toBeGreaterThan(0);
});

test('a writer whose lease ends in a pause, while he waits for readers, begins anew', async () => {
  expect(await readWriteLockUnderFaults(11n)).toBeGreaterThan(0);
});
