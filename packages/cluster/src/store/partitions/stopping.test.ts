import { expect, test } from 'vitest';
import { SimApps } from '../apps.fixture.ts';
import type { DataNode } from '../data-node.ts';

const visits = (node: DataNode) => node.store('visits', { type: 'counter', replicas: 3 });

test.each([1n, 2n, 3n])('an owner that stops in order fails no write of those that stay (seed %s)', async (seed) => {
  const apps = new SimApps('abcd', seed, { onDisk: true });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void visits(node));
  await apps.world.run({ forMs: 15_000 });
  const outcomes = { done: 0, failed: [] as unknown[], isOver: false };
  for (let writer = 0; writer < 16; writer++)
    apps.begin('a', async (node) => {
      for (let round = 0; !outcomes.isOver; round++)
        await visits(node)
          .add(`${writer}-${round % 20}`)
          .then(
            () => outcomes.done++,
            (error: unknown) => outcomes.failed.push(error),
          );
    });
  await apps.world.run({ forMs: 100 });
  await apps.within('b', (node) => node.stop());
  const before = outcomes.done;
  await apps.world.run({ forMs: 100 });
  outcomes.isOver = true;
  await apps.world.run({ forMs: 3000 });
  expect(outcomes.failed).toEqual([]);
  expect(outcomes.done).toBeGreaterThan(before);
});
