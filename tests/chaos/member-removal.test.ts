import { connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { expect, test, vi } from 'vitest';
import { ProcessCluster } from './process-cluster.ts';

const REMOVED = /n\d is stopping: it was permanently removed from the cluster/;

test('a removed member reports its removal and exits with 0, also after a restart', async () => {
  await using cluster = await ProcessCluster.start(3);
  using env = createNodeEnv({ log: { level: 'error' } });
  await using client = await connect({ env, endpoints: cluster.endpoints, timeoutMs: 20_000 });
  const leader = await cluster.untilLeader();
  // A member can be removed only while a majority of the others is up.
  for (const node of cluster.nodes) {
    while ((await cluster.status(node))?.leader !== leader.name)
      await new Promise((resolve) => setTimeout(resolve, 50));
  }
  const gone = cluster.nodes.find((node) => node !== leader)!;
  const member = (await client.cluster.members()).find(({ name }) => name === gone.name)!;
  // Retry, because on a busy machine the leader may briefly consider the other members unhealthy.
  await vi.waitFor(() => client.cluster.removeMember(member.id), { timeout: 60_000, interval: 200 });
  expect(await cluster.exitOf(gone)).toBe(0);
  expect(gone.output).toMatch(REMOVED);

  gone.output = '';
  cluster.spawn(gone);
  expect(await cluster.exitOf(gone)).toBe(0);
  expect(gone.output).toMatch(REMOVED);
  await client.put('the others', 'go on');
}, 240_000);
