/** Tests `quorate import --from-redis` against a real Redis. */

import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { startNode } from 'quorate';
import { expect, test, vi } from 'vitest';
import { COMMAND } from '../../../tools/test/command.ts';
import { freePorts } from '../../free-ports.ts';
import { OwnServer, program } from '../../servers/own-server.fixture.ts';
import { MemoryCore } from '../memory-core.fixture.ts';
import { startRedisNodes } from './nodes.fixture.ts';

const redis = program('redis-server');
if (redis === undefined) console.warn('skipped: redis-server is not installed');

class OwnRedis extends OwnServer {
  static async start(...flags: readonly string[]): Promise<OwnRedis> {
    const server = new OwnRedis(await OwnServer.place(redis!));
    await server.spawn(redis!, ['--port', String(server.port), '--bind', '127.0.0.1', '--save', '', ...flags]);
    return server;
  }
}

test.skipIf(redis === undefined)('copies all keys with their remaining TTL', async () => {
  await using nodes = await startRedisNodes(1);
  const server = await OwnRedis.start();
  const [source, target] = [new Redis(server.port), new Redis(nodes.ports[0]!)];
  const members = Array.from({ length: 2500 }, (_, i) => [String(i), String(i / 4)]).flat();
  await source
    .pipeline()
    .set('text', Buffer.from([0, 255, 13, 10]), 'EX', 1000)
    .hset('hash', 'a', '1', 'b', '')
    .sadd('set', 'x', 'y')
    .zadd('scores', ...members.toReversed())
    .rpush('list', 'a', 'b', 'a')
    .xadd('stream', '*', 'a', '1')
    .exec();
  for (let i = 0; i < 500; i++) source.set(`many:${i}`, i);
  await target.rpush('list', 'old');
  const from = `redis://127.0.0.1:${server.port}`;
  const flags = ['import', '--from-redis', from, '--to-redis', `redis://127.0.0.1:${nodes.ports[0]}`];
  const run = async (...more: readonly string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, [COMMAND, ...flags, ...more])).stdout;
  expect(await run('--dry-run', '--prefix', 'many:')).toMatch(/^would copy 500 keys/);
  expect(await target.dbsize()).toBe(1);
  expect(await run()).toMatch(/^copied 505 keys \(.*\); skipped as unsupported: 1 of type stream\n$/);
  expect(await target.getBuffer('text')).toEqual(Buffer.from([0, 255, 13, 10]));
  expect(await target.ttl('text')).toBeGreaterThan(900);
  expect(await target.hgetall('hash')).toEqual({ a: '1', b: '' });
  expect((await target.smembers('set')).sort()).toEqual(['x', 'y']);
  expect(await target.zrange('scores', 0, -1, 'WITHSCORES')).toEqual(members);
  expect(await target.lrange('list', 0, -1)).toEqual(['a', 'b', 'a']);
  expect(await target.get('many:499')).toBe('499');
  source.disconnect();
  target.disconnect();
  await server.stop();
});

const imported = (from: string, ...flags: readonly string[]): Promise<{ readonly stdout: string }> =>
  promisify(execFile)(process.execPath, [COMMAND, 'import', '--from-redis', from, ...flags]);

test.skipIf(redis === undefined)('copies large keys in parts, and lists the keys that it skips', async () => {
  using core = new MemoryCore();
  await using nodes = await startRedisNodes(1, core.core);
  const server = await OwnRedis.start();
  const [source, target] = [new Redis(server.port), new Redis(nodes.ports[0]!)];
  const part = Buffer.alloc(22 * 2 ** 20);
  await source.rpush('long', part, 'a', part, part, 'z');
  await source
    .pipeline()
    .expire('long', 1000)
    .setrange('huge', 2 ** 26, 'x')
    .exec();
  await source.pipeline().set('far', 1, 'PXAT', '9000000000000000000').select(2).set('other', 1).exec();
  await source.pipeline().select(0).sadd('consistent:set', 'x').set('consistent:far', 1, 'EX', 1e10).exec();
  const { stdout } = await imported(
    `redis://127.0.0.1:${server.port}`,
    '--to-redis',
    `redis://127.0.0.1:${nodes.ports[0]}`,
  );
  expect(stdout).toMatch(
    /^copied 3 keys .*; skipped as unsupported: 1 of type set under "consistent:".*\nskipped "huge": .*\nskipped 1 key in database 2: .*\n$/,
  );
  expect([await target.llen('long'), await target.lindex('long', 1), await target.lindex('long', 4)]).toEqual([
    5,
    'a',
    'z',
  ]);
  expect(Math.min(await target.ttl('long'), await target.ttl('far'))).toBeGreaterThan(0);
  expect(await target.get('consistent:far')).toBe('1');
  await source.setrange('consistent:large', 7 * 2 ** 20, 'x');
  const consistent = ['--to-redis', `redis://127.0.0.1:${nodes.ports[0]}`, '--prefix', 'consistent:'];
  for (const more of [[], ['--dry-run']])
    expect((await imported(`redis://127.0.0.1:${server.port}`, ...consistent, ...more)).stdout).toMatch(
      / 1 key .*; skipped as unsupported: 1 of type set under "consistent:".*\nskipped "consistent:large": .*7 MiB/,
    );
  source.disconnect();
  target.disconnect();
  await server.stop();
});

test.skipIf(redis === undefined)(
  'fails on a wrong password, and reports when the source is a Redis Cluster node',
  async () => {
    const [bus] = await freePorts(1);
    const nodes = join(await mkdtemp(join(tmpdir(), 'quorate-import-')), 'nodes.conf');
    const server = await OwnRedis.start(
      ...[
        '--requirepass',
        'right',
        '--cluster-enabled',
        'yes',
        '--cluster-port',
        String(bus),
        '--cluster-config-file',
        nodes,
      ],
    );
    await expect(imported(`redis://:wrong@127.0.0.1:${server.port}`, '--dry-run')).rejects.toThrow('WRONGPASS');
    const { stdout } = await imported(`redis://:right@127.0.0.1:${server.port}`, '--dry-run');
    expect(stdout).toContain('import from each of its masters');
    await server.stop();
    await rm(dirname(nodes), { recursive: true });
  },
);

test.skipIf(redis === undefined)('connects to a TLS node with --tls', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'quorate-import-'));
  await promisify(execFile)(process.execPath, [COMMAND, 'certs', 'a=127.0.0.1'], { cwd: folder });
  const [port, redisPort, dataPort] = (await freePorts(3)) as [number, number, number];
  const node = await startNode({
    ...{ name: 'a', dataDir: join(folder, 'a'), tls: join(folder, 'certs', 'a'), logLevel: 'error' },
    ...{ port, httpPort: false, etcdPort: false, redisPort, dataPort, dataSeeds: [`127.0.0.1:${dataPort}`] },
    initialCluster: { a: `127.0.0.1:${port}` },
  });
  const server = await OwnRedis.start();
  const source = new Redis(server.port);
  await source.set('user:1', 'ada');
  const flags = ['--to-redis', `redis://127.0.0.1:${redisPort}`, '--tls', join(folder, 'certs', 'client')];
  await vi.waitFor(async () => {
    expect((await imported(`redis://127.0.0.1:${server.port}`, ...flags)).stdout).toMatch(/^copied 1 key/);
  }, 30_000);
  source.disconnect();
  await Promise.all([server.stop(), node.stop()]);
  await rm(folder, { recursive: true });
});

test.skipIf(redis === undefined)('reports a replica that has not synchronised with its master', async () => {
  const server = await OwnRedis.start('--replicaof', '127.0.0.1', String((await freePorts(1))[0]));
  const { stdout } = await imported(`redis://127.0.0.1:${server.port}`, '--dry-run');
  await server.stop();
  expect(stdout).toContain('import from the master');
});
