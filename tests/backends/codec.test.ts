import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Coordinator } from '@quorate/engines';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { expectNoPlainText } from '../contract/plain-text.fixture.ts';
import { realEnv, type Site } from '../contract/trial.fixture.ts';
import { encrypting } from '../contract/values.fixture.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';

const QUIET = { onWarning: () => {}, handleSignals: false };

const siteOf = <Tx>(open: () => Coordinator<Tx>): Site => ({
  env: realEnv,
  connect: () => ({ backend: open().backend as never }),
});

describe('with a codec, a dump contains no value and no error in plain text', () => {
  test.skipIf(postgresPrograms() === undefined)('PostgreSQL', async () => {
    const server = await PostgresServer.start(postgresPrograms()!);
    const { host, port } = server;
    const pool = new pg.Pool({ host, port, user: 'postgres', max: 60 }).on('error', () => {});
    onTestFinished(() => pool.end().finally(() => server.stop()));
    await postgres(pool, QUIET).prepare();
    const dump = async (): Promise<Buffer> => {
      const flags = ['--host', host, '--port', String(port), '--username', 'postgres', '--data-only'];
      const options = { encoding: 'buffer', maxBuffer: 2 ** 26 } as const;
      return (await promisify(execFile)(join(postgresPrograms()!, 'pg_dump'), flags, options)).stdout;
    };
    await expectNoPlainText(
      siteOf(() => postgres(pool, QUIET)),
      [],
      dump,
    );
  });

  test.skipIf(redisPrograms().length === 0)('Redis', async () => {
    const server = await RedisServer.start(redisPrograms()[0]!);
    const client = new Redis({ host: server.host, port: server.port });
    onTestFinished(async () => {
      client.disconnect();
      await server.stop();
    });
    const dump = async (): Promise<Buffer> => {
      await client.config('SET', 'rdbcompression', 'no');
      const values = await Promise.all((await client.keys('*')).map((key) => client.dumpBuffer(key)));
      return Buffer.concat(values.filter((value) => value !== null));
    };
    await expectNoPlainText(
      siteOf(() => redis(client, QUIET)),
      ['outboxes'],
      dump,
    );
  });
});

test.skipIf(redisPrograms().length === 0)('stores, presence and channels on Redis are encoded or refused', async () => {
  const server = await RedisServer.start(redisPrograms()[0]!);
  const client = new Redis({ host: server.host, port: server.port });
  const subscriber = client.duplicate();
  const monitor = await client.monitor();
  onTestFinished(async () => {
    for (const each of [client, subscriber, monitor]) each.disconnect();
    await server.stop();
  });
  const sent: string[] = [];
  monitor.on('monitor', (_time, args: string[]) => sent.push(...args));
  await using shared = redis(client, { ...QUIET, subscriber, codec: encrypting() });
  const value = { card: 'secret-marker' };
  const [register, expiring] = [shared.store('a'), shared.store('b', { type: 'expiring' })];
  const [map, room, channel] = [shared.store('c', { type: 'map' }), shared.presence('d'), shared.channel('e')];
  const messages = channel[Symbol.asyncIterator]();
  await expect.poll(() => client.pubsub('CHANNELS')).toHaveLength(1);
  await Promise.all([register.set('k', value), expiring.set('k', value), map.set('k', 'n', value)]);
  await Promise.all([room.join('ann', value), channel.publish(value)]);
  const stored = [await register.get('k'), await expiring.get('k'), (await map.get('k'))['n']];
  expect([...stored, (await room.list())[0]!.data, (await messages.next()).value]).toEqual(Array(5).fill(value));
  for (const type of ['set', 'text', 'counter'] as const)
    expect(() => shared.store('f', { type })).toThrow('the codec cannot encode');
  await client.echo('last');
  await expect.poll(() => sent).toContain('last');
  expect(sent.join()).not.toContain('secret-marker');
});
