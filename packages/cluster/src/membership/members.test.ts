import { describe, expect, test } from 'vitest';
import { addressOf, SimGroup } from './group.fixture.ts';
import { checkedPackets } from './packet-seal.ts';

const DAY_MS = 86_400_000;

describe.each([
  ['', checkedPackets],
  [', with replay protection,', { ...checkedPackets, isSecret: true }],
])('processes%s that all restart together', (_how, seal) => {
  test('find each other within seconds and are not declared dead afterwards', async () => {
    const group = new SimGroup(20, { seal });
    await group.untilWhole(10_000);
    for (const name of group.names) group.world.node(name).restart();
    await group.world.run({ forMs: 10 });
    await group.untilWhole(10_000);
    group.news.length = 0;
    await group.world.run({ forMs: 60_000 });
    expect(group.news.filter((line) => !line.endsWith('alive'))).toEqual([]);
  });

  test('also do so if their previous run was declared dead and their clocks went back', async () => {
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

test('a non-seed process and the others find each other within seconds after the others restart', async () => {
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

test('a departed process is not revived by partitioned members that still list it as alive', async () => {
  const group = new SimGroup(8);
  await group.untilWhole(10_000);
  const cut = group.world.net.partition(['n0'], group.names.slice(1));
  group.world.node('n7').kill();
  // Too short for n0 to detect the failure itself.
  await group.world.run({ forMs: 1500 });
  cut[Symbol.dispose]();
  await group.world.run({ forMs: 60_000 });
  expect(group.isWhole).toBe(true);
  group.news.length = 0;
  await group.world.run({ forMs: 600_000 });
  expect(group.news.filter((line) => line.includes('n7'))).toEqual([]);
});

test('a process that was paused lowers its own health score until others respond', async () => {
  const group = new SimGroup(5);
  await group.untilWhole(10_000);
  await group.world.run({ forMs: 10_000 });
  expect(group.of('n1').healthScore).toBe(0);
  // Pause between two probes, so that none of its timers is late.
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
])('%i processes with the seeds %j warn about isolation for %j', async (size, seeds, expected) => {
  const warned: unknown[] = [];
  const group = new SimGroup(size, { seeds }, { onLog: ({ fields }) => void warned.push(fields?.['seeds']) });
  await group.world.run({ forMs: 120_000 });
  expect(warned).toEqual(expected);
});
