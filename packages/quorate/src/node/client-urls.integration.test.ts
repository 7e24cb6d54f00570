import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startNode } from './start.ts';

test('a node on an IPv6 address publishes its client URL with brackets', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
  onTestFinished(() => rm(dataDir, { recursive: true }));
  // Port 0 would not be published. This one is below the ephemeral range, and unused by other tests.
  const etcdPort = 7947;
  const settings = { name: 'a', dataDir, host: '::1', port: 0, etcdPort, logLevel: 'error' } as const;
  await using node = await startNode({ ...settings, initialCluster: { a: '[::1]:1' } });
  await using client = await node.client();
  const urls = async () => (await client.cluster.members())[0]?.clientUrls;
  await expect.poll(urls, { timeout: 30_000 }).toEqual([`http://[::1]:${etcdPort}`]);
});
