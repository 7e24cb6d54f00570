import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const carts = (node: DataNode) => node.store('carts', { replicas: 3, sloppy: true });

/** With all but the first seed, gossip alone would not find the other side again in time. */
const SEEDS = [1n, 13n, 14n, 17n];

test.each(SEEDS)(
  'diskless stand-ins that stop right after a network partition deliver their hints first (seed %s)',
  async (seed) => {
    const apps = new SimApps('abcde', seed);
    await apps.untilAllMet();
    for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
    await apps.world.run({ forMs: 10_000 });
    const cut = apps.world.net.partition(['a', 'b'], ['c', 'd', 'e']);
    await apps.world.run({ forMs: 20_000 });
    const keys = Array.from({ length: 60 }, (_, at) => `user ${at}`);
    await apps.within('a', (node) => carts(node).setMany(keys.map((key) => [key, 1])));
    cut[Symbol.dispose]();
    for (const name of 'ab') apps.begin(name, (node) => node.stop());
    await apps.world.run({ forMs: 60_000 });
    expect(await apps.within('c', (node) => carts(node).getMany(keys))).toEqual(keys.map(() => 1));
  },
);

test.each(['a while ago', 'just now', 'again and again'])(
  'a stopping node hands its partitions over although another has crashed %s',
  async (when) => {
    const apps = new SimApps('abc');
    const orders = (node: DataNode) => node.store('orders', { replicas: 3 });
    await apps.untilAllMet();
    for (const name of apps.names) await apps.within(name, async (node) => void orders(node));
    const keys = Array.from({ length: 60 }, (_, at) => `order ${at}`);
    await apps.within('a', (node) => orders(node).setMany(keys.map((key) => [key, 1])));
    const crashing = apps.world.node('c');
    if (when === 'a while ago') crashing.kill();
    for (const name of 'de') await apps.add(name);
    for (const name of 'de') await apps.within(name, async (node) => void orders(node));
    await apps.world.run({ forMs: 10_000 });
    if (crashing.isRunning) crashing.kill();
    apps.begin('b', (node) => node.stop());
    for (let round = 0; round < 5; round++) {
      await apps.world.run({ forMs: 1000 });
      if (when === 'again and again') crashing.restart();
      await apps.world.run({ forMs: 1000 });
      if (crashing.isRunning) crashing.kill();
    }
    expect(await apps.within('a', (node) => orders(node).getMany(keys))).toEqual(keys.map(() => 1));
  },
);
