import { expect, test } from 'vitest';
import { SimCluster } from '../cluster.fixture.ts';

test('stops waiting for requests forwarded to a silent leader once a new one is elected', async () => {
  for (const seed of [1n, 2n, 3n]) {
    const cluster = new SimCluster({ seed });
    await cluster.run(async (app) => {
      await app.until(() => cluster.leader !== undefined);
      const leader = cluster.leader!;
      const [follower] = cluster.others(leader);
      const { core } = cluster.running.get(follower!)!;
      const key = new TextEncoder().encode('key');
      const put = (): Promise<string> =>
        cluster.world.node(follower!).call(async () => {
          const outcome = core.write({ kind: 'put', key, value: key });
          return outcome.then(
            () => 'applied',
            (error) => `${error.code}, ${error.outcome}`,
          );
        });
      expect(await put()).toBe('applied');
      const lease = await cluster.world
        .node(follower!)
        .call(() => core.write({ kind: 'lease-grant', id: 0, ttlSeconds: 60 }));
      cluster.world.net.partition([leader], cluster.others(leader));
      const cutAt = app.env.clock.monotonic();
      const renewed = cluster.world.node(follower!).call(() => core.keepAlive(lease.id));
      expect(await put()).toBe('leader-changed, unknown');
      expect(await put()).toBe('applied');
      expect(await renewed).toMatchObject({ ttlSeconds: 60 });
      expect(app.env.clock.monotonic() - cutAt).toBeLessThan(1300);
    });
  }
});

test('reads and renewals move to the new leader when the old one is partitioned from its peers only', async () => {
  for (const seed of [1n, 2n, 3n]) {
    const cluster = new SimCluster({ seed });
    await cluster.run(async (app) => {
      const [reader, holder] = [await app.connect(), await app.connect()];
      await reader.put('key', 'value');
      const lease = await holder.lease(4);
      // Wait until just before the next renewal.
      await app.sleep(1250);
      const leader = cluster.leader!;
      cluster.world.net.partition([leader], cluster.others(leader));
      const cutAt = app.env.clock.monotonic();
      await reader.get('key');
      expect(app.env.clock.monotonic() - cutAt).toBeLessThan(2000);
      await app.sleep(6000);
      expect(lease.signal.aborted).toBe(false);
    });
  }
});
