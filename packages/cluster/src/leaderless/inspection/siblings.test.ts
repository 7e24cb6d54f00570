import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test('keys with concurrent values are reported', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  const cut = apps.world.net.partition(['a'], ['b']);
  for (const name of ['a', 'b'])
    await apps.within(name, (node) => node.store('colours').set('ann', `chosen at ${name}`));
  const a = apps.node('a');
  expect(a.ask({ ask: 'siblings' })).toEqual([]);
  cut[Symbol.dispose]();
  await apps.world.run({ forMs: 15_000 });
  const siblings = a.ask({ ask: 'siblings' });
  expect(siblings).toEqual([{ store: 'colours', key: 'ann', values: expect.any(Array) }]);
  expect(siblings[0]!.values.toSorted()).toEqual(['"chosen at a"', '"chosen at b"']);
  await apps.within('a', (node) => node.store('colours').set('ann', 'red'));
  expect(a.ask({ ask: 'siblings' })).toEqual([]);
});

test('a large store is scanned over several calls, and the last result is kept until the next scan completes', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await apps.within('a', (node) =>
    Promise.all(Array.from({ length: 12_000 }, (_, i) => node.store('many').set(`${i}`, i))),
  );
  for (let i = 0; i < 3; i++) expect(apps.node('a').ask({ ask: 'siblings' })).toEqual([]);
});
