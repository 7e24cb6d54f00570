import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, expect, test } from 'vitest';
import { ProcessCluster, type ProcessNode } from './process-cluster.ts';
import { quorate } from './quorate-command.ts';

const env = createNodeEnv({ log: { level: 'error' } });
afterAll(() => env[Symbol.dispose]());
const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  for (const end = performance.now() + 20_000; performance.now() < end; await pause(50)) if (await holds()) return;
  throw new Error(`never: ${what}`);
}

test('recover turns one survivor of three into a new cluster that rejects old members and accepts new ones', async () => {
  await using cluster = await ProcessCluster.start(3);
  const survivor = await cluster.untilLeader(3);
  const [lost, back] = cluster.nodes.filter((node) => node !== survivor) as [ProcessNode, ProcessNode];
  const address = `127.0.0.1:${survivor.port}`;
  let lease = 0;
  {
    await using client = await connect({ env, endpoints: [address], timeoutMs: 20_000 });
    lease = (await client.lease(600)).id;
    for (let i = 0; i < 100; i++) await client.put(`k${i % 50}`, `${i}`, i === 99 ? { lease } : {});
    await Promise.all([cluster.kill(lost), cluster.kill(back)]);
    // This write reaches the survivor's log, but its outcome is unknown.
    await expect(client.put('in-doubt', 'yes', { timeoutMs: 300 })).rejects.toMatchObject({ outcome: 'unknown' });
  }
  rmSync(lost.dataDir, { recursive: true });
  await until('no leader', async () => (await cluster.status(survivor))?.leader === null);

  const file = join(cluster.directory, 'state.snapshot');
  const saved = await quorate(['snapshot', 'save', file, '--serializable', '--endpoints', address]);
  expect(`${saved.status} ${saved.err}`).toBe('0 ');
  expect((await quorate(['snapshot', 'status', file])).out).toMatch(/^revision {2}101 /);

  const alone = ['--name', survivor.name, '--initial-cluster', `${survivor.name}=${address}`];
  const recover = () => quorate(['recover', ...alone, '--data-dir', survivor.dataDir]);
  expect((await recover()).err).toMatch(/is in use/);
  await cluster.kill(survivor);
  const recovered = await recover();
  expect(`${recovered.status} ${recovered.err}`).toBe('0 ');
  expect(recovered.out).toMatch(/revision 102, 1 leases.*may be missing: .*kept: the last \d+ entries/s);

  const { name, dataDir, port, httpPort, etcdPort } = survivor;
  const places = { name, dataDir, port, httpPort, etcdPort };
  writeFileSync(survivor.configFile, JSON.stringify({ ...places, initialCluster: { [name]: address } }));
  cluster.spawn(survivor);
  await using client = await connect({ env, endpoints: [address], timeoutMs: 20_000 });
  expect((await client.range({ prefix: 'k' })).count).toBe(50);
  expect(await client.get('in-doubt')).toMatchObject({ modRevision: 102 });
  expect((await client.get('k7', { revision: 50 }))?.modRevision).toBe(9);
  expect((await client.put('leased', 'yes', { lease })).revision).toBeGreaterThan(10 ** 15);

  cluster.spawn(back);
  await until('the old member is refused', () => /but the caller belongs to cluster/.test(back.output));
  await cluster.kill(back);
  const joining = {
    name: lost.name,
    dataDir: lost.dataDir,
    port: lost.port,
    httpPort: 0,
    etcdPort: 0,
    join: [address],
  };
  writeFileSync(lost.configFile, JSON.stringify(joining));
  cluster.spawn(lost);
  await until('a new member votes', async () =>
    (await client.cluster.members()).some((member) => member.name === lost.name && !member.isLearner),
  );
}, 240_000);
