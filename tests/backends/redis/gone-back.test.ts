/** Presence when Redis reverts to an earlier state, after a crash or a failover to a replica. */
import { once } from 'node:events';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const [program] = redisPrograms();
if (program === undefined)
  console.log('skipped: neither Redis (Debian: redis-server) nor Valkey (conda-forge: valkey-server) is installed');

test.skipIf(program === undefined)("a member's latest presence data is restored", async () => {
  const server = await RedisServer.start(program!);
  const client = new Redis(server.port);
  const shared = redis(client);
  onTestFinished(async () => {
    await shared.close();
    client.disconnect();
    await server.stop();
  });
  const room = shared.presence('room');
  await room.join('ann', 'away');
  const keys = await client.keys('*');
  const earlier = await Promise.all(keys.map((key) => client.dumpBuffer(key)));
  await room.join('ann', 'here');
  const presenceData = await room.list();
  await Promise.all(keys.map((key, i) => client.restore(key, 0, earlier[i]!, 'REPLACE')));
  expect(JSON.stringify(presenceData)).toContain('here');
  await expect.poll(() => room.list(), { timeout: 20_000 }).toEqual(presenceData);

  // This includes an update that never reached the server.
  client.disconnect();
  await once(client, 'end');
  await expect(room.join('ann', 'busy')).rejects.toMatchObject({ outcome: 'unknown' });
  await client.connect();
  await expect.poll(() => room.list(), { timeout: 20_000 }).toEqual([{ id: 'ann', data: 'busy' }]);
});

test.skipIf(program === undefined)('a room is not reported as empty by a server that rejects renewals', async () => {
  const server = await RedisServer.start(program!);
  const client = new Redis(server.port);
  onTestFinished(async () => {
    client.disconnect();
    await server.stop();
  });
  await using shared = redis(client);
  expect(await shared.presence('room').list()).toEqual([]);
  await client.config('SET', 'min-replicas-to-write', 1);
  await expect(shared.presence('room').list()).rejects.toMatchObject({ code: 'unavailable' });
});

test.skipIf(program === undefined)(
  'an observer is not told that all members have left when Redis restarts',
  async () => {
    const server = await RedisServer.start(program!);
    const client = new Redis(server.port, { retryStrategy: () => 20 }).on('error', () => {});
    onTestFinished(async () => {
      client.disconnect();
      await server.stop();
    });
    await using staying = redis(client);
    await using watching = redis(client);
    await staying.presence('room').join('ann');
    const changes = watching.presence('room')[Symbol.asyncIterator]();
    expect((await changes.next()).value).toMatchObject({ joined: [{ id: 'ann' }] });
    // Simulate a restart without persistence between two reads.
    await client.multi().flushall().replicaof('127.0.0.1', server.port).replicaof('NO', 'ONE').exec();
    await staying.presence('room').join('ben');
    expect((await changes.next()).value).toMatchObject({ joined: [{ id: 'ben' }], left: [] });
  },
);
