import { readFileSync } from 'node:fs';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { expect, onTestFinished, test } from 'vitest';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

const [program] = redisPrograms();
if (program === undefined)
  console.log('skipped: neither Redis (Debian: redis-server) nor Valkey (conda-forge: valkey-server) is installed');

test.skipIf(program === undefined)(
  'a Redis user with the permissions listed in the manual can use every feature',
  async () => {
    const manual = readFileSync(new URL('../../../docs/backends/redis.md', import.meta.url), 'utf8');
    const [, commands, keys] = /A user needs `(.*?)`.*?`(.*?)`/.exec(manual)!;
    const server = await RedisServer.start(program!);
    onTestFinished(() => server.stop());
    await server.ask('acl', 'setuser', 'app', 'on', '>hush', 'resetchannels', ...`${commands} ${keys}`.split(' '));
    const client = new Redis(server.port, { username: 'app', password: 'hush' });
    const subscriber = client.duplicate();
    onTestFinished(() => [client, subscriber].forEach((each) => void each.disconnect()));
    await using shared = redis(client, { subscriber });
    await using other = redis(client, { subscriber });
    await shared.prepare();
    const held = await shared.lock('x').acquire();
    const waiting = other.lock('x').run(() => 'had it');
    await expect.poll(() => client.pubsub('CHANNELS')).toEqual(['{quorate}:turns']);
    await held.release();
    expect(await waiting).toBe('had it');
    await shared.limit('rate', { perSecond: 1, burst: 1 }).acquire();
    await shared.limit('quota', { max: 1, windowMs: 1000 }).acquire();
    await shared.store('carts', { type: 'set' }).add('ann', 'tea');
    await shared.presence('room').join('ann', 1);
    await shared.channel('prices').publish(3);
    expect(await shared.once('x', () => 1)).toBe(1);
  },
);
