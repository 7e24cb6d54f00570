import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import type { Session } from '../sessions/session.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const STARTS = 14;
const storesOf = (node: DataNode) => [node.store('prices'), node.store('carts', { type: 'expiring' })] as const;
const read = (node: DataNode, session: Session): Promise<unknown[]> =>
  Promise.all(storesOf(node).map((store) => store.get('k', { session })));

/** Returns the token of a new session that has read both keys. */
const tokenAt = (apps: SimApps, name: string): Promise<string> =>
  apps.within(name, async (node) => {
    const session = node.session();
    expect(await read(node, session)).toEqual([STARTS, STARTS]);
    return session.token;
  });

async function writeInManyRuns(apps: SimApps): Promise<void> {
  for (let start = 1; start <= STARTS; start++) {
    await apps.within('a', (node) => node.stop());
    apps.world.node('a').kill();
    apps.running.delete('a');
    apps.world.node('a').restart();
    await apps.world.run({ until: () => apps.running.has('a'), forMs: 20_000 });
    await apps.within('a', (node) => Promise.all(storesOf(node).map((store) => store.set('k', start))));
  }
  await apps.world.run({ forMs: 100 });
}

test('old actor IDs are pruned from keys, without sessions or subscribers noticing', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  await writeInManyRuns(apps);
  const long = await tokenAt(apps, 'b');
  const changed: unknown[] = [];
  for (const name of apps.names)
    for (const at of [0, 1]) apps.begin(name, async (node) => changed.push(await storesOf(node)[at]!.changes().next()));
  await apps.world.run({ forMs: 120_000 });
  await apps.add('d');
  for (const name of apps.names) {
    expect((await tokenAt(apps, name)).length).toBeLessThan(long.length / 2);
    expect(await apps.within(name, (node) => read(node, node.session(long)))).toEqual([STARTS, STARTS]);
    expect(apps.node(name).digest).toBe(apps.node('a').digest);
  }
  expect(changed).toEqual([]);
});

test('pruning waits 15 minutes for an unreachable node, whose overwritten values do not reappear', async () => {
  const apps = new SimApps('abc');
  await apps.untilAllMet();
  await apps.within('c', (node) => node.store('prices').set('k', 'old', { copies: 3 }));
  const cut = apps.world.net.partition(['a', 'b'], ['c']);
  await writeInManyRuns(apps);
  const long = await tokenAt(apps, 'b');
  await apps.world.run({ forMs: 600_000 });
  expect(await tokenAt(apps, 'b')).toBe(long);
  await apps.world.run({ forMs: 500_000 });
  expect((await tokenAt(apps, 'b')).length).toBeLessThan(long.length / 2);
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 60_000 });
  for (const name of apps.names)
    expect(await apps.within(name, (node) => node.store('prices').getAll('k'))).toEqual([STARTS]);
});

test('actor IDs are also pruned in a process that always runs alone', async () => {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  await writeInManyRuns(apps);
  const long = await tokenAt(apps, 'a');
  await apps.world.run({ forMs: 1_100_000 });
  expect((await tokenAt(apps, 'a')).length).toBeLessThan(long.length / 2);
});
