import { expect, test } from 'vitest';
import { SimCluster } from '../../node/cluster.fixture.ts';

test('the history of a repeatedly overwritten key does not fill the quota', async () => {
  const cluster = new SimCluster({ config: { quotaBytes: 40_000 } });
  await cluster.run(async (app) => {
    const client = await app.connect();
    for (let i = 0; i < 40; i++) {
      await Promise.all(Array.from({ length: 10 }, () => client.put('counter', new Uint8Array(300))));
    }
    const { alarms, sizeBytes, compactRevision, revision } = await client.cluster.status();
    expect(alarms).toEqual([]);
    expect(sizeBytes).toBeLessThan(40_000);
    // It compacts no more than necessary.
    expect(revision - compactRevision).toBeGreaterThan(20);
  });
});

test('compacts history older than the retention period, even without new writes', async () => {
  const cluster = new SimCluster({ config: { history: { keepMs: 10_000 } } });
  await cluster.run(async (app) => {
    const client = await app.connect();
    const { revision: first } = await client.put('a', '1');
    const { revision } = await client.put('a', '2');
    await app.sleep(8000);
    expect((await client.get('a', { revision: first }))?.version).toBe(1);
    await app.sleep(4000);
    await expect(client.get('a', { revision: first })).rejects.toMatchObject({ code: 'compacted' });
    expect((await client.get('a', { revision }))?.version).toBe(2);
  });
});

test('a new leader knows the age of the history', async () => {
  const cluster = new SimCluster({ config: { history: { keepMs: 10_000 } } });
  const leader = await cluster.untilLeader();
  await cluster.run(async (app) => {
    const client = await app.connect();
    const { revision: first } = await client.put('a', '1');
    await client.put('a', '2');
    await app.sleep(8000);
    cluster.world.node(leader).kill();
    await app.sleep(4000);
    await expect(client.get('a', { revision: first })).rejects.toMatchObject({ code: 'compacted' });
  });
});

test('retains the configured number of revisions', async () => {
  const cluster = new SimCluster({ config: { history: { keepRevisions: 50 } } });
  await cluster.run(async (app) => {
    const client = await app.connect();
    for (let i = 0; i < 200; i++) await client.put('a', '1');
    const { compactRevision, revision } = await client.cluster.status();
    expect(revision - compactRevision).toBeGreaterThanOrEqual(50);
    expect(revision - compactRevision).toBeLessThanOrEqual(56);
  });
});

test('an idle watch survives a reconnect although its start revision is compacted', async () => {
  const cluster = new SimCluster({ config: { history: { keepRevisions: 50 } } });
  await cluster.run(async (app) => {
    const client = await app.connect();
    const watcher = client.watch('quiet');
    await watcher.started;
    for (let i = 0; i < 30; i++) {
      for (let k = 0; k < 10; k++) await client.put('busy', '1');
      await app.sleep(1000);
    }
    for (const name of cluster.names) cluster.world.net.resetConnections('app', name);
    await client.put('quiet', '1');
    const { value } = await watcher.next();
    expect(value?.events).toHaveLength(1);
  });
});
