import { expect, test } from 'vitest';
import type { StoreOptions } from '../../api/store-options.ts';
import type { DataNode } from '../../data-node.ts';
import { SimApps } from '../../testing/apps.fixture.ts';

const KEYS = Array.from({ length: 30 }, (_, i) => `user ${i}`);

async function started(names: string, options: StoreOptions): Promise<SimApps> {
  const apps = new SimApps(names);
  await apps.untilAllMet();
  for (const name of names) apps.begin(name, async (node) => node.store('names', options));
  await apps.world.run({ forMs: 11_000 });
  return apps;
}

/** Returns how long `a` takes to make the call for all keys concurrently. */
async function msFor(apps: SimApps, call: (node: DataNode, key: string) => Promise<unknown>): Promise<number> {
  const startedMs = apps.world.nowMs;
  await apps.within('a', (node) => Promise.all(KEYS.map((key) => call(node, key))));
  return apps.world.nowMs - startedMs;
}

const suspicions = (apps: SimApps): number[] =>
  apps
    .node('a')
    .ask({ ask: 'members' })
    .map(({ suspicion }) => suspicion!);

test.each([
  { options: { replicas: 3 }, paused: 'b' },
  { options: { replicas: 3, sloppy: true }, paused: 'bc' },
])(
  'with $options, calls bypass the paused $paused long before the connection times out',
  async ({ options, paused }) => {
    const apps = await started('abcde', options);
    const set = (node: DataNode, key: string) => node.store('names', options).set(key, 1);
    for (const name of paused) apps.world.node(name).pause();
    await apps.world.run({ forMs: 300 });
    expect(await msFor(apps, set)).toBeLessThan(900);
    expect(await msFor(apps, (node, key) => node.store('names', options).get(key))).toBeLessThan(50);
    expect(suspicions(apps).map((phi) => phi >= 8)).toEqual([...'abcde'].map((name) => paused.includes(name)));
    for (const name of paused) apps.world.node(name).resume();
    await apps.world.run({ forMs: 50 });
    expect(suspicions(apps)).toEqual([0, 0, 0, 0, 0]);
  },
);

test('a paused process does not suspect its peers afterwards, and adapts to a slow link', async () => {
  const options = { replicas: 1 };
  const apps = await started('ab', options);
  const set = (node: DataNode, key: string) => node.store('names', options).set(key, 1);
  const slow = apps.world.net.degrade({ latency: { minMs: 30, meanMs: 31 } });
  apps.begin('a', (node) => Promise.all(KEYS.map((key) => set(node, key))));
  await apps.world.run({ forMs: 5 });
  apps.world.node('a').pause();
  await apps.world.run({ forMs: 1000 });
  apps.world.node('a').resume();
  expect(suspicions(apps)).toEqual([0, 0]);

  slow[Symbol.dispose]();
  apps.world.net.degrade({ latency: { minMs: 200, meanMs: 201 } });
  await apps.world.run({ forMs: 3000 });
  await msFor(apps, set);
  await apps.world.run({ forMs: 3000 });
  apps.begin('a', (node) => Promise.all(KEYS.map((key) => set(node, key))));
  await apps.world.run({ forMs: 390 });
  expect(suspicions(apps)[1]).toBeLessThan(8);
});
