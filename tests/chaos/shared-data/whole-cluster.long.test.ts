/** Follows the manual's procedures with real processes on `lmdb`, while all three stores are written. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { Redis } from 'ioredis';
import { expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { pause } from '../kv/workloads.ts';
import { ProcessCluster, type ProcessNode } from '../process-cluster.ts';
import { quorate } from '../quorate-command.ts';

const BULK_KEYS = 1500;

/** Three members with every store. The CRDT stores are reached through the Redis port, which waits for two copies. */
class WholeCluster implements AsyncDisposable {
  readonly processes: ProcessCluster;
  readonly redisPorts: readonly number[];

  private constructor(processes: ProcessCluster, redisPorts: readonly number[]) {
    this.processes = processes;
    this.redisPorts = redisPorts;
  }

  static async prepare(): Promise<WholeCluster> {
    const ports = await freePorts(6);
    const dataSeeds = ports.slice(0, 3).map((port) => `127.0.0.1:${port}`);
    const processes = await ProcessCluster.prepare(3, (at) => ({
      ...{ kvStorage: 'lmdb', kvRangeBytes: 4 * 1024 * 1024 },
      ...{ dataPort: ports[at], dataSeeds, redisPort: ports[3 + at] },
    }));
    return new WholeCluster(processes, ports.slice(3));
  }

  async start(...nodes: readonly ProcessNode[]): Promise<void> {
    for (const node of nodes) this.processes.spawn(node);
    const isReady = ({ httpPort }: ProcessNode): Promise<boolean> =>
      fetch(`http://127.0.0.1:${httpPort}/ready`).then(
        async (response) => ((await response.json()) as { ready: boolean }).ready,
        () => false,
      );
    for (const node of nodes) {
      while (!(await isReady(node))) {
        if (node.child!.exitCode !== null) throw new Error(`${node.name} has exited: ${node.output}`);
        await pause(20);
      }
    }
  }

  async open() {
    const env = createNodeEnv({ log: { level: 'error' } });
    const client = await connect({ env, endpoints: this.processes.endpoints, timeoutMs: 30_000 });
    const redises = this.redisPorts.map((port) =>
      new Redis({ port, host: '127.0.0.1', maxRetriesPerRequest: 0, retryStrategy: () => 100 }).on('error', () => {}),
    );
    const close = async (): Promise<void> => {
      for (const redis of redises) redis.disconnect();
      await client.close();
      env[Symbol.dispose]();
    };
    return { client, redises, [Symbol.asyncDispose]: close };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.processes[Symbol.asyncDispose]();
  }
}

type Connections = Awaited<ReturnType<WholeCluster['open']>>;
type Written = Record<'core' | 'kv' | 'crdt', number[]>;

/** Writes numbered keys to each store until it is disposed, and records those that were acknowledged. */
function load({ client, redises }: Connections) {
  const written: Written = { core: [], kv: [], crdt: [] };
  const writes = {
    core: (n: number) => client.put(`n/${n}`, 'x'),
    kv: (n: number) => client.kv().atomic().set(['a', n], n).set(['z', n], n).commit(),
    crdt: (n: number) => redises[n % redises.length]!.set(`n/${n}`, 'x'),
  };
  let isEnding = false;
  const writers = (['core', 'kv', 'crdt'] as const).map(async (store) => {
    for (let n = 0; !isEnding; n++, await pause(15))
      await writes[store](n).then(
        () => written[store].push(n),
        () => {},
      );
  });
  return {
    written,
    async progress(): Promise<void> {
      for (const numbers of Object.values(written))
        for (const wanted = numbers.length + 10; numbers.length < wanted;) await pause(20);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      isEnding = true;
      await Promise.all(writers);
    },
  };
}

async function expectKept(cluster: WholeCluster, written: Written, redisAt = 0): Promise<void> {
  await using connections = await cluster.open();
  const { client, redises } = connections;
  const missing: string[] = [];
  for (const n of written.core) if (!(await client.get(`n/${n}`))) missing.push(`core ${n}`);
  for (const n of written.kv) if ((await client.kv().get(['z', n])).value !== n) missing.push(`kv ${n}`);
  for (const n of written.crdt) if ((await redises[redisAt]!.get(`n/${n}`)) === null) missing.push(`crdt ${n}`);
  const [bulk, a, z] = await Promise.all(['bulk', 'a', 'z'].map((first) => client.kv().count({ prefix: [first] })));
  expect({ missing, bulk, a }).toEqual({ missing: [], bulk: BULK_KEYS, a: z });
}

test('all disks are replaced in turn, a backup under load is restored, and one member of that is recovered', async () => {
  await using cluster = await WholeCluster.prepare();
  const { processes } = cluster;
  await cluster.start(...processes.nodes);
  const file = join(processes.directory, 'quorate.backup');
  let beforeBackup: Written;
  let all: Written;
  {
    await using connections = await cluster.open();
    const { client } = connections;
    await client.ranges.split(['m']);
    for (let first = 0; first < BULK_KEYS; first += 50) {
      const write = client.kv().atomic();
      for (let at = first; at < first + 50; at++) write.set(['bulk', at], new Uint8Array(10_000).fill(at));
      await write.commit();
    }
    await using writing = load(connections);
    for (const node of processes.nodes) {
      await writing.progress();
      await processes.kill(node);
      rmSync(node.dataDir, { recursive: true });
      await cluster.start(node);
    }
    await writing.progress();
    beforeBackup = structuredClone(writing.written);
    const saved = await quorate(['backup', file, '--endpoints', processes.endpoints.join()], { timeoutMs: 120_000 });
    expect(saved).toMatchObject({ status: 0, out: expect.stringMatching(/^kv +\d+ keys\ncrdt +\d/m) });
    all = writing.written;
  }
  await expectKept(cluster, all);
  for (const node of processes.nodes) await processes.kill(node);

  await using restored = await WholeCluster.prepare();
  const { nodes } = restored.processes;
  for (const { configFile } of nodes)
    expect(await quorate(['restore', file, '--config', configFile])).toMatchObject({ status: 0 });
  await restored.start(...nodes);
  await expectKept(restored, beforeBackup, 2);

  for (const node of nodes) await restored.processes.kill(node);
  const { configFile, name, port } = nodes[0]!;
  const recovered = await quorate([
    'recover',
    '--config',
    configFile,
    '--initial-cluster',
    `${name}=127.0.0.1:${port}`,
  ]);
  expect(recovered).toMatchObject({ status: 0, out: expect.stringMatching(/kept: \d+ keys of the transactional/) });
  expect(recovered.out).not.toMatch(/lost:|incomplete:|inconsistent:/);
  await restored.start(nodes[0]!);
  await expectKept(restored, beforeBackup);
}, 480_000);
