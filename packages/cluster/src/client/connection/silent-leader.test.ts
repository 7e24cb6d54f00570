import { expect, test } from 'vitest';
import { type App, SimCluster } from '../../node/cluster.fixture.ts';
import type { Client } from '../client.ts';

const scenario = (name: string, run: (app: App, cluster: SimCluster, leader: string) => Promise<void>): void => {
  test(name, async () => {
    for (const seed of [1n, 2n, 3n]) {
      const cluster = new SimCluster({ seed });
      await cluster.run(async (app) => {
        await app.until(() => cluster.leader !== undefined);
        await run(app, cluster, cluster.leader!);
      });
    }
  });
};

/** Measures the longest gap between completed writes during an event, with several writes always in flight. */
async function longestGap(app: App, client: Client, happen: () => Promise<void>): Promise<number> {
  const { clock } = app.env;
  let last = clock.monotonic();
  let longest = 0;
  let ends = false;
  const writers = Array.from({ length: 8 }, async (_, writer) => {
    while (!ends) {
      await client.put(`key ${writer}`, '');
      longest = Math.max(longest, clock.monotonic() - last);
      last = clock.monotonic();
      await app.sleep(5);
    }
  });
  await happen();
  ends = true;
  await Promise.all(writers);
  return longest;
}

/** The time to detect a silent leader, elect another and reconnect. */
const GAP_MAX_MS = 1000;

scenario('a partitioned leader delays clients by little more than an election', async (app, cluster, leader) => {
  const client = await app.connect();
  const gap = await longestGap(app, client, async () => {
    await app.sleep(300);
    cluster.world.net.partition([leader], ['app', ...cluster.others(leader)]);
    await app.sleep(3000);
  });
  expect(gap).toBeLessThan(GAP_MAX_MS);
});

scenario('a stopped leader causes no longer a delay, even with lock waiters', async (app, cluster, leader) => {
  const [one, two] = [await app.connect(), await app.connect()];
  const lock = await one.lock('job');
  const waiting = two.lock('job');
  await app.sleep(300);
  cluster.world.node(leader).pause(3000);
  const stoppedAt = app.env.clock.monotonic();
  await lock.release();
  await (await waiting).release();
  expect(app.env.clock.monotonic() - stoppedAt).toBeLessThan(GAP_MAX_MS);
});

scenario('stays with a busy leader without querying other servers', async (app, cluster, leader) => {
  let dialled = 0;
  const client = await app.connect({
    endpoints: [`${leader}:7410`],
    dial: (to, handler) => {
      dialled += 1;
      return app.env.net.connect(to, handler);
    },
  });
  await longestGap(app, client, async () => {
    for (let times = 0; times < 20; times++) {
      cluster.world.node(leader).pause(200);
      await app.sleep(400);
    }
  });
  expect(dialled).toBe(1);
  expect(cluster.leader).toBe(leader);
});

for (const [whose, writes] of [
  ['only watches', false],
  ['has found the next leader', true],
] as const)
  scenario(
    `a watch does not return to the partitioned server that ended it, for a client that ${whose}`,
    async (app, cluster, leader) => {
      const clients = await Promise.all(Array.from({ length: 8 }, () => app.connect()));
      for (const client of clients) await client.put('other', '');
      const watchers = clients.map((client) => client.watch('key'));
      await Promise.all(watchers.map((watcher) => watcher.started));
      cluster.world.net.partition([leader], cluster.others(leader));
      await app.sleep(2000);
      if (writes) await Promise.all(clients.map((client) => client.put('other', '')));
      await app.sleep(2500);
      await (await app.connect()).put('key', '');
      const putAt = app.env.clock.monotonic();
      await Promise.all(watchers.map((watcher) => watcher.next()));
      expect(app.env.clock.monotonic() - putAt).toBeLessThan(100);
    },
  );
