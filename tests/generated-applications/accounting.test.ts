import { expect, test } from 'vitest';
import { planOf } from './plan.fixture.ts';
import { checkInSandbox } from './sandbox-host.fixture.ts';

const SEED = process.env['QUORATE_SEED'];
const SEEDS = SEED === undefined ? Array.from({ length: 60 }, (_, index) => index + 1) : [Number(SEED)];

test('every acknowledged input of a generated application is in one of the four states', async () => {
  const findings = new Set<string>();
  for (const seed of SEEDS) for (const finding of await checkInSandbox(planOf(seed))) findings.add(finding);
  if (SEED !== undefined) return;
  expect([...findings]).toEqual(
    expect.arrayContaining([
      'effect',
      ...['pending: partition', 'pending: outbox'],
      ...['failed: queue', 'failed: intake', 'failed: run', 'failed: partition', 'failed: outbox'],
      ...['discarded: ifRunning', 'discarded: whenUsed', 'discarded: debounce', 'discarded: starting point'],
    ]),
  );
});

test.each([
  ['an outbox gets a new relay after a crash during the acquisition of its lease', 29],
  ['a missed deadline is a problem although its worker has crashed', 149],
  ['the deletion of a missing run reports that it has erased a refused signal', 100_098],
  ['a signal with startWith that follows a cancellation starts the next run', 209_124],
])('%s', async (_, seed) => {
  expect(await checkInSandbox(planOf(seed))).not.toEqual([]);
});
