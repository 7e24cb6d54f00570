import { type ClientOptions, connect } from '@quorate/cluster/client';
import type { Coordinator } from '@quorate/engines';
import { etcd } from '@quorate/engines/etcd';
import { quorate } from '@quorate/engines/quorate';
import { createNodeEnv } from '@quorate/env/node';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { ProcessCluster } from '../../chaos/process-cluster.ts';
import { TESTS_ALL_VARIANTS } from '../../servers/variants.fixture.ts';
import { testConformance } from '../suites/conformance.fixture.ts';
import { testQueues } from './queues.fixture.ts';

describe('a Quorate node', () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  let cluster: ProcessCluster;
  beforeAll(async () => {
    cluster = await ProcessCluster.start(1);
  });
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    env[Symbol.dispose]();
  });

  const at = (face: 'port' | 'etcdPort') => () => ({ host: '127.0.0.1', port: cluster.nodes[0]![face] });
  const restart = {
    leases: 'kept',
    async now() {
      await cluster.kill(cluster.nodes[0]!);
      cluster.spawn(cluster.nodes[0]!);
      await cluster.untilLeader();
    },
  } as const;

  describe('through the native client', () =>
    testConformance({
      env,
      ttlMs: 3000,
      server: at('port'),
      async open(port, prefix, env) {
        const endpoint = { host: '127.0.0.1', port };
        // Without this, the client would discover the node's address and bypass the link.
        const dial: ClientOptions['dial'] = (_to, handler) => env.net.connect(endpoint, handler);
        const client = await connect({ env, endpoints: [endpoint], dial });
        return { shared: quorate(client, { prefix, env }), close: () => client.close() };
      },
      restart,
    }));

  test.each(['queue', 'stream'])('prepare refuses a %s in the format of a later release', async (kind) => {
    await using client = await connect({ env, endpoints: [at('port')()] });
    await using shared = quorate(client, { prefix: `later-${kind}` });
    await shared.queue('mails').add(1);
    await shared.prepare();
    await client.put(`later-${kind}/${kind}/9/mails/tail`, '');
    await expect(shared.prepare()).rejects.toMatchObject({ code: 'unsupported' });
    await using unprepared = quorate(client, { prefix: `later-${kind}` });
    await expect(unprepared.queue('mails').add(2)).rejects.toMatchObject({ code: 'unsupported' });
  });

  test('concurrent producers of a stream do not make each other repeat their writes', async () => {
    await using client = await connect({ env, endpoints: [at('port')()] });
    const producers = Array.from({ length: 8 }, () => quorate(client, { prefix: 'producers' }));
    const append = (shared: Coordinator) => shared.stream('orders').append([{ key: 'k', body: 1 }]);
    for (const shared of producers) await append(shared);
    const writes = vi.spyOn(client, 'txn');
    await Promise.all(
      producers.map(async (shared) => {
        for (let count = 0; count < 5; count++) await append(shared);
      }),
    );
    expect(writes.mock.calls.length).toBeLessThanOrEqual(2 * 5 * producers.length);
    await Promise.all(producers.map((shared) => shared.close()));
  });

  test('the streams of an earlier release are listed, although it kept no list', async () => {
    await using client = await connect({ env, endpoints: [at('port')()] });
    for (const name of ['a', 'a%2Fb'])
      await client.put(`unlisted/stream/1/${name}/tail`, '{"head":0,"timeMs":0,"offsets":[0]}');
    await using shared = quorate(client, { prefix: 'unlisted' });
    await shared.stream('new').append([{ key: 'k', body: 1 }]);
    expect(await shared.admin.streamNames()).toEqual(['a', 'a/b', 'new']);
  });

  if (TESTS_ALL_VARIANTS)
    describe('through the etcd API', () =>
      testConformance({
        env,
        ttlMs: 3000,
        server: at('etcdPort'),
        open: (port, prefix, env) => ({ shared: etcd({ endpoints: [`127.0.0.1:${port}`], prefix, env }) }),
        restart,
      }));

  testQueues(() => connect({ env, endpoints: cluster.endpoints, timeoutMs: 30_000 }));

  test('a sample of format 1 of a rate limit is read', async () => {
    await using client = await connect({ env, endpoints: cluster.endpoints, timeoutMs: 30_000 });
    const now = Date.now();
    const stored = `{"version":1,"writtenAt":${now},"leasedUntil":${now + 3_630_000},"state":[[${now},7]]}`;
    await client.put('sample/window/api\u001fann', stored);
    await using shared = quorate(client, { prefix: 'sample' });
    expect(await shared.limit('api', { max: 50_000, windowMs: 3_600_000 }).remaining({ key: 'ann' })).toBe(49_993);
  });

  test('a log that exceeds the response size limit is read completely', async () => {
    await using client = await connect({ env, endpoints: cluster.endpoints, timeoutMs: 30_000 });
    const { logs } = quorate(client).backend;
    const numbers = Array.from({ length: 19 }, (_, at) => at);
    for (const at of numbers) await logs.append('large', BigInt(at), new Uint8Array(900_000).fill(at));
    expect((await logs.read('large', 0n, 100)).map(([first]) => first)).toEqual(numbers);
  });

  test('a closed client and an invalid client cause errors that say what to do', async () => {
    const client = await connect({ env, endpoints: cluster.endpoints });
    const shared = quorate(client);
    await client.close();
    await expect(shared.lock('x').acquire()).rejects.toThrow('connect again');
    expect(() => quorate({} as never)).toThrow('client must be the result of await connect() or of node.client()');
  });
});

test('a lock survives the leader that granted it, through both APIs', async () => {
  const env = createNodeEnv({ log: { level: 'silent' } });
  await using cluster = await ProcessCluster.start(3);
  const client = await connect({ env, endpoints: cluster.endpoints });
  const endpoints = cluster.nodes.map(({ etcdPort }) => `127.0.0.1:${etcdPort}`);
  const coordinators = [quorate(client), etcd({ endpoints })];
  const held = await Promise.all(
    coordinators.map((shared, i) => shared.lock(`lock ${i}`, { ttlMs: 20_000 }).acquire()),
  );
  // A founding member cannot vote until it has received the log.
  const applied = () => Promise.all(cluster.nodes.map(async (node) => (await cluster.status(node))?.appliedIndex ?? 0));
  await expect.poll(async () => new Set(await applied()).size, { timeout: 20_000 }).toBe(1);
  await cluster.kill(await cluster.untilLeader());
  for (const [i, shared] of coordinators.entries()) {
    // A lock held through one API must appear held through the other.
    expect(await coordinators[1 - i]!.lock(`lock ${i}`).tryAcquire()).toBeUndefined();
    const { records } = shared.backend;
    expect(await records.put(`written ${i}`, new Uint8Array(1), 0n, held[i]!)).toMatchObject({ stored: true });
    await held[i]!.release();
    expect(await coordinators[1 - i]!.lock(`lock ${i}`).run(({ token }) => token)).toBeGreaterThan(held[i]!.token);
  }
  await client.close();
  env[Symbol.dispose]();
});
