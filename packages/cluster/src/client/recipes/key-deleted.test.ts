import { expect, test } from 'vitest';
import { type App, SimCluster } from '../../node/cluster.fixture.ts';
import type { Client } from '../index.ts';

const scenario = (name: string, run: (app: App, holder: Client, other: Client) => Promise<void>): void => {
  test(name, async () => {
    await new SimCluster().run(async (app) => run(app, await app.connect(), await app.connect()));
  });
};

const LOST = { code: 'lease-lost' };

scenario('notifies a holder when another client deletes its key', async (app, holder, other) => {
  const lease = await holder.lease(3600);
  const held = [
    await holder.lock('all/lock', { ttlSeconds: 3600 }),
    await holder.lock('all/shared', { lease }),
    await holder.election('all/office').campaign('a', { ttlSeconds: 3600 }),
    await holder.semaphore('all/permits', 2).acquire({ ttlSeconds: 3600 }),
  ];
  const signals = held.map(({ signal }) => signal);
  await app.sleep(50);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, false, false]);
  await other.delete({ prefix: 'all/' });
  await app.sleep(50);
  expect(signals.map(({ reason }) => reason)).toMatchObject([LOST, LOST, LOST, LOST]);
  for (const holding of held) expect(() => holding.assertHeld()).toThrow(expect.objectContaining(LOST));
  for (const holding of held) await holding.release();
  // Leases that the recipes created are revoked. The caller's lease stays.
  expect(await other.cluster.leases()).toEqual([lease.id]);
  expect(lease.alive).toBe(true);
});

scenario('aborts a signal that is first read after the loss', async (app, holder, other) => {
  const lock = await holder.lock('jobs');
  await other.delete(lock.key);
  const { revision } = await other.put('a', '1');
  await other.compact(revision);
  expect(lock.signal.aborted).toBe(false);
  await app.sleep(50);
  expect(lock.signal.reason).toMatchObject(LOST);
});

scenario('a partitioned holder is unaffected by compaction', async (app, holder, other) => {
  const lock = await holder.lock('jobs', { ttlSeconds: 60 });
  expect(lock.signal.aborted).toBe(false);
  await app.sleep(50);
  const { world, names } = app.cluster;
  for (const name of names) world.net.resetConnections('app', name);
  const { revision } = await other.put('a', '1');
  await other.compact(revision);
  await app.sleep(1000);
  expect(lock.signal.aborted).toBe(false);
  await other.delete(lock.key);
  await app.sleep(50);
  expect(lock.signal.reason).toMatchObject(LOST);
});
