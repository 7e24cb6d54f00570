import { expect, test, vi } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';
import { HandoffDriver } from '../replicas/hinted-handoff.ts';

const KEYS = Array.from({ length: 12 }, (_, at) => `key ${10 + at}`);
const keysOf = (side: string): string[] => KEYS.map((key) => `${side} ${key}`);
const ALL = [...keysOf('a'), ...keysOf('d')];

type Type = 'register' | 'expiring';
const opened = (node: DataNode, type: Type) => node.store('names', { type: type as 'register', replicas: 3 });

/** Two groups of three nodes with their own keys, at the moment when `a` and `d` have exchanged placements. */
async function justJoined(type: Type): Promise<SimApps> {
  const apps = new SimApps('abcdef', 1n, { seeds: [] });
  const join = (name: string, seed: string) =>
    apps.within(name, async (node) => node.ask({ ask: 'join', seeds: [`${seed}:7500`] }));
  await apps.world.run({ until: () => apps.running.size === 6, forMs: 1000 });
  for (const [name, seed] of ['ba', 'ca', 'ed', 'fd']) await join(name!, seed!);
  await apps.world.run({ forMs: 1000 });
  for (const name of apps.names) await apps.within(name, async (node) => void opened(node, type));
  for (const side of 'ad')
    await apps.within(side, (node) => opened(node, type).setMany(keysOf(side).map((key) => [key, key])));
  await join('a', 'd');
  const hasHeard = (name: string, other: string): boolean =>
    apps
      .node(name)
      .ask({ ask: 'members' })
      .some(({ address, isHeard }) => address === `${other}:7500` && isHeard);
  await apps.world.run({ until: () => hasHeard('a', 'd') && hasHeard('d', 'a'), forMs: 5000 });
  return apps;
}

test.each(['register', 'expiring'] as const)(
  'when two groups merge, both immediately read the keys of both (%s)',
  async (type) => {
    const apps = await justJoined(type);
    for (const side of 'adad') expect(await apps.within(side, (node) => opened(node, type).getMany(ALL))).toEqual(ALL);
  },
);

test('when two groups merge, both immediately list the keys of both', async () => {
  const apps = await justJoined('register');
  expect(await apps.within('a', (node) => opened(node, 'register').keys())).toEqual(ALL);
});

test('a key deleted during the merge does not reappear with the handoff from previous owners', async () => {
  const apps = await justJoined('register');
  await apps.within('d', (node) => opened(node, 'register').deleteMany(ALL));
  await apps.world.run({ forMs: 5000 });
  expect(await apps.within('a', (node) => opened(node, 'register').keys())).toEqual([]);
});

test('an unreachable previous owner does not block reads', async () => {
  const apps = await justJoined('register');
  apps.world.net.partition(['b'], ['a', 'c', 'd', 'e', 'f']);
  expect(await apps.within('a', (node) => opened(node, 'register').getMany(ALL))).toEqual(ALL);
});

test('a value read from a replaced owner can be removed before that owner has handed it off', async () => {
  const apps = new SimApps('abcde');
  const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 3 });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 3000 });
  const cut = apps.world.net.partition(['e'], [...'abcd']);
  await apps.world.run({ forMs: 15_000 });
  await apps.within('e', (node) => Promise.allSettled(ALL.map((key) => carts(node).add(key, 'tea', { copies: 1 }))));
  await apps.world.run({ forMs: 70_000 });
  const handingOver = vi.spyOn(HandoffDriver.prototype, 'look').mockImplementation(() => {});
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 60_000 });
  const removed = await apps.within('e', async (node) => {
    const remove = async (key: string): Promise<string[]> => {
      if ((await carts(node).get(key)).length === 0) return [];
      await carts(node).remove(key, 'tea');
      return [key];
    };
    return (await Promise.all(ALL.map(remove))).flat();
  });
  handingOver.mockRestore();
  await apps.world.run({ forMs: 10_000 });
  expect(removed.length).toBeGreaterThan(0);
  expect(await apps.within('a', (node) => carts(node).getMany(removed))).toEqual(removed.map(() => []));
});
