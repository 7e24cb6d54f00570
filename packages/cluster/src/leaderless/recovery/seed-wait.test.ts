import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

const STORES = [{}, { replicas: 1 }];

test.each(STORES)('an empty process refuses reads of a store with %j until it has reached a seed', async (options) => {
  const apps = new SimApps('', 1n, { seedsOf: () => ['a'] });
  await apps.add('a');
  await apps.within('a', (node) => node.store('revoked', options).set('token', true));
  apps.world.node('a').pause(15_000);
  await apps.add('b');
  const read = () => apps.within('b', (node) => node.store('revoked', options).get('token'));
  await expect(read()).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining('seeds a:') });

  const answers = new Set<unknown>();
  for (let attempt = 0; attempt < 60 && !answers.has(true); attempt++) answers.add(await read().catch(() => 'refused'));
  expect([...answers]).toEqual(['refused', true]);
});

test('a restart with a disk that is still empty does not end the wait', async () => {
  const apps = new SimApps('', 1n, { seedsOf: () => ['absent'], onDisk: true });
  await apps.add('b');
  apps.world.node('b').restart();
  await apps.world.run({ forMs: 5000 });
  const read = apps.within('b', (node) => node.store('revoked').get('token'));
  await expect(read).rejects.toMatchObject({ code: 'unavailable' });
});

test('a process that is among its seeds serves alone', async () => {
  const apps = new SimApps('', 1n, { seedsOf: () => ['a', 'b'] });
  await apps.add('a');
  expect(await apps.within('a', (node) => node.store('revoked').get('token'))).toBeUndefined();
});

test('an isolated replica of two does not return a stale value', async () => {
  const apps = new SimApps('', 1n, { replaceMs: 2000 });
  for (const name of ['a', 'b', 'c']) await apps.add(name);
  const keys = Array.from({ length: 12 }, (_, at) => `key-${at}`);
  const setAll = (value: string) =>
    apps.within('a', (node) => Promise.all(keys.map((key) => node.store('prices', { replicas: 2 }).set(key, value))));
  for (const name of apps.names) await apps.within(name, async (node) => void node.store('prices', { replicas: 2 }));
  await apps.world.run({ forMs: 10_000 });
  await setAll('old');
  using _ = apps.world.net.partition(['a', 'b'], ['c']);
  await apps.world.run({ forMs: 40_000 });
  await setAll('new');
  const seen = await apps.within('c', (node) =>
    Promise.all(
      keys.map((key) =>
        node
          .store('prices', { replicas: 2 })
          .get(key)
          .catch(() => 'refused'),
      ),
    ),
  );
  expect(new Set(seen)).toEqual(new Set(['refused']));
});
