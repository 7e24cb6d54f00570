import { connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { expect, test, vi } from 'vitest';
import { AcknowledgedWrites } from '../chaos/acknowledged-writes.ts';
import { ProcessCluster } from '../chaos/process-cluster.ts';

test('a real three-node cluster elects a new leader after SIGKILL and loses no acknowledged write', async () => {
  using env = createNodeEnv({ log: { level: 'error' } });
  await using cluster = await ProcessCluster.start(3);
  await using client = await connect({ env, endpoints: cluster.endpoints });
  const writes = new AcknowledgedWrites();
  const waitForWrites = (count: number): Promise<void> =>
    vi.waitFor(() => expect(writes.count).toBeGreaterThan(count), 30_000);

  const leader = await cluster.untilLeader(3);
  writes.start(client, 8);
  await waitForWrites(100);
  await cluster.kill(leader);
  await waitForWrites(writes.count + 100);
  await writes.stop();

  expect((await cluster.untilLeader()).name).not.toBe(leader.name);
  expect(await writes.lost(client)).toEqual([]);
});
