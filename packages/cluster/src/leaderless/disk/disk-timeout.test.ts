import { sleep } from '@quorate/env/async';
import { expect, test } from 'vitest';
import { SimApps } from '../testing/apps.fixture.ts';

test.each([
  [500, 500],
  [undefined, 30_000],
])(
  'with timeoutMs %s, a write to a hanging disk rejects with an unknown outcome after %i ms',
  async (timeoutMs, ms) => {
    const apps = new SimApps('a', 1n, { onDisk: true });
    await apps.untilAllMet();
    for (const kind of ['write', 'sync'] as const) apps.world.node('a').disk.stall(kind);
    await expect(apps.within('a', (node) => node.store('carts').set('ann', 1, { timeoutMs }))).rejects.toMatchObject({
      outcome: 'unknown',
      message: expect.stringContaining(`not responded within ${ms} ms`),
    });
    await apps.world.run({ forMs: 1000 });
    expect(await apps.within('a', async (node) => node.isDiskSilent)).toBe(timeoutMs === undefined);
  },
);

test('a stopping process waits for its writes to be acknowledged by peers with slower disks', async () => {
  const apps = new SimApps('ab', 1n, { onDisk: true });
  await apps.untilAllMet();
  const disk = apps.disks.get('b')!;
  const slow = apps.world.node('b').call((env) => sleep(env, 1000));
  disk.written = () => slow;
  const ends = await apps.within('a', (node) =>
    Promise.allSettled([node.store('carts').set('ann', 1, { copies: 2 }), node.stop()]),
  );
  expect(ends.map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled']);
});

test('with replicas, a write that needs a hanging disk has an unknown outcome, and does not block the next call', async () => {
  const apps = new SimApps('a', 1n, { onDisk: true });
  await apps.untilAllMet();
  const set = (value: number) => apps.within('a', (node) => node.store('carts', { replicas: 1 }).set('ann', value));
  await set(1);
  for (const kind of ['write', 'sync'] as const) apps.world.node('a').disk.stall(kind);
  for (const value of [2, 3]) await expect(set(value)).rejects.toMatchObject({ outcome: 'unknown' });
});
