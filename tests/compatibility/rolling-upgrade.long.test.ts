/** `QUORATE_RELEASE_DIR` is a built checkout of the last release, which `.ci/full` provides. */
import { join } from 'node:path';
import { connect, toText } from 'quorate';
import { expect, test, vi } from 'vitest';
import { ProcessCluster, type ProcessNode } from '../chaos/process-cluster.ts';

const release = process.env['QUORATE_RELEASE_DIR'];
const PATIENCE = { timeout: 90_000, interval: 200 };

test.skipIf(release === undefined)(
  'a cluster of the last release is rolled back and upgraded one member at a time',
  async () => {
    const oldCommand = join(release!, 'packages/quorate/bin/quorate.js');
    await using cluster = await ProcessCluster.prepare(3);
    const untilReady = ({ httpPort }: ProcessNode): Promise<void> =>
      vi.waitFor(async () => expect((await fetch(`http://127.0.0.1:${httpPort}/ready`)).ok).toBe(true), PATIENCE);
    for (const node of cluster.nodes) cluster.spawn(node, oldCommand);
    for (const node of cluster.nodes) await untilReady(node);

    const written: string[] = [];
    /** Writes through every member, and checks that each has all the writes so far. */
    async function exercise(): Promise<void> {
      for (const endpoint of cluster.endpoints) {
        await using client = await connect(endpoint);
        const value = `${written.length}`.padStart(2, '0');
        await client.put(`keys/${value}`, value, { timeoutMs: PATIENCE.timeout });
        written.push(value);
        const { kvs } = await client.range({ prefix: 'keys/' });
        expect(kvs.map((kv) => toText(kv.value))).toEqual(written);
        expect((await client.cluster.health()).stores.map(({ store }) => store)).toContain('kv');
        await client.add('visits');
        await vi.waitFor(() => client.kv().set(['keys', value], value), PATIENCE);
      }
    }

    /** `drain` needs the newest protocol version on every member. The last release has that version too. */
    async function drains(): Promise<boolean> {
      await using client = await connect(cluster.endpoints[0]!);
      const draining = client.drain({ kind: 'lease-grant', id: 0, ttlSeconds: 60 });
      return draining.then(Boolean, (error) => (error.code === 'wrong-protocol' ? false : Promise.reject(error)));
    }

    await exercise();
    const [first, second, third] = cluster.nodes;
    // A rollback is possible until the last member is upgraded.
    const steps = [[first], [second], [first, oldCommand], [second, oldCommand], [first], [second], [third]] as const;
    for (const [node, command] of steps) {
      node!.child!.kill('SIGTERM');
      expect(await cluster.exitOf(node!)).toBe(0);
      cluster.spawn(node!, command);
      for (const each of cluster.nodes) await untilReady(each);
      await exercise();
      await expect.poll(drains, PATIENCE).toBe(true);
    }

    await using client = await connect({ endpoints: [...cluster.endpoints] });
    expect(toText((await client.get('visits'))!.value)).toBe('24');
    expect(await client.kv().count({ prefix: ['keys'] })).toBe(24);
  },
);
