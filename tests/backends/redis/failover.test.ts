import { basename } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { TcpLink } from '@quorate/engines/conformance';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { describe, expect, test } from 'vitest';
import { redisOrSkipped } from '../../servers/installed.fixture.ts';
import { RedisServer } from '../../servers/redis-server.fixture.ts';

const programs = redisOrSkipped();

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

describe.each(programs.map((program) => [basename(program), program]))('%s', (_name, program) => {
  test('a promoted replica has the replicated state, and rejects late writes under a lease that was not replicated', async () => {
    const first = await RedisServer.start(program, '--repl-diskless-sync-delay', '0');
    const replica = await RedisServer.start(program, '--replicaof', first.host, String(first.port));
    // The address that applications use, which always leads to the current master.
    const master = { host: first.host, port: first.port };
    const link = await TcpLink.open(master);
    const clients = [0, 1].map(() => new Redis(link.port, '127.0.0.1'));
    for (const client of clients) client.on('error', () => {});
    const [a, b] = clients.map((client) => redis(client)) as [ReturnType<typeof redis>, ReturnType<typeof redis>];

    const early = await a.lock('early').acquire();
    await a.once('early', () => 'once');
    while (!(await replica.ask('hexists', '{quorate}:values', 'once/early')).startsWith(':1')) await pause(20);
    const onReplica = new Redis(replica.port, replica.host);
    await expect(redis(onReplica).channel('news').publish(1)).rejects.toThrow('reconnectOnError');
    onReplica.disconnect();
    // Simulate a network partition: the old master keeps serving for a while after the replica is promoted.
    await replica.ask('replicaof', 'no', 'one');
    const late = await a.lock('late', { ttlMs: 2000 }).acquire();
    await a.once('late', () => 'once');
    await first.kill();
    master.port = replica.port;

    expect(await b.lock('early').tryAcquire()).toBeUndefined();
    expect(await b.once('early', () => 'twice')).toBe('once');
    // Both writes are lost, so another caller acquires the lock immediately and the work runs again.
    const next = await b.lock('late').acquire();
    expect(next.token).toBeGreaterThan(late.token);
    expect(await b.once('late', () => 'twice')).toBe('twice');

    const write = (text: string, under: typeof late): Promise<unknown> =>
      a.backend.records.put(text, bytes(text), 0n, under);
    await expect(write('stale', late)).rejects.toMatchObject({ code: 'lease-lost' });
    await write('early', early);
    await write('next', next);
    while (!late.signal.aborted) await pause(20);
    expect(early.signal.aborted).toBe(false);

    for (const client of clients) client.disconnect();
    await link.close();
    for (const server of [first, replica]) await server.stop();
  });
});
