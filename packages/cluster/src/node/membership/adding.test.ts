import { expect, test } from 'vitest';
import { toText } from '../../client/index.ts';
import { SimCluster } from '../cluster.fixture.ts';

test('concurrent additions count exactly once across a leader failure', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    const clients = await Promise.all([app.connect(), app.connect(), app.connect()]);
    const adding = Promise.all(clients.flatMap((client) => Array.from({ length: 100 }, () => client.add('visits'))));
    await app.sleep(20);
    cluster.world.node(cluster.leader!).kill();
    const sums = (await adding).map(({ value }) => value).sort((a, b) => a - b);
    expect(sums).toEqual(Array.from({ length: 300 }, (_, i) => i + 1));
    expect(toText((await clients[0]!.get('visits'))!.value)).toBe('300');
  });
});

test('the first addition in a cluster needs only a majority', async () => {
  const cluster = new SimCluster();
  await cluster.run(async (app) => {
    const client = await app.connect();
    const away = cluster.others(cluster.leader)[0]!;
    cluster.world.node(away).kill();
    await app.sleep(3000);
    expect((await client.add('visits')).value).toBe(1);
    expect((await client.add('visits', 10)).value).toBe(11);
  });
});

test('errors for an invalid addition name the method and argument', async () => {
  const cluster = new SimCluster({ nodes: 1 });
  await cluster.run(async (app) => {
    const client = await app.connect();
    await expect(client.add('visits', 0.5)).rejects.toThrow('by must be a whole number, not 0.5');
    await client.put('visits', 'many');
    await expect(client.add('visits')).rejects.toThrow(
      'add: the value of this key is no whole number: put one, or delete the key',
    );
  });
});
