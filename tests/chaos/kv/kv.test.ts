import { expect, test } from 'vitest';
import { ProcessCluster } from '../process-cluster.ts';
import { quorate } from '../quorate-command.ts';
import { KvWorkloads, pause } from './workloads.ts';

test('transactions on lmdb stay strictly serializable through kill -9, a pause, a merge and a full restart', async () => {
  await using cluster = await ProcessCluster.start(3, { kvStorage: 'lmdb' });
  await using load = new KvWorkloads();
  const client = await load.start(cluster.endpoints);
  const ranges = (...args: string[]) => quorate(['ranges', ...args, '--endpoints', cluster.endpoints.join()]);
  const oracle = async () => {
    const { directoryLeader } = await client.ranges.status();
    return cluster.nodes.find(({ name }) => name === directoryLeader)!;
  };

  await load.progress();
  const killed = await oracle();
  await cluster.kill(killed);
  await load.progress();
  cluster.spawn(killed);
  await cluster.untilLeader(3);

  const paused = await oracle();
  paused.child!.kill('SIGSTOP');
  await pause(2000);
  paused.child!.kill('SIGCONT');
  await load.progress();

  expect(await ranges('merge', '["lists",4]')).toMatchObject({ status: 0 });
  await Promise.all(cluster.nodes.map((node) => cluster.kill(node)));
  for (const node of cluster.nodes) cluster.spawn(node);
  await load.progress();

  expect(await load.finish()).toBe('');
  expect((await ranges()).out).toMatch(/^\d+ +\S*accounts\S*4\S* +n\d +n1,n2,n3 /m);
  const metrics = await (await fetch(`http://127.0.0.1:${killed.httpPort}/metrics`)).text();
  expect(metrics).toMatch(/^quorate_kv_replicas [34]$/m);
}, 180_000);
