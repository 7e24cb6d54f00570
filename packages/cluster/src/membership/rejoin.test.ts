import { expect, test } from 'vitest';
import { addressOf, SimGroup } from './group.fixture.ts';

test('finds the only seed within a second of its return', async () => {
  const group = new SimGroup(2, { seeds: [addressOf('n0')] });
  await group.world.run({ forMs: 35_000 });
  group.of('n0').close();
  await group.world.run({ forMs: 100 });
  group.world.node('n0').kill();
  await group.world.run({ forMs: 3000 });
  group.world.node('n0').restart();
  await group.world.run({ forMs: 1000 });
  expect(group.isWhole).toBe(true);
});

test.each([1n, 2n, 3n])(
  'heals a long partition within 30 s, however many processes died earlier (seed %i)',
  async (seed) => {
    const group = new SimGroup(25, {}, { seed });
    await group.untilWhole(20_000);
    for (const name of group.names.slice(3)) group.world.node(name).kill();
    await group.untilWhole(600_000);
    const cut = group.world.net.partition(['n0', 'n1'], ['n2']);
    await group.world.run({ forMs: 180_000 });
    cut[Symbol.dispose]();
    await group.world.run({ forMs: 35_000 });
    expect(group.isWhole).toBe(true);
  },
);

test('heals a partition between seeds, however many processes died during it', async () => {
  const group = new SimGroup(30);
  await group.untilWhole(20_000);
  const [even, odd] = [0, 1].map((side) => group.names.filter((_, at) => at % 2 === side));
  const cut = group.world.net.partition(even!, odd!);
  await group.world.run({ forMs: 180_000 });
  for (const name of group.names.slice(2)) group.world.node(name).kill();
  await group.world.run({ forMs: 600_000 });
  cut[Symbol.dispose]();
  await group.world.run({ forMs: 35_000 });
  expect(group.isWhole).toBe(true);
});
