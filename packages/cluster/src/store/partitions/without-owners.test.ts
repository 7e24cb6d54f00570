import { expect, test } from 'vitest';
import type { DataNode } from '../data-node.ts';
import { SimApps } from '../testing/apps.fixture.ts';

const KEYS = Array.from({ length: 60 }, (_, i) => `user ${i}`);
const carts = (node: DataNode) => node.store('carts', { type: 'set', replicas: 3, sloppy: true });

test('those who stand in for all owners take additions, and refuse to remove what they cannot know', async () => {
  const apps = new SimApps('abcde');
  await apps.untilAllMet();
  for (const name of apps.names) await apps.within(name, async (node) => void carts(node));
  await apps.world.run({ forMs: 5000 });
  await apps.within('a', (node) => Promise.all(KEYS.map((key) => carts(node).add(key, 'tea', { copies: 3 }))));
  const cut = apps.world.net.partition(['a', 'b'], ['c', 'd', 'e']);
  await apps.world.run({ forMs: 12_000 });
  const outcomes = await apps.within('a', async (node) => {
    await Promise.all(KEYS.map((key) => carts(node).add(key, 'milk')));
    const removals = KEYS.map((key) => carts(node).remove(key, 'tea'));
    return Promise.all(
      removals.map((removal) =>
        removal.then(
          () => 'done',
          ({ outcome }) => outcome as string,
        ),
      ),
    );
  });
  expect(new Set(outcomes)).toEqual(new Set(['done', 'not-applied']));
  const logins = (node: DataNode) => node.store('logins', { type: 'expiring', replicas: 3, sloppy: true });
  const deletions = await apps.within('a', (node) => Promise.allSettled(KEYS.map((each) => logins(node).delete(each))));
  expect(deletions.map(({ status }) => status)).toContain('rejected');
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 30_000 });
  const expected = outcomes.map((outcome) => (outcome === 'done' ? ['milk'] : ['milk', 'tea']));
  expect(await apps.within('c', (node) => carts(node).getMany(KEYS))).toEqual(expected);
});
