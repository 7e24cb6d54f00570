/** `QUORATE_RELEASE_DIR` is a built checkout of the last release, which `.ci/full` provides. */
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { connect, toText } from 'quorate';
import { expect, test, vi } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { ProcessCluster, type ProcessNode } from '../chaos/process-cluster.ts';

const release = process.env['QUORATE_RELEASE_DIR'];
const PATIENCE = { timeout: 90_000, interval: 200 };

const run = (command: string, ...args: string[]) => promisify(execFile)(process.execPath, [command, ...args]);
const dataDirOf = ({ configFile }: ProcessNode): string => JSON.parse(readFileSync(configFile, 'utf8')).dataDir;

/** Writes to the core and the transactional store until it is stopped. Resolves with what was acknowledged. */
async function load(endpoints: readonly string[], signal: AbortSignal): Promise<readonly number[]> {
  await using client = await connect({ endpoints: [...endpoints], timeoutMs: PATIENCE.timeout });
  const acknowledged: number[] = [];
  for (let n = 0; !signal.aborted; n++) {
    await Promise.all([client.put(`load/${n}`, ''), client.kv().set(['load', n], n)]);
    acknowledged.push(n);
    await sleep(20);
  }
  return acknowledged;
}

test.skipIf(release === undefined)(
  'a cluster of the last release is upgraded one member at a time under load, rolls back until all are upgraded, and restores its backup',
  async () => {
    const oldCommand = join(release!, 'packages/quorate/bin/quorate.js');
    await using cluster = await ProcessCluster.prepare(3);
    async function untilReady(): Promise<void> {
      for (const { httpPort } of cluster.nodes) {
        await vi.waitFor(
          async () => expect((await fetch(`http://127.0.0.1:${httpPort}/ready`)).ok).toBe(true),
          PATIENCE,
        );
      }
    }
    for (const node of cluster.nodes) cluster.spawn(node, oldCommand);
    await untilReady();

    const written: string[] = [];
    /** Writes through every member, checks that each has all the writes so far, and founds a range. */
    async function exercise(): Promise<void> {
      for (const endpoint of cluster.endpoints) {
        await using client = await connect({ endpoints: [endpoint], timeoutMs: PATIENCE.timeout });
        const value = `${written.length}`.padStart(2, '0');
        await client.put(`keys/${value}`, value);
        written.push(value);
        const { kvs } = await client.range({ prefix: 'keys/' });
        expect(kvs.map((kv) => toText(kv.value))).toEqual(written);
        await client.add('visits');
        // It needs the protocol version of the last release on every member.
        await client.drain({ kind: 'lease-grant', id: 0, ttlSeconds: 60 });
        await client.kv().set(['keys', value], value);
        if (endpoint === cluster.endpoints[0]) await client.ranges.split(['keys', value]);
        const problems = (await client.cluster.health()).stores.flatMap((store) => store.problems);
        expect(problems.filter(({ code }) => code === 'other-history')).toEqual([]);
      }
    }

    async function stop(node: ProcessNode): Promise<void> {
      node.child!.kill('SIGTERM');
      expect(await cluster.exitOf(node)).toBe(0);
    }

    await exercise();
    const backup = join(dirname(cluster.nodes[0]!.configFile), 'old.backup');
    await run(oldCommand, 'backup', backup, '--endpoints', cluster.endpoints.join(), '--timeout', '60');
    const loading = new AbortController();
    const loaded = load(cluster.endpoints, loading.signal);
    const [a, b, c] = cluster.nodes as [ProcessNode, ProcessNode, ProcessNode];
    const steps = [
      { node: a, command: COMMAND },
      { node: b, command: COMMAND, hasNewDisk: true },
      { node: a, command: oldCommand },
      { node: b, command: oldCommand },
      { node: a, command: COMMAND },
      { node: b, command: COMMAND },
      { node: c, command: COMMAND },
      { node: a, command: COMMAND, hasNewDisk: true },
    ];
    for (const { node, command, hasNewDisk } of steps) {
      await stop(node);
      if (hasNewDisk) rmSync(dataDirOf(node), { recursive: true });
      cluster.spawn(node, command);
      await untilReady();
      await exercise();
    }
    loading.abort();
    const acknowledged = await loaded;

    await using client = await connect({ endpoints: [...cluster.endpoints], timeoutMs: PATIENCE.timeout });
    const { count, revision } = await client.range({ prefix: 'load/' });
    expect({
      visits: Number(toText((await client.get('visits'))!.value)),
      keys: await client.kv().count({ prefix: ['keys'] }),
      coreLoad: count,
      kvLoad: await client.kv().count({ prefix: ['load'] }),
    }).toEqual({
      visits: written.length,
      keys: written.length,
      coreLoad: acknowledged.length,
      kvLoad: acknowledged.length,
    });

    for (const node of cluster.nodes) await stop(node);
    for (const node of cluster.nodes) {
      rmSync(dataDirOf(node), { recursive: true });
      await run(COMMAND, 'restore', backup, '--config', node.configFile);
    }
    for (const node of cluster.nodes) cluster.spawn(node);
    await untilReady();
    await using restored = await connect({ endpoints: [...cluster.endpoints], timeoutMs: PATIENCE.timeout });
    expect((await restored.range({ prefix: 'keys/' })).count).toBe(3);
    expect(await restored.kv().count({ prefix: ['keys'] })).toBe(3);
    expect((await restored.put('after', '')).revision).toBeGreaterThan(revision);
  },
);
