import { expect, test, vi } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';
import { Roster } from './roster.ts';

test('a large room causes no work for subscribers when a process joins, and empties when its own process stops', async () => {
  const apps = new SimApps('ab');
  await apps.untilAllMet();
  let present = 0;
  apps.begin('b', async (node) => {
    for await (const { joined, left } of node.presence('hall')) present += joined.length - left.length;
  });
  await apps.within('a', (node) =>
    Promise.all(Array.from({ length: 2100 }, (_, i) => node.presence('hall').join(`${i}`))),
  );
  await apps.world.run({ forMs: 1000 });
  using note = vi.spyOn(Roster.prototype, 'note');
  await apps.add('c');
  expect([present, note.mock.calls.length]).toEqual([2100, 0]);
  await apps.within('a', (node) => node.stop());
  await apps.world.run({ forMs: 500 });
  expect(present).toBe(0);
});
