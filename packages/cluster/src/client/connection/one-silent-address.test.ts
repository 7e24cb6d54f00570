import { expect, test } from 'vitest';
import { type App, SimCluster } from '../../node/cluster.fixture.ts';
import type { Client } from '../client.ts';

const scenario = (name: string, run: (app: App, cluster: SimCluster) => Promise<void>): void => {
  test(name, async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => {
      await app.until(() => cluster.leader !== undefined);
      await run(app, cluster);
    });
  });
};

/** Returns the latency of the slowest write. */
async function slowestPut(app: App, client: Client, times: number): Promise<number> {
  let slowest = 0;
  for (let i = 0; i < times; i++) {
    const from = app.env.clock.monotonic();
    await client.put('a', String(i));
    slowest = Math.max(slowest, app.env.clock.monotonic() - from);
    await app.sleep(50);
  }
  return slowest;
}

scenario('connects quickly, whichever addresses are unresponsive', async (app, cluster) => {
  for (const reachable of cluster.names) {
    const cut = app.cluster.world.net.partition(['app'], cluster.others(reachable));
    for (let i = 0; i < 10; i++) {
      const from = app.env.clock.monotonic();
      const client = await app.connect();
      expect(app.env.clock.monotonic() - from).toBeLessThan(1000);
      expect(client.server?.host).toBe(reachable);
      await client.close();
    }
    cut[Symbol.dispose]();
  }
});

scenario('writes with little delay through the only reachable node of three', async (app, cluster) => {
  const reachable = cluster.others(cluster.leader)[0]!;
  app.cluster.world.net.partition(['app'], cluster.others(reachable));
  const client = await app.connect({ endpoints: [`${reachable}:7410`] });
  expect(await slowestPut(app, client, 400)).toBeLessThan(300);
});

scenario('reconnects directly to the leader when it becomes reachable', async (app, cluster) => {
  const leader = cluster.leader!;
  const client = await app.connect();
  const cut = app.cluster.world.net.partition(['app'], [leader]);
  await slowestPut(app, client, 100);
  expect(client.server?.host).not.toBe(leader);
  cut[Symbol.dispose]();
  await slowestPut(app, client, 400);
  expect(client.server?.host).toBe(leader);
});
