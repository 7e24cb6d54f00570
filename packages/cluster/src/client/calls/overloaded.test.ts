import { expect, test } from 'vitest';
import { SimCluster } from '../../node/cluster.fixture.ts';

/** Makes the leader reject every further entry as overloaded. */
const BUSY = { applyBacklogBytesMax: -1 };

test('clients and nodes retry while the leader is overloaded', async () => {
  const cluster = new SimCluster({ config: { raft: BUSY } });
  await cluster.run(async (app) => {
    await app.until(() => cluster.leader !== undefined);
    const began = app.env.clock.monotonic();
    const client = await app.connect({ timeoutMs: 30_000 });
    const hasty = { timeoutMs: 2000 };
    await expect(client.put('a', '1', hasty)).rejects.toMatchObject({
      code: 'too-many-requests',
      outcome: 'not-applied',
    });
    expect(app.env.clock.monotonic() - began).toBeGreaterThanOrEqual(2000);
    const leader = cluster.leader!;
    const { core } = cluster.running.get(leader)!;
    const inside = cluster.world.node(leader).call(() => core.write({ kind: 'compact', revision: 1 }, hasty));
    await expect(inside).rejects.toMatchObject({ code: 'too-many-requests', outcome: 'not-applied' });
    await app.sleep(1);

    const patient = client.put('a', '2');
    for (const name of cluster.names) {
      cluster.world.node(name).kill();
      cluster.start(name, { initialCluster: cluster.founders, raft: {} });
    }
    await patient;
    expect((await client.get('a'))?.version).toBe(1);
  });
});
