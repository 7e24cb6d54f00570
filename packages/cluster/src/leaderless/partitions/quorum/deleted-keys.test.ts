/** Tests that deleted keys are dropped from partitions, and never reappear. */
import { expect, test } from 'vitest';
import type { DataNode } from '../../data-node.ts';
import { Session } from '../../sessions/session.ts';
import { SimApps } from '../../testing/apps.fixture.ts';
import { entriesAt, setAndDeleted } from './deleted-keys.fixture.ts';

const KEYS = Array.from({ length: 40 }, (_, i) => `key ${i}`);
const NOTHING = KEYS.map(() => undefined);
const names = (node: DataNode) => node.store('names', { replicas: 3 });

/**
 * `c` has the keys, because it was unreachable while the others deleted and dropped them. Anti-entropy starts after
 * `compareMs` / 2 at the earliest.
 */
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

test('a replica that missed a deletion drops the keys too, and all replicas converge', async () => {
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
  'deleted keys are not %s from a quorum of one replica that dropped them and one that is stale',
  async (_how, look, nothing) => {
    const { apps, cut } = await withOneBehind(3_600_000);
    cut[Symbol.dispose]();
    expect(await apps.within<unknown>('c', look)).toEqual(nothing);
  },
);

test('a session that deleted keys does not wait for their dropped entries', async () => {
  const session = new Session();
  const { apps } = await withOneBehind(3_600_000, session);
  expect(await apps.within('b', (node) => names(node).getMany(KEYS, { session }))).toEqual(NOTHING);
});

test('deleted keys can be written again, through a replica that dropped them and through a stale one', async () => {
  const { apps, cut } = await withOneBehind(5000);
  cut[Symbol.dispose]();
  for (const [at, key] of KEYS.entries()) await apps.within('ac'[at % 2]!, (node) => names(node).set(key, 2));
  await apps.world.run({ forMs: 20_000 });
  for (const key of KEYS) expect(await apps.within('b', (node) => names(node).getAll(key))).toEqual([2]);
});

test('under partitions, restarts and joins, reads return the last write and no entry is left', () => setAndDeleted(1n));
