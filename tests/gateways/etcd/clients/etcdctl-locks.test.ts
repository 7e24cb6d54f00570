import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@quorate/cluster/client';
import { type CoreNode, startCoreNode } from '@quorate/cluster/node';
import { createNodeEnv } from '@quorate/env/node';
import { type EtcdGateway, startEtcdGateway } from '@quorate/gateways/etcd';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../../free-ports.ts';
import { program } from '../../../servers/own-server.fixture.ts';

const path = program('etcdctl');
if (path === undefined) console.warn('skipped: etcdctl is not installed');

describe.skipIf(path === undefined)('locks and elections interoperate with etcdctl', () => {
  const env = createNodeEnv({ log: { level: 'error' } });
  const directory = mkdtempSync(join(tmpdir(), 'quorate-locks-'));
  const running = new Set<ChildProcess>();
  let node: CoreNode;
  let gateway: EtcdGateway;
  let client: Client;

  beforeAll(async () => {
    const [port] = await freePorts(1);
    const listen = { host: '127.0.0.1', port: port! };
    const initialCluster = { a: `127.0.0.1:${port}` };
    node = await startCoreNode(env, { name: 'a', dataDirectory: directory, listen, initialCluster });
    gateway = await startEtcdGateway(node.core, { host: '127.0.0.1', port: 0, log: env.log });
    client = await node.client();
  });
  afterAll(async () => {
    for (const child of running) child.kill('SIGKILL');
    await client.close();
    await gateway.close();
    await node.stop();
    env[Symbol.dispose]();
    rmSync(directory, { recursive: true });
  });

  /**
   * Starts etcdctl. `firstOutput` resolves with its first output, which means that it holds the lock or is the leader.
   */
  function ctl(...args: string[]): { readonly firstOutput: Promise<string>; end(): Promise<void> } {
    const flags = ['--endpoints', `127.0.0.1:${gateway.address.port}`];
    const child = spawn(path!, [...flags, ...args], { env: { ...process.env, ETCDCTL_API: '3' } });
    running.add(child);
    const firstOutput = new Promise<string>((resolve) =>
      child.stdout.once('data', (chunk: Buffer) => resolve(String(chunk))),
    );
    const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    return {
      firstOutput,
      end: () => {
        running.delete(child);
        child.kill('SIGINT');
        return exited;
      },
    };
  }

  test('a lock passes between etcdctl and the native client', async () => {
    const theirs = ctl('lock', 'jobs');
    expect(await theirs.firstOutput).toMatch(/^jobs\/[0-9a-f]+\n/);
    expect(await client.tryLock('jobs')).toBeUndefined();
    const waiting = client.lock('jobs');
    await theirs.end();
    const ours = await waiting;
    const next = ctl('lock', 'jobs');
    let had = false;
    void next.firstOutput.then(() => {
      had = true;
    });
    // Wait until etcdctl has joined the queue.
    while ((await client.range({ prefix: 'jobs/' })).count < 2);
    expect(had).toBe(false);
    await ours.release();
    await next.firstOutput;
    await next.end();
  });

  test('a lock is free while a lock with a longer name is held', async () => {
    const longer = ctl('lock', 'shop/nightly');
    await longer.firstOutput;
    await (await client.lock('shop')).release();
    expect(await client.tryLock('shop/nightly')).toBeUndefined();
    await longer.end();
  });

  test('the native client sees the leader elected through etcdctl', async () => {
    const ada = ctl('elect', 'crown', 'ada');
    await ada.firstOutput;
    expect((await client.election('crown').leader())?.text).toBe('ada');
    const bob = client.election('crown').campaign('bob');
    await ada.end();
    await (await bob).resign();
  });
});
