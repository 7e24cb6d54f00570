import { expect, test } from 'vitest';
import { SimCluster } from './cluster.fixture.ts';

test('a stopping node releases what its local clients hold, and rejects their waits once stopped', async () => {
  const cluster = new SimCluster();
  await cluster.untilLeader();
  const node = cluster.running.get('a')!;
  const machine = cluster.world.node('a');
  const heard: string[] = [];
  const client = await cluster.world.settle(machine.call(() => node.client()));
  const note = (what: string, waited: Promise<unknown>): void => {
    waited.catch((error) => heard.push(`${what}: ${error.code}`));
  };
  const lock = await cluster.world.settle(machine.call(() => client.lock('job', { ttlSeconds: 60 })));
  await cluster.run(async (app) => {
    const other = await app.connect();
    await other.lock('taken', { ttlSeconds: 600 });
    await machine.call(async () => {
      note('lock', client.lock('taken'));
      note('own lock', client.lock('job'));
      note('barrier', client.doubleBarrier('phase', 2).enter());
    });
    const next = other.lock('job');
    await app.sleep(100);
    const stopping = machine.call(async () => {
      const stopped = node.stop();
      note('late lock', client.lock('late'));
      await stopped;
      heard.push('stopped');
    });
    const askedAt = app.env.clock.monotonic();
    await next;
    expect(app.env.clock.monotonic() - askedAt).toBeLessThan(500);
    expect(lock.signal.reason).toMatchObject({ code: 'lease-lost' });
    await stopping;
    await app.sleep(5000);
    expect(heard[0]).toBe('stopped');
    expect(heard.slice(1).sort()).toEqual(
      ['barrier', 'late lock', 'lock', 'own lock'].map((what) => `${what}: stopped`),
    );
    expect((await other.range({ prefix: 'phase/' })).count).toBe(0);
    expect(await other.cluster.leases()).toHaveLength(2);
  });
});
