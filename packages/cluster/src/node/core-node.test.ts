import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { createNodeEnv } from '@quorate/env/node';
import { afterEach, expect, test } from 'vitest';
import { toText } from '../client/index.ts';
import { type CoreNode, startCoreNode } from './index.ts';

const undo: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const fn of undo.splice(0).reverse()) await fn();
});

async function single(dataDirectory?: string): Promise<CoreNode> {
  const env = createNodeEnv({ log: { level: 'error' } });
  const directory = dataDirectory ?? (await mkdtemp(`${tmpdir()}/quorate-node-`));
  undo.push(async () => env[Symbol.dispose]());
  if (dataDirectory === undefined) undo.push(() => rm(directory, { recursive: true, force: true }));
  const node = await startCoreNode(env, {
    name: 'a',
    dataDirectory: directory,
    listen: { host: '127.0.0.1', port: 0 },
    initialCluster: { a: '127.0.0.1:1' },
    raft: { electionTimeoutMs: 50, heartbeatIntervalMs: 10 },
  });
  undo.push(() => node.stop());
  return node;
}

test('a single node keeps its data across a restart', async () => {
  const directory = await mkdtemp(`${tmpdir()}/quorate-node-`);
  undo.push(() => rm(directory, { recursive: true, force: true }));
  const node = await single(directory);
  const client = await node.client();
  const { revision } = await client.put('greeting', 'hello');
  expect(toText((await client.get('greeting'))!.value)).toBe('hello');
  await client.close();
  await node.stop();
  const again = await single(directory);
  await using other = await again.client();
  const found = await other.get('greeting');
  expect(found).toMatchObject({ modRevision: revision, version: 1 });
  expect(toText(found!.value)).toBe('hello');
});

test('stopping a node rejects pending and later calls of its local clients', async () => {
  const node = await single();
  const client = await node.client();
  const closedBefore = await node.client();
  await closedBefore.close();
  const watcher = client.watch('config');
  await watcher.started;
  const watching = watcher.next();
  const lock = await client.lock('job');
  const waiting = client.lock('job');
  const ended = Promise.allSettled([watching, waiting]);
  await node.stop();
  const stopped = { status: 'rejected', reason: { code: 'stopped' } };
  expect(await ended).toMatchObject([stopped, stopped]);
  expect(lock.signal.aborted).toBe(true);
  const later = [client.put('a', '1'), client.get('a'), client.lease(10), client.cluster.status(), node.client()];
  expect(await Promise.allSettled(later)).toMatchObject(later.map(() => stopped));
  const core = [
    node.core.write({ kind: 'lease-revoke', id: 1 }),
    node.core.range({ kind: 'range', key: Uint8Array.of(1) }),
    node.core.keepAlive(1),
    node.core.leaseStatus(1),
    node.core.leases(),
    node.core.moveLeader(1),
  ];
  expect(await Promise.allSettled(core)).toMatchObject(core.map(() => stopped));
});

test('a founder whose port was in use can start in the same directory with another port', async () => {
  const { port } = (await single()).address;
  const dataDirectory = await mkdtemp(`${tmpdir()}/quorate-node-`);
  undo.push(() => rm(dataDirectory, { recursive: true, force: true }));
  const env = createNodeEnv({ log: { level: 'error' } });
  undo.push(async () => env[Symbol.dispose]());
  const start = (at: number, address: string): Promise<CoreNode> =>
    startCoreNode(env, {
      name: 'b',
      dataDirectory,
      listen: { host: '127.0.0.1', port: at },
      initialCluster: { b: address },
    });
  await expect(start(port, '127.0.0.1:1')).rejects.toMatchObject({ code: 'address-in-use' });
  const node = await start(0, '127.0.0.1:2');
  undo.push(() => node.stop());
  // After the first successful start, its identity no longer depends on the configured address.
  await node.stop();
  const again = await start(0, '127.0.0.1:1');
  undo.push(() => again.stop());
  expect(again.status).toMatchObject({ clusterId: node.status.clusterId, memberId: node.status.memberId });
});
