import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const visits = (node: DataNode) => node.store('visits', { type: 'counter', replicas: 3 });

test.each([1n, 2n, 3n])(
  'the graceful stop of an owner fails no write of the remaining nodes (seed %s)',
  async (seed) => {
    const apps = new SimApps('abcd', seed, { onDisk: true });
    await apps.untilAllMet();
    for (const name of apps.names) await apps.within(name, async (node) => void visits(node));
    await apps.world.run({ forMs: 15_000 });
    const outcomes = { done: 0, failed: [] as unknown[], isExpired: false };
    for (let writer = 0; writer < 16; writer++)
      apps.begin('a', async (node) => {
        for (let round = 0; !outcomes.isExpired; round++)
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
    outcomes.isExpired = true;
    await apps.world.run({ forMs: 3000 });
    expect(outcomes.failed).toEqual([]);
    expect(outcomes.done).toBeGreaterThan(before);
  },
);

test.each([20, 5000])('of %i writes that are queued at a stop, all acknowledged ones are on disk', async (count) => {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  const own = (node: DataNode) => node.store('visits', { type: 'counter', replicas: 1 });
  const outcomes = await apps.within('a', async (node) => {
    await own(node).add('home');
    const calls = Array.from({ length: count }, () => [
      own(node).add('home', 1, { timeoutMs: 60_000 }),
      own(node).get('home'),
    ]);
    for (const [, read] of calls) read!.catch(() => {});
    const writes = Promise.all(
      calls.map(([write]) =>
        write!.then(
          () => 'done',
          ({ code }) => code,
        ),
      ),
    );
    await node.stop();
    return writes;
  });
  expect(new Set(outcomes)).toEqual(new Set(count === 20 ? ['done'] : ['done', 'stopped']));
  apps.running.delete('a');
  apps.world.node('a').kill();
  apps.world.node('a').start();
  await apps.untilAllMet();
  expect(await apps.within('a', (node) => own(node).get('home'))).toBe(
    1 + outcomes.filter((each) => each === 'done').length,
  );
});

test('queued calls time out on their own deadlines while the owners are unreachable', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const logins = (node: DataNode) => node.store('logins', { type: 'expiring', replicas: 3 });
  for (const name of apps.names) await apps.within(name, async (node) => void logins(node));
  await apps.world.run({ forMs: 15_000 });
  await apps.within('a', (node) => logins(node).set('ann', 1));
  apps.world.net.partition(['a'], ['b', 'c']);
  const since = apps.world.nowMs;
  const touch = (node: DataNode) => logins(node).touch('ann', { ttlMs: 60_000, timeoutMs: 1000 });
  await apps.within('a', (node) => Promise.allSettled(Array.from({ length: 10 }, () => touch(node))));
  expect(apps.world.nowMs - since).toBeLessThan(2100);
});

test('a sloppy write waits for a slow owner if no node can stand in', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 3, sloppy: true });
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 15_000 });
  apps.world.node('c').kill();
  await apps.world.run({ forMs: 5000 });
  const cut = apps.world.net.partition(['a'], ['b']);
  const written = apps.world.node('a').call(() => carts(apps.node('a')).add('ann', 'tea', { timeoutMs: 10_000 }));
  await apps.world.run({ forMs: 800 });
  cut[Symbol.dispose]();
  await expect(apps.world.settle(written)).resolves.toBeUndefined();
});

async function cutOff(forMs: number): Promise<SimApps> {
  const apps = new SimApps('abc', 1n, { onDisk: true });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void visits(node));
  await apps.world.run({ forMs });
  await apps.within('a', (node) => visits(node).add('home'));
  apps.world.net.partition(['a'], ['b', 'c']);
  return apps;
}

test('a call queued behind a write with a longer timeout keeps its own deadline', async () => {
  const apps = await cutOff(15_000);
  const since = apps.world.nowMs;
  const ends = await apps.within('a', (node) => {
    visits(node)
      .add('home', 1, { timeoutMs: 8000 })
      .catch(() => {});
    return Promise.allSettled([
      visits(node).get('home', { timeoutMs: 200 }),
      visits(node).add('home', 1, { timeoutMs: 200 }),
    ]);
  });
  expect(ends).toMatchObject(Array(2).fill({ reason: { outcome: 'not-applied' } }));
  expect(apps.world.nowMs - since).toBeLessThan(300);
});

test('a queued read has only the rest of its timeout', async () => {
  const apps = await cutOff(15_000);
  const since = apps.world.nowMs;
  await apps.within('a', (node) =>
    Promise.allSettled([
      visits(node).add('home', 1, { timeoutMs: 900 }),
      visits(node).get('home', { timeoutMs: 1000 }),
    ]),
  );
  expect(apps.world.nowMs - since).toBeLessThan(1100);
});

test.each([1000, 15_000])('a stop ends pending reads, writes and listings, %i ms after the start', async (forMs) => {
  const apps = await cutOff(forMs);
  const afterMs = await apps.within('a', async (node) => {
    const patient = { timeoutMs: 20_000 };
    const calls = Promise.allSettled([
      visits(node).get('a', patient),
      visits(node).add('b', 1, patient),
      visits(node).keys('', patient),
    ]);
    await node.stop();
    const since = apps.world.nowMs;
    await calls;
    return apps.world.nowMs - since;
  });
  expect(afterMs).toBeLessThan(1100);
});
