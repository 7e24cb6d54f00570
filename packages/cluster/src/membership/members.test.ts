import { describe, expect, test } from 'vitest';
import { addressOf, SimGroup } from './group.fixture.ts';
import { checkedPackets } from './packet-seal.ts';

const DAY_MS = 86_400_000;

describe.each([
  ['', checkedPackets],
  [', each packet of which counts once,', { ...checkedPackets, isSecret: true }],
])('processes%s that are all started anew at once', (_how, seal) => {
  test('see each other again within seconds, and nobody takes them for dead afterwards', async () => {
    const group = new SimGroup(20, { seal });
    await group.untilWhole(10_000);
    for (const name of group.names) group.world.node(name).restart();
    await group.world.run({ forMs: 10 });
    await group.untilWhole(10_000);
    group.news.length = 0;
    await group.world.run({ forMs: 60_000 });
    expect(group.news.filter((line) => !line.endsWith('alive'))).toEqual([]);
  });

  test('do so, too, when others hold their last run for dead and their clocks have been set back', async () => {
    const group = new SimGroup(12, { seal });
    await group.untilWhole(10_000);
    const gone = group.names.slice(3);
    for (const name of gone) group.world.node(name).kill();
    await group.world.run({ forMs: 120_000 });
    expect(group.isWhole).toBe(true);
    for (const name of gone) {
      group.world.node(name).clock.jump(-DAY_MS);
      group.world.node(name).start();
    }
    await group.world.run({ forMs: 10 });
    await group.untilWhole(30_000);
  });
});

test('a process whose seeds start after it finds them within seconds', async () => {
  const group = new SimGroup(2, { seeds: ['n0:7500'] });
  group.world.node('n0').kill();
  await group.world.run({ forMs: 3000 });
  group.world.node('n0').start();
  await group.world.run({ forMs: 10 });
  await group.untilWhole(5000);
});

test('one that is no seed, and all others, who were started anew at once, know of each other within seconds', async () => {
  const group = new SimGroup(4, { swim: { syncMs: DAY_MS } });
  await group.untilWhole(10_000);
  await group.world.run({ forMs: 30_000 });
  const seeds = group.names.slice(0, 3);
  for (const name of seeds) group.world.node(name).kill();
  for (const name of seeds) group.world.node(name).start();
  await group.world.run({ forMs: 5000 });
  expect(group.isWhole).toBe(true);
  expect(seeds.map((name) => group.of('n3').epochOf(addressOf(name)))).toEqual(
    seeds.map((name) => group.of(name).epoch),
  );
});

test('who is gone stays gone, though those who were cut off held him for living', async () => {
  const group = new SimGroup(8);
  await group.untilWhole(10_000);
  const cut = group.world.net.partition(['n0'], group.names.slice(1));
  group.world.node('n7').kill();
  // Too short for n0 to find out by itself.
  await group.world.run({ forMs: 1500 });
  cut[Symbol.dispose]();
  await group.world.run({ forMs: 60_000 });
  expect(group.isWhole).toBe(true);
  group.news.length = 0;
  await group.world.run({ forMs: 600_000 });
  expect(group.news.filter((line) => line.includes('n7'))).toEqual([]);
});

test('a process that has stood still trusts itself less, until others have answered it', async () => {
  const group = new SimGroup(5);
  await group.untilWhole(10_000);
  await group.world.run({ forMs: 10_000 });
  expect(group.of('n1').healthScore).toBe(0);
  // Between two probes: nothing that it had to do is late.
  for (let times = 0; times < 20 && group.of('n1').healthScore === 0; times++) {
    group.world.node('n1').pause(600);
    await group.world.run({ forMs: 601 });
  }
  expect(group.of('n1').healthScore).toBeGreaterThan(0);
  await group.world.run({ forMs: 10_000 });
  expect(group.of('n1').healthScore).toBe(0);
});

test.each([
  [1, ['n9:7500', 'n0:7500'], ['n9:7500']],
  [1, ['n0:7501', '127.0.0.1:7500'], []],
  [2, ['n9:7500', 'n0:7500'], []],
])('%i with the seeds %j warn of being alone for %j', async (size, seeds, expected) => {
  const warned: unknown[] = [];
  const group = new SimGroup(size, { seeds }, { onLog: ({ fields }) => void warned.push(fields?.['seeds']) });
  await group.world.run({ forMs: 120_000 });
  expect(warned).toEqual(expected);
});
