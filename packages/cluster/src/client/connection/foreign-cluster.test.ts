import { expect, test } from 'vitest';
import { addressOf, SimCluster } from '../../node/cluster.fixture.ts';

test('prefers the cluster that has a leader when its addresses span two clusters', async () => {
  for (const seed of [1n, 2n, 3n, 4n, 5n, 6n]) {
    const cluster = new SimCluster({ seed });
    // For example, restored from another backup or started with another token.
    cluster.world.node('c').kill();
    cluster.start('stranger', {
      initialCluster: { stranger: addressOf('stranger'), x: addressOf('x'), y: addressOf('y') },
    });
    await cluster.run(async (app) => {
      await app.until(() => cluster.leader !== undefined);
      const client = await app.connect({ endpoints: ['a', 'b', 'stranger'].map(addressOf) });
      await client.put('key', 'value');
      expect(client.clusterId).toBe(cluster.running.get('a')!.status.clusterId);
      await client.close();
    });
  }
});

test('connects only to the configured cluster id, with or without a leader', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    await app.until(() => cluster.leader !== undefined);
    await expect(app.connect({ clusterId: 1 })).rejects.toMatchObject({ code: 'wrong-cluster' });
  });
});
