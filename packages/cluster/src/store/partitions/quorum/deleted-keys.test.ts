/** Keys that were deleted are dropped in partitions too, and never come back. */
import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { Session } from '../../sessions/session.ts';
import { SimApps } from '../../testing/apps.fixture.ts';
import { entriesAt, setAndDeleted } from './deleted-keys.fixture.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
const NOTHING = KEYS.map(() => undefined);
const names = (node: DataNode) => node.store('names', { replicas: 3 });

/** `c` has the keys, and was cut off while they were deleted; the others have dropped them. Nobody compares by himself before `compareMs` / 2. */
async function withOneBehind(compareMs: number, session?: Session) {
  const apps = new SimApps('abc', 1n, { compareMs });
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void names(node));
  await apps.within('a', (node) => names(node).setMany(KEYS.map((key) => [key, 1])));
  await apps.world.run({ forMs: 3000 });
  const cut = apps.world.net.partition(['c'], ['a', 'b']);
  await apps.within('a', (node) => names(node).deleteMany(KEYS, session && { session }));
  for (const name of 'ab') void apps.node(name).ring.held;
  expect(apps.names.map((name) => entriesAt(apps, name))).toEqual([0, 0, KEYS.length]);
  return { apps, cut };
}

test('one that was away while keys were deleted drops them too, and all are alike', async () => {
  const { apps, cut } = await withOneBehind(5000);
  await apps.world.run({ forMs: 20_000 });
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 40_000 });
  const [first, ...others] = apps.names.map((name) =>
    apps
      .node(name)
      .ring.held.map(({ digest }) => digest)
      .sort(),
  );
  expect(others).toEqual([first, first]);
  expect(apps.names.map((name) => entriesAt(apps, name))).toEqual([0, 0, 0]);
});

test.each([
  ['read', (node: DataNode) => names(node).getMany(KEYS), NOTHING],
  ['listed', (node: DataNode) => names(node).keys(), []],
] as const)(
  'they are not %s by who hears one that has dropped them and one that is behind',
  async (_how, look, nothing) => {
    const { apps, cut } = await withOneBehind(3_600_000);
    cut[Symbol.dispose]();
    expect(await apps.within<unknown>('c', look)).toEqual(nothing);
  },
);

test('a session that has deleted them does not wait for what was dropped', async () => {
  const session = new Session();
  const { apps } = await withOneBehind(3_600_000, session);
  expect(await apps.within('b', (node) => names(node).getMany(KEYS, { session }))).toEqual(NOTHING);
});

test('they can be written again, by those who have dropped them and by one that is behind', async () => {
  const { apps, cut } = await withOneBehind(5000);
  cut[Symbol.dispose]();
  for (const [at, key] of KEYS.entries()) await apps.within('ac'[at % 2]!, (node) => names(node).set(key, 2));
  await apps.world.run({ forMs: 20_000 });
  for (const key of KEYS) expect(await apps.within('b', (node) => names(node).getAll(key))).toEqual([2]);
});

test('whoever is cut off, restarts or comes: reads give what was done last, and no entry is left', () =>
  setAndDeleted(1n));
