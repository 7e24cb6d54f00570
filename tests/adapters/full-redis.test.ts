/** Operations that need no memory keep working when Redis is out of memory. */
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { SessionStore } from 'quorate/adapters/express-session';
import { describe, expect, onTestFinished, test } from 'vitest';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';

const [program] = redisPrograms();
if (program === undefined)
  console.log('skipped: neither Redis (Debian: redis-server) nor Valkey (conda-forge: valkey-server) is installed');

describe.skipIf(program === undefined)('when Redis is out of memory', () => {
  test('sessions can be touched and destroyed, and presence entries stay', async () => {
    const server = await RedisServer.start(program!);
    const client = new Redis(server.port);
    const shared = redis(client);
    onTestFinished(async () => {
      await shared.close();
      client.disconnect();
      await server.stop();
    });
    const store = new SessionStore(shared.store('sessions', { type: 'expiring' }));
    const call = (name: 'set' | 'touch' | 'destroy' | 'length', ...args: unknown[]): Promise<unknown> =>
      Reflect.apply(promisify(store[name] as () => void), store, args);
    for (const id of ['a', 'b']) await call('set', id, { user: id });
    await shared.presence('room').join('ann');
    await client.config('SET', 'maxmemory', 100_000);
    await expect(call('set', 'c', {})).rejects.toThrow('OOM');
    await call('touch', 'a', { user: 'a' });
    // The session is deleted, but without a tombstone an in-flight request could restore it.
    await expect(call('destroy', 'b')).rejects.toThrow('OOM');
    await expect(shared.presence('room').join('ben')).rejects.toThrow('OOM');
    expect(await call('length')).toBe(1);
    // Longer than the TTL of a presence entry.
    await sleep(11_000);
    expect(await shared.presence('room').list()).toMatchObject([{ id: 'ann' }]);
  });
});
