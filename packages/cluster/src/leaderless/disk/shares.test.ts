/** Persistence of stores with `replicas`. */
import type { SimNode } from '@quorate/sim/world';
import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

type Copy = ReturnType<SimNode['disk']['copy']>;

const KEYS = Array.from({ length: 20 }, (_, i) => `key ${i}`);
/** Enough bit flips that at least one damages a partition. */
const FLIPS = Array.from({ length: 50 });
const DATA = /\.(wal|snapshot)$/;
const names = (node: DataNode) => node.store<'register', string>('names', { replicas: 3 });

async function started(processes: string, config?: ConstructorParameters<typeof SimApps>[2]): Promise<SimApps> {
  const apps = new SimApps(processes, 1n, { onDisk: true, ...config });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void names(node));
  return apps;
}

async function set(apps: SimApps, process: string, value: string): Promise<void> {
  const done = (node: DataNode) => Promise.all(KEYS.map((key) => names(node).set(key, value, { timeoutMs: 10_000 })));
  await apps.within(process, done);
}

const read = (apps: SimApps, process: string): Promise<(string | undefined)[]> =>
  apps.within(process, (node) => Promise.all(KEYS.map((key) => names(node).get(key, { timeoutMs: 10_000 }))));

async function cutPower(apps: SimApps, processes: Iterable<string> = apps.names): Promise<void> {
  for (const name of processes) {
    apps.running.delete(name);
    apps.world.node(name).crash();
  }
  await apps.world.run({ forMs: 10 });
}

async function start(apps: SimApps, processes: Iterable<string> = apps.names): Promise<void> {
  for (const name of processes) apps.world.node(name).start();
  await apps.world.run({ until: () => [...processes].every((name) => apps.running.has(name)), forMs: 20_000 });
}

test('acknowledged writes survive a simultaneous power loss of all processes', async () => {
  const apps = await started('abcde');
  await set(apps, 'a', 'before');
  await cutPower(apps);
  await start(apps);
  expect(await read(apps, 'b')).toEqual(KEYS.map(() => 'before'));
  await set(apps, 'c', 'after');
  expect(await read(apps, 'd')).toEqual(KEYS.map(() => 'after'));
});

test('with three replicas, two are enough to continue after a power loss of all', async () => {
  const apps = await started('abc');
  await apps.world.run({ forMs: 3000 });
  await set(apps, 'a', 'before');
  await cutPower(apps);
  await start(apps, 'bc');
  expect(await read(apps, 'b')).toEqual(KEYS.map(() => 'before'));
});

/** Whether the process's replicas count towards a read quorum of two. */
const isWhole = (apps: SimApps, process: string): boolean => {
  const { held } = apps.node(process).ring;
  return held.length > 0 && held.every((each) => each.isWhole);
};

/** `a` writes, and restarts with what `befall` has left of its disk while `b` is unreachable. */
async function returned(befall: (node: SimNode, copy: Copy) => void): Promise<{ apps: SimApps; heal: () => void }> {
  const apps = await started('abc', { logBytes: 8192 });
  await set(apps, 'a', 'before');
  await apps.world.run({ forMs: 10_000 });
  const a = apps.world.node('a');
  const copy = a.disk.copy();
  await set(apps, 'b', 'after');
  await apps.world.run({ forMs: 10_000 });
  await cutPower(apps, 'a');
  befall(a, copy);
  const cut = apps.world.net.partition(['b'], ['a', 'c']);
  await start(apps, 'a');
  await apps.within('a', async (node) => void names(node));
  await apps.world.run({ forMs: 3000 });
  return { apps, heal: () => cut[Symbol.dispose]() };
}

test('a process that restarts with its disk counts towards quorums immediately', async () => {
  const { apps } = await returned(() => {});
  expect(isWhole(apps, 'a')).toBe(true);
  expect(await read(apps, 'a')).toEqual(KEYS.map(() => 'after'));
});

test.each<[string, (node: SimNode, copy: Copy) => void]>([
  ['an empty disk', (node) => node.wipeDisk()],
  ['an old copy of its disk', (node, copy) => node.putBackDisk(copy)],
  ['a damaged disk', ({ disk }) => FLIPS.forEach(() => void disk.flipRandomBit((path) => DATA.test(path)))],
])(
  'with %s, a process counts only after it has synced with the others, and then has all data',
  async (_what, befall) => {
    const { apps, heal } = await returned(befall);
    expect(isWhole(apps, 'a')).toBe(false);
    heal();
    await apps.world.run({ forMs: 20_000 });
    expect(isWhole(apps, 'a')).toBe(true);
    const [a, b] = ['a', 'b'].map((name) =>
      apps
        .node(name)
        .ring.held.map(({ digest }) => digest)
        .sort(),
    );
    expect(a).toEqual(b);
    await cutPower(apps, 'b');
    expect(await read(apps, 'a')).toEqual(KEYS.map(() => 'after'));
  },
);
