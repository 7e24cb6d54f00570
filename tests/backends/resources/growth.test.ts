/** growth.long.test.ts checks the other servers. */
import type { Backend } from '@quorate/engines';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { realEnv } from '../../contract/trial.fixture.ts';
import { type Cost, excessiveGrowth } from '../../growth/growth.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const [program] = redisPrograms();

const PIPELINED = [
  // In Redis Cluster, each queue and stream is in a hash slot of its own, so one script cannot read several.
  'admin.streamNames',
  'shared.streams with many names',
  'shared.queues with many names',
  'shared.workflows with many names',
  'shared.schedules with many names',
  // Each run or schedule is changed by a script of its own.
  'workflow.cancelAll',
  'workflow.cancelAll of a key',
  'workflow.redriveAll of many runs',
  'queue.deleteAll with schedules',
];

test.skipIf(program === undefined)('no operation costs more than its work on Redis', async () => {
  const server = await RedisServer.start(program!);
  const client = new Redis(server.port, server.host);
  const observer = new Redis(server.port, server.host);
  onTestFinished(() => {
    client.disconnect();
    observer.disconnect();
    return server.stop();
  });
  let received = 0;
  await client.ping();
  client.stream.on('data', (data: Buffer) => {
    received += data.length;
  });
  async function totals(): Promise<Cost> {
    const info = await observer.info('commandstats');
    const calls = (pattern: RegExp): number => [...info.matchAll(pattern)].reduce((sum, [, n]) => sum + Number(n), 0);
    return { received, statements: calls(/^cmdstat_eval\w*:calls=(\d+)/gm), work: calls(/:calls=(\d+)/g) };
  }
  const grown = await excessiveGrowth({
    exceptions: Object.fromEntries(PIPELINED.map((name) => [name, 'pipelined'])),
    withSite: (prefix, use) =>
      use({
        env: realEnv,
        totals,
        connect: () => redis(client, { prefix, onWarning() {} }).backend as Backend<unknown>,
      }),
  });
  expect(grown).toEqual([]);
});
