import { spawn } from 'node:child_process';
import { connect as dial, type Socket } from 'node:net';
import { connect } from '@quorate/cluster/client';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, expect, test } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { freePorts } from '../free-ports.ts';
import { ProcessCluster } from './process-cluster.ts';

const env = createNodeEnv({ log: { level: 'error' } });
afterAll(() => env[Symbol.dispose]());

test.skipIf(process.platform === 'win32')(
  'many connections on every port exhaust neither the file descriptors of the node nor those of its other ports',
  async () => {
    const [dataPort, redisPort] = (await freePorts(2)) as [number, number];
    await using cluster = await ProcessCluster.prepare(1, { snapshotEntries: 20, dataPort, redisPort });
    const node = cluster.nodes[0]!;
    // The limit cannot be much lower, because loading the program opens a few hundred files at once.
    const command = 'ulimit -n 400; exec "$0" "$@"';
    const child = spawn('sh', ['-c', command, process.execPath, COMMAND, 'serve', '--config', node.configFile], {
      stdio: 'ignore',
    });
    node.child = child;
    await cluster.untilLeader();
    const callers: Socket[] = [];
    const crowd = async (port: number): Promise<void> => {
      const many = Array.from({ length: 500 }, () => dial({ host: '127.0.0.1', port }).on('error', () => {}));
      callers.push(...many);
      await Promise.all(
        many.map((socket) => new Promise((resolve) => socket.once('connect', resolve).once('close', resolve))),
      );
    };
    try {
      await crowd(node.etcdPort);
      const isReady = async (): Promise<boolean> =>
        (await fetch(`http://127.0.0.1:${node.httpPort}/ready`, { headers: { connection: 'close' } })).ok;
      await expect.poll(isReady, { timeout: 60_000 }).toBe(true);
      await crowd(redisPort);
      await using client = await connect({ env, endpoints: cluster.endpoints, timeoutMs: 20_000 });
      await client.put('a', '1');
      await expect.poll(() => cluster.status(node), { timeout: 60_000 }).toMatchObject({ role: 'leader' });
      await expect.poll(isReady, { timeout: 60_000 }).toBe(true);
      await crowd(node.httpPort);
      await crowd(node.port);
      // These writes trigger snapshots, which need new file descriptors, as new log segments do.
      for (let i = 0; i < 100; i++) await client.put('a', `${i}`);
      expect(child.exitCode).toBeNull();
    } finally {
      for (const socket of callers) socket.destroy();
    }
  },
  240_000,
);
