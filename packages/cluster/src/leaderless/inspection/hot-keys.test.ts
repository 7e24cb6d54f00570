import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';
import { asked } from '../testing/inspect.fixture.ts';

/** Reads each key at the given rate per second, for ten seconds. */
async function reading(apps: SimApps, rates: Readonly<Record<string, number>>): Promise<void> {
  for (let tenth = 0; tenth < 100; tenth++) {
    await apps.within('a', async (node) => {
      const names = node.store('names');
      for (const [key, rate] of Object.entries(rates)) for (let i = 0; i < rate / 10; i++) await names.get(key);
    });
    await apps.world.run({ forMs: 100 });
  }
}

test('the most used keys are reported with their rates, and hot ones are flagged', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await reading(apps, { ann: 5000, ben: 500, bob: 50 });
  const { perSecond, keys } = await asked(apps, { ask: 'hot' });
  expect(Math.abs(perSecond / 5550 - 1)).toBeLessThan(0.1);
  expect(keys.map(({ key }) => key)).toEqual(['ann', 'ben', 'bob']);
  expect(Math.abs(keys[0]!.readsPerSecond / 5000 - 1)).toBeLessThan(0.1);
  expect(keys.map(({ isHot }) => isHot)).toEqual([true, true, false]);
  const { hotKeys, hottestPerSecond } = apps.node('a').figures;
  expect(hotKeys).toBe(2);
  expect(hottestPerSecond / keys[0]!.readsPerSecond).toBeCloseTo(1, 2);
  await apps.world.run({ forMs: 30_000 });
  expect(await asked(apps, { ask: 'hot' })).toEqual({ perSecond: 0, keys: [] });
});

test('each operation is counted once under its key, for all store types', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await apps.within('a', async (node) => {
    await node.store('visits', { type: 'counter' }).add('1:x');
    await node.store('sessions', { type: 'expiring' }).set('ann', 1);
    await node.store('sessions', { type: 'expiring' }).get('ann');
    await node.cells('redis').edit('n', (edit) => edit.set('', new Uint8Array(1)));
    node.cells('redis').read('n');
    node.cells('redis').get('m');
    await node.store('kept', { replicas: 1 }).set(7 as never, 'seven');
  });
  const { keys } = await asked(apps, { ask: 'hot' });
  const shown = keys.map(({ store, key, readsPerSecond: reads, writesPerSecond: writes }) => {
    return `${store} ${key} ${reads > 0 ? 'read' : ''} ${writes > 0 ? 'written' : ''}`;
  });
  expect(shown.filter((line) => !line.startsWith('quorate/')).sort()).toEqual([
    'kept 7  written',
    'redis m read ',
    'redis n  written',
    'sessions ann read written',
    'visits 1:x  written',
  ]);
});
