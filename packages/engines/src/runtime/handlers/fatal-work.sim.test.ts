import { expect, test } from 'vitest';
import { runWithFatalItems, SUBJECTS } from './fatal-work.fixture.ts';
import { runBesideOtherQueues } from './other-queues.fixture.ts';

const isLong = process.env['QUORATE_TEST_TIER'] === 'long';
const SEEDS = isLong ? 40 : 2;
/** These runs take many virtual minutes. */
const SLOW_SEEDS = Array.from({ length: isLong ? 8 : 1 }, (_, n) => BigInt(4 + n));

test.each(Object.keys(SUBJECTS))('%s: only the items that crash their process are given up', async (name) => {
  for (let seed = 1; seed <= SEEDS; seed++) await runWithFatalItems(name, BigInt(seed));
});

test.each(Object.keys(SUBJECTS))('%s: a fatal item delays other queues only briefly beside long jobs', async (name) => {
  for (const seed of SLOW_SEEDS) await runBesideOtherQueues(name, seed);
});

test.each(['queues', 'workflows', 'streams', 'sagas', 'cron jobs'])(
  '%s: a long healthy item survives the crashes of a fatal one',
  async (name) => {
    for (const seed of SLOW_SEEDS) await runBesideOtherQueues(name, seed, { itemMs: 100_000, videoMs: 60_000 });
  },
);

// A delivery times out after 30 seconds.
test.each([
  ['cron jobs', 200_000],
  ['sagas', 200_000],
  ['outboxes', 25_000],
])(
  'a fatal job delays other queues only briefly beside %s, which it cannot interrupt',
  async (longFeature, videoMs) => {
    for (const seed of SLOW_SEEDS) await runBesideOtherQueues('queues', seed, { longFeature, videoMs });
  },
);

test('long jobs that heed their signal do not wait for each other after a fatal job', async () => {
  const setup = { workers: 1, heedsSignal: true, videoMs: 600_000, fatalAfterMs: 0 };
  const { crashes, videoDelayMs } = await runBesideOtherQueues('queues', 1n, setup);
  expect(crashes).toBe(5);
  expect(videoDelayMs).toBeLessThan(setup.videoMs / 3);
});

test.each([true, false])(
  'a job that crashes after its isolation is given up (heedsSignal: %s)',
  async (heedsSignal) => {
    for (const seed of SLOW_SEEDS)
      await runBesideOtherQueues('queues', seed, {
        heedsSignal,
        fatalAfterMs: 50_000,
        itemMs: 70_000,
        videoMs: 60_000,
      });
  },
);

test('a long job is not blamed for a series of fatal jobs that arrive while it runs', async () => {
  for (const seed of SLOW_SEEDS)
    await runBesideOtherQueues('queues', seed, { workers: 1, lateFatal: 10, videoMs: 180_000 });
});
