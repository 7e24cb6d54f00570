import { expect, test } from 'vitest';
import { SimCluster } from './cluster.fixture.ts';

test('counts leader changes and writes that failed for lack of a leader', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    const client = await app.connect();
    await client.put('a', '1');
    const first = cluster.leader!;
    const [name, other] = cluster.others(first);
    const node = cluster.running.get(name!)!;
    const before = node.status;
    expect(before).toMatchObject({ leaderChanges: 1, writesFailed: 0, writesPending: 0 });
    cluster.world.node(first).kill();
    await app.until(() => cluster.leader !== undefined);
    await client.put('a', '2');
    const { leaderChanges } = node.status;
    expect(leaderChanges).toBeGreaterThan(before.leaderChanges!);

    cluster.world.node(other!).kill();
    await app.sleep(2000);
    const write = cluster.world
      .node(name!)
      .call(() => node.core.write({ kind: 'compact', revision: 1 }, { timeoutMs: 1000 }));
    await expect(write).rejects.toMatchObject({ code: 'no-leader' });
    expect(node.status.writesFailed).toBeGreaterThan(0);
    expect(node.status.leaderChanges).toBe(leaderChanges);
  });
});

test('measures log and peer latency, and counts failed sends to an unreachable peer', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    const client = await app.connect();
    await client.put('a', '1');
    await app.sleep(6000);
    const { core } = cluster.running.get(cluster.leader!)!;
    const { logWrites, members } = core.measured!;
    expect(logWrites.counts.some((count) => count > 0)).toBe(true);
    expect(members.map(({ unsent }) => unsent)).toEqual([0, 0]);
    for (const { roundTrips } of members) expect(roundTrips.sumSeconds).toBeGreaterThan(0);
    const [gone] = cluster.others(cluster.leader);
    cluster.world.node(gone!).kill();
    await app.sleep(3000);
    const unsent = core.measured!.members.map((member) => member.unsent);
    expect(unsent.filter((count) => count > 10)).toHaveLength(1);
  });
});
