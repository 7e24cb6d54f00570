import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test("for a gateway's keys, a diskless process does not count as a copy", async () => {
  const options = { onDisk: true };
  const apps = new SimApps('ab', 1n, options);
  options.onDisk = false;
  await apps.add('c');
  await apps.untilAllMet();
  const set = (): Promise<void> =>
    apps.within('a', (node) => node.cells('redis', { copies: 2 }).edit('k', (edit) => edit.set('s', Uint8Array.of(1))));
  await set();
  await apps.within('b', (node) => node.stop());
  await expect(set()).rejects.toThrow('1 of 2 processes have it');
  await apps.within('a', (node) => node.store('carts', { type: 'expiring', copies: 2 }).set('ann', 1));
});

test('retrying a delete that missed its quorum fails again', async () => {
  const apps = new SimApps('a');
  await apps.untilAllMet();
  await apps.within('a', async (node) => {
    const sessions = node.store('sessions', { type: 'expiring' });
    await sessions.set('ann', 1);
    for (const _ of [1, 2]) await expect(sessions.delete('ann', { copies: 2 })).rejects.toThrow('1 of 2 processes');
  });
});
