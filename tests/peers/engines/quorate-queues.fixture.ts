import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@quorate/cluster/client';
import { type QuorateOptions, quorate } from '@quorate/engines/quorate';
import { redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { WallTime } from '@quorate/patterns/base';
import { Redis } from 'ioredis';
import { startNode } from 'quorate';
import { describe, expect, onTestFinished, test } from 'vitest';
import { expectSampleRuns, expectWakeUps, HOUR_MS, KEEP, testQueueStore, WAIT } from './queue-store.fixture.ts';

export function testQueues(connect: () => Promise<Client>): void {
  async function open(options: QuorateOptions = {}, wrap = (client: Client): Client => client) {
    const client = await connect();
    const shared = quorate(wrap(client), { prefix: 'queues', onWarning() {}, ...options });
    onTestFinished(async () => {
      await shared.close({ timeoutMs: 0 });
      await client.close();
    });
    return shared;
  }

  /** Opens a coordinator whose clock is an hour ahead. */
  async function openLater() {
    const env = createNodeEnv({ log: { level: 'silent' } });
    onTestFinished(() => env[Symbol.dispose]());
    const clock = { monotonic: () => env.clock.monotonic(), wall: () => WallTime.of(env.clock.wall() + HOUR_MS) };
    return open({ env: { ...env, clock } });
  }

  describe('job queues', () => {
    testQueueStore(open);

    test('an idle worker is woken by a watch', () => expectWakeUps(open));

    test('a sample of format 1 runs', async () => {
      await using client = await connect();
      const put = (key: string, value: string) => client.put(`queues/queue/1/sample/${key}`, value);
      const [a, b, c] = ['a', 'b', 'c'].map((digit) => digit.repeat(24));
      const [first, second, third] = [0, 1, 2].map((index) => `00000000000001000${index}`);
      const common = '"added":1577836800000,"size":1,"priority":0,"attempt":0,"crashes":0,"limit":1';
      const inLine = `"stage":"blocked","due":1577836800000,"key":"k","turn":"line",${common}`;
      for (const [id, seq, data] of [[a, first, '1'] as const, [b, second, '2'] as const]) {
        await put(`job/${id}`, `{"id":"${id}","seq":"${seq}","place":"${seq}",${inLine}}`);
        await put(`data/${id}`, data);
        await put(`open/blocked/${seq}${id}`, '');
        await put(`line/k/${seq}${id}`, '1');
        await put(`hint/${seq}${id}`, 'k');
      }
      await put(
        `job/${c}`,
        `{"id":"${c}","seq":"${third}","place":"${third}","stage":"delayed","due":17592186044416,${common}}`,
      );
      await put(`data/${c}`, '3');
      await put(`open/delayed/00100000000000${third}${c}`, '');
      await expectSampleRuns(open);
    });

    test('they run on an embedded node, whose Redis gateway redis() refuses', async () => {
      const dataDir = await mkdtemp(join(tmpdir(), 'quorate-'));
      onTestFinished(() => rm(dataDir, { recursive: true }));
      const settings = { name: 'a', dataDir, port: 0, dataPort: 0, redisPort: 0, logLevel: 'error' } as const;
      await using node = await startNode({ ...settings, initialCluster: { a: '127.0.0.1:1' } });
      const queue = (await node.shared({ queueBacklogMax: 10 })).queue<number, number>('doubles');
      queue.work(({ data }) => 2 * data);
      expect(await queue.result(await queue.add(21, { key: 'k' }))).toBe(42);
      const client = new Redis(`redis://${node.addresses.redis}`);
      onTestFinished(() => client.disconnect());
      await expect(redis(client).queue('doubles').add(1)).rejects.toMatchObject({ reason: 'scripts-unsupported' });
    });

    test('the backlog and the completed jobs are capped', async () => {
      const shared = await open({ queueBacklogMax: 3 });
      const queue = shared.queue<number>('capped');
      await queue.addMany([{ data: 1 }, { data: 2 }]);
      const refusal = { code: 'unavailable', reason: 'overloaded', outcome: 'not-applied' };
      await expect(queue.addMany([{ data: 3 }, { data: 4 }])).rejects.toMatchObject(refusal);
      const worker = queue.work(() => {});
      await expect.poll(async () => (await queue.counts()).completed, WAIT).toBe(2);
      await Promise.all((await queue.addMany([{ data: 3 }, { data: 4 }])).map((id) => queue.result(id)));
      await worker.stop();
      await shared.backend.queues!.maintain('capped', KEEP);
      expect((await queue.list('completed')).jobs.map(({ data }) => data)).toEqual([4, 3, 2]);
    });

    // The writes are: the marker, two chunks, the commit, and then the jobs of the first chunk.
    test.each([
      [3, 0],
      [5, 600],
    ])('a large add whose process fails after %i writes ends with %i jobs', async (writes, jobs) => {
      let left = writes;
      const failing = (client: Client): Client =>
        new Proxy(client, {
          get(_, name) {
            if (name === 'txn' && left-- <= 0) return () => Promise.reject(new Error('the process has failed'));
            const member = Reflect.get(client, name);
            return typeof member === 'function' ? member.bind(client) : member;
          },
        });
      const name = `failing ${writes}`;
      const queue = (await open({}, failing)).queue<number>(name);
      // The backend has checked once that the client has this method.
      left = writes;
      await expect(queue.addMany(Array.from({ length: 600 }, (_, data) => ({ data })))).rejects.toThrow('has failed');
      const other = await openLater();
      while (await other.backend.queues!.maintain(name, KEEP));
      expect((await other.queue(name).counts()).waiting).toBe(jobs);
      await using client = await connect();
      for (const part of ['batch', 'chunk'])
        expect((await client.range({ prefix: `queues/queue/1/failing%20${writes}/${part}/` })).count).toBe(0);
    });
  });
}
