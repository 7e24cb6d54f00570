/** Tests partition ownership when a real cluster node shares data with application processes. */
import { setTimeout as pause } from 'node:timers/promises';
import { startNode } from 'quorate';
import { expect, test, vi } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { ProcessCluster } from '../process-cluster.ts';
import { quorate } from '../quorate-command.ts';

const POLLING = { timeout: 40_000, interval: 200 };

test('the Raft cluster commits ownership; while it is down, stores keep working and partitions do not move', async () => {
  const ports = await freePorts(4);
  const seeds = ports.map((port) => `127.0.0.1:${port}`);
  await using cluster = await ProcessCluster.prepare(1, { dataPort: ports[0], dataSeeds: seeds });
  const core = cluster.nodes[0]!;
  cluster.spawn(core);
  await cluster.untilLeader();
  const start = (at: number) =>
    startNode({ core: false, port: ports[at], seeds, replaceMs: 30_000, logLevel: 'error' });
  await using a = await start(1);
  await using b = await start(2);
  await Promise.all([a.ready({ members: 3 }), b.ready({ members: 3 })]);
  const [here, there] = [a.store('names', { replicas: 2 }), b.store('names', { replicas: 2 })];
  await here.set('ann', 'Ann', { timeoutMs: POLLING.timeout });
  const { out } = await quorate(['ring', '--endpoints', a.address]);
  expect(out).toContain('committed by the core: 128 of 128 partitions');

  await cluster.kill(core);
  await using c = await start(3);
  const late = c.store('names', { replicas: 2 });
  await there.set('bob', 'Bob');
  expect(await late.get('bob')).toBe('Bob');
  // Without a Raft cluster, the new process would have received its partitions by now.
  await pause(3000);
  expect(c.figures()).toMatchObject({ partitions: 0, partitionsMoving: 0 });

  cluster.spawn(core);
  await vi.waitFor(() => expect(c.figures().partitions).toBeGreaterThan(80), POLLING);
  expect(await late.get('ann')).toBe('Ann');
  await Promise.all([a.stop(), b.stop(), c.stop()]);
});
