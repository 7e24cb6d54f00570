import { expect, test } from 'vitest';
import { put } from '../core/machine/machine.fixture.ts';
import { type App, SimCluster } from './cluster.fixture.ts';

/** Each deleted key takes one slice of 10 ms, so that a few keys take longer than an election timeout. */
const SLOW = { slices: { units: 9, pauseMs: 10 } };

async function withKeys(count: number, scenario: (app: App, leader: string) => Promise<void>): Promise<void> {
  const cluster = new SimCluster({ config: SLOW });
  const leader = await cluster.untilLeader();
  await cluster.run(async (app) => {
    await using client = await app.connect({ timeoutMs: 60_000 });
    await Promise.all(Array.from({ length: count }, (_, i) => client.put(`key/${i}`, 'v')));
    await scenario(app, leader);
  });
}

test('a delete that outlasts the election timeout and a TTL keeps the leader and renewed leases', () =>
  withKeys(400, async (app, leader) => {
    const { core } = app.cluster.running.get(leader)!;
    const onLeader = <T>(work: () => Promise<T>) => app.cluster.world.node(leader).call(work);
    const { term } = core.status.raft;
    await using client = await app.connect({ timeoutMs: 60_000 });
    const { id } = await onLeader(() => core.grantLease({ id: 0, ttlSeconds: 2 }));
    const startedAt = app.env.clock.monotonic();
    const deleting = client.delete({ prefix: 'key/' });
    await app.sleep(500);
    const renewed = await onLeader(() => core.keepAlive(id, { timeoutMs: 60_000 }));
    expect((await deleting).deleted).toBe(400);
    expect(app.env.clock.monotonic() - startedAt).toBeGreaterThan(3000);
    expect([renewed.ttlSeconds, core.status.raft.term]).toEqual([2, term]);
  }));

test('a write whose node stops while applying it has an unknown outcome', () =>
  withKeys(400, async (app, leader) => {
    const node = app.cluster.running.get(leader)!;
    const machine = app.cluster.world.node(leader);
    const key = new TextEncoder().encode('key/');
    const writes = machine.call(() =>
      Promise.allSettled([
        node.core.write(put('first')),
        node.core.write({ kind: 'delete-range', key, rangeEnd: new Uint8Array(1) }),
      ]),
    );
    await app.sleep(200);
    await machine.call(() => node.stop());
    expect(await writes).toMatchObject([{ status: 'fulfilled' }, { reason: { outcome: 'unknown' } }]);
  }));

test('writes keep their order while the size of a delete is being checked', () =>
  withKeys(50, async (app) => {
    await using client = await app.connect();
    const [deleted] = await Promise.all([
      client.delete({ prefix: 'key/' }, { previous: true }),
      client.put('key/1', 'w'),
    ]);
    expect(deleted.deleted).toBe(50);
    expect(await client.get('key/1')).toBeDefined();
  }));

test('a backlog of expired leases is revoked as fast as the cluster commits', async () => {
  const cluster = new SimCluster({ nodes: 1 });
  const leader = await cluster.untilLeader();
  await cluster.run(async (app) => {
    const { core } = cluster.running.get(leader)!;
    const machine = cluster.world.node(leader);
    await machine.call(() =>
      Promise.all(Array.from({ length: 6000 }, () => core.grantLease({ id: 0, ttlSeconds: 2 }))),
    );
    await app.sleep(2700);
    expect(await machine.call(() => core.leases())).toHaveLength(0);
  });
});
