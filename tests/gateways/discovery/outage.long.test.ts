import { setTimeout as pause } from 'node:timers/promises';
import { connect } from 'quorate';
import { quorate } from 'quorate/engines/quorate';
import { services } from 'quorate/services';
import { expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { eventually, HOST, scratchDirectory, startDiscoveryNode } from './node.fixture.ts';

const TTL_MS = 5000;

test('DNS lists a leased instance after an outage that outlasts its lease, and drops it when it dies', async () => {
  const [port] = (await freePorts(1)) as [number];
  const settings = { port, dataDir: scratchDirectory(), initialCluster: { one: `${HOST}:${port}` } };
  const before = await startDiscoveryNode(settings);
  await using client = await connect(`${HOST}:${port}`);
  await using shared = quorate(client);
  await services(shared).register('orders', { address: HOST, port: 3000, ttlMs: TTL_MS, drainMs: 0 });
  await before.node.stop();
  await pause(TTL_MS * 1.2);
  const { resolver } = await startDiscoveryNode(settings);
  const resolve = () => resolver.resolve4('orders.service.consul');
  for (const until = performance.now() + TTL_MS * 2; performance.now() < until; await pause(10))
    expect(await resolve()).toEqual([HOST]);
  await client.close();
  await eventually(() => expect(resolve()).rejects.toMatchObject({ code: 'ENODATA' }));
});
