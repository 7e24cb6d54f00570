import { expect, test } from 'vitest';
import { type App, addressOf, SimCluster } from '../../node/cluster.fixture.ts';
import type { CompactedError } from '../../protocol/errors.ts';
import { type Client, connect } from '../client.ts';
import { toText } from '../keys.ts';

/** Restarts all nodes with empty disks. */
async function beginAnew(app: App, clients: readonly Client[]): Promise<void> {
  const { cluster } = app;
  for (const name of cluster.names) cluster.world.node(name).kill();
  const config = { initialCluster: cluster.founders, dataDirectory: '/empty' };
  for (const name of cluster.names) cluster.start(name, config);
  await app.until(() => cluster.leader !== undefined);
  // Skip the write that finds its connection closed: its outcome is unknown.
  await Promise.all(clients.map((client) => client.get('a')));
}

const scenario = (name: string, run: (app: App, client: Client) => Promise<void>): void => {
  test(name, async () => {
    const cluster = new SimCluster();
    await cluster.run(async (app) => run(app, await app.connect({ timeoutMs: 20_000 })));
  });
};

scenario('ends a watch with a resume revision when the cluster restarts empty', async (app, client) => {
  for (let i = 0; i < 100; i++) await client.put('config', String(i));
  const watcher = client.watch('config');
  await watcher.started;
  const ended = watcher.next().catch((error: unknown) => error);
  await beginAnew(app, [client]);
  await client.put('config', 'new');
  const error = (await ended) as CompactedError;
  expect(error).toMatchObject({ code: 'compacted', requestedRevision: 102 });
  const again = client.watch('config', { fromRevision: error.compactRevision });
  expect(toText((await again.next()).value!.events[0]!.kv.value)).toBe('new');
});

scenario('ends a lease when the cluster restarts empty', async (app, client) => {
  await client.put('a', '1');
  const lease = await client.lease(600);
  await beginAnew(app, [client]);
  await client.put('a', '2');
  await app.sleep(1000);
  expect(lease.alive).toBe(false);
});

scenario('keeps following settings when the cluster restarts empty', async (app, client) => {
  const shop = await client.settings('shop', { color: 'green', discount: 0 });
  for (let i = 1; i <= 50; i++) await shop.set({ discount: i });
  await shop.set({ color: 'blue' });
  await beginAnew(app, [client]);
  await app.until(() => shop.values.color === 'green' && shop.values.discount === 0);
  await client.put('shop/color', 'red');
  await app.until(() => shop.values.color === 'red');
  await shop.set({ discount: 7 });
  expect(shop.values).toEqual({ color: 'red', discount: 7 });
});

scenario(
  'does not deduplicate a write against that of another client when the cluster restarts empty',
  async (app, client) => {
    const write = async (by: Client, times: number): Promise<void> => {
      for (let i = 0; i < times; i++) await by.put('a', String(i));
    };
    await write(client, 30);
    const { world, names } = app.cluster;
    const cut = world.net.partition(['app'], names);
    for (const name of names) world.net.resetConnections('app', name);
    await app.sleep(100);
    await beginAnew(app, []);
    const other = world.node('other');
    other.start(() => {});
    // The second client gets the session id of the first and reaches the same sequence number.
    await other.call(async (env) => write(await connect({ env, endpoints: names.map(addressOf) }), 31));
    cut[Symbol.dispose]();
    for (let i = 0; i < 40; i++) {
      await client.put('b', `new ${i}`);
      expect(toText((await client.get('b'))!.value)).toBe(`new ${i}`);
    }
  },
);

scenario('resumes a watch when the cluster was only unreachable', async (app, client) => {
  await client.put('a', '1');
  const watcher = client.watch('a');
  await watcher.started;
  const { cluster } = app;
  for (const name of cluster.names) cluster.world.node(name).kill();
  for (const name of cluster.names) cluster.world.node(name).start();
  await client.put('a', '2');
  expect(toText((await watcher.next()).value!.events[0]!.kv.value)).toBe('2');
});
