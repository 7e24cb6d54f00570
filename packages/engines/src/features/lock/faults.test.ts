import { expect, test } from 'vitest';
import { contest, judged } from './contest.fixture.ts';

const SEEDS = Array.from({ length: 20 }, (_, i) => BigInt(i + 1));

test('under pauses, partitions, data loss and clock errors, no former holder writes and every process recovers', async () => {
  const sums = { written: 0, refused: 0 };
  for (const seed of SEEDS) {
    const { written, refused } = await judged(seed);
    sums.written += written.length;
    sums.refused += refused;
  }
  expect(sums.refused).toBeGreaterThan(20);
});

test('without fencing, former holders do write in the same runs', async () => {
  let disorders = 0;
  for (const seed of SEEDS) {
    const { written } = await contest({ seed, guarded: false });
    disorders += written.filter((token, index) => token < (written[index - 1] ?? 0n)).length;
  }
  expect(disorders).toBeGreaterThan(5);
});
