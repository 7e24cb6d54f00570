/**
 * The conformance cases for a full backend, which need a server of their own. Those of SQLite are in
 * `tests/backends/sqlite`.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Coordinator } from '@quorate/engines';
import { type EngineSubject, engineConformance } from '@quorate/engines/conformance';
import { quorate as onCluster } from '@quorate/engines/quorate';
import { redis } from '@quorate/engines/redis';
import { createNodeEnv } from '@quorate/env/node';
import { Redis } from 'ioredis';
import { startNode } from 'quorate';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const env = createNodeEnv({ restsWhenIdle: true });
const [redisProgram] = redisPrograms();
const quiet = { onWarning() {} };

function testFull(open: () => Coordinator, fill: NonNullable<EngineSubject['fill']>): void {
  const subject: EngineSubject<never> = {
    env,
    ttlMs: 1000,
    open: async () => ({ shared: open(), link: { set() {} }, close: async () => {} }),
    fill,
  };
  const cases = engineConformance.filter(({ name }) => name.startsWith('a full backend'));
  for (const each of cases) test(each.name, () => each.run(subject as EngineSubject));
}

describe.skipIf(redisProgram === undefined)('Redis at its maxmemory', () => {
  let server: RedisServer;
  let client: Redis;
  beforeAll(async () => {
    server = await RedisServer.start(redisProgram!);
    client = new Redis(server.port, server.host);
  });
  afterAll(async () => {
    client.disconnect();
    await server.stop();
  });

  testFull(
    () => redis(client, quiet),
    async () => {
      await client.config('SET', 'maxmemory', '1');
      return async () => void (await client.config('SET', 'maxmemory', '0'));
    },
  );
});

describe('a Quorate cluster at its quota', () => {
  const QUOTA_BYTES = 2 * 2 ** 20;
  const dataDir = mkdtempSync(join(tmpdir(), 'quorate-full-'));
  let node: Awaited<ReturnType<typeof startNode>>;
  let client: Awaited<ReturnType<typeof node.client>>;
  beforeAll(async () => {
    const [port] = (await freePorts(1)) as [number];
    const initialCluster = { a: `127.0.0.1:${port}` };
    node = await startNode({ name: 'a', dataDir, port, initialCluster, quotaBytes: QUOTA_BYTES, logLevel: 'error' });
    client = await node.client();
  });
  afterAll(async () => {
    await node.stop();
    rmSync(dataDir, { recursive: true });
  });

  async function fillWith(write: (n: number) => Promise<unknown>): Promise<number> {
    for (let n = 0; ; n++) {
      const refusal = await write(n).then(
        () => undefined,
        (error) => error.reason ?? error.code,
      );
      if (refusal === undefined) continue;
      expect(refusal).toBe('no-space');
      return n;
    }
  }

  testFull(
    () => onCluster(client, quiet),
    async () => {
      await fillWith((n) => client.put(`ballast/${n}`, new Uint8Array(QUOTA_BYTES / 2)));
      return async () => {
        await client.delete({ prefix: 'ballast/' });
        await expect.poll(async () => (await client.cluster.status()).alarms).toEqual([]);
      };
    },
  );

  test('a queue that has filled it is drained by its worker, and the space returns without an operator', async () => {
    await using shared = onCluster(client, quiet);
    const queue = shared.queue('uploads');
    const added = await fillWith(() => queue.add('x'.repeat(100_000)));
    let handled = 0;
    await queue.work(() => void handled++, { keepMs: 0 }).stopWhenEmpty();
    expect(handled).toBe(added);
    await expect.poll(() => queue.add('more')).toBeDefined();
    await expect.poll(async () => (await client.cluster.status()).sizeBytes).toBeLessThan(QUOTA_BYTES);
  });
});
