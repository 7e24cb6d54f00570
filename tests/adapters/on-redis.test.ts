/** Runs the adapters with Redis as the backend. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import keyvTestSuite from '@keyv/test-suite';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import Keyv from 'keyv';
import { SessionStore } from 'quorate/adapters/fastify-session';
import { KeyvStore } from 'quorate/adapters/keyv';
import { socketIoAdapter } from 'quorate/adapters/socket.io';
import { Server } from 'socket.io';
import { io as connect } from 'socket.io-client';
import * as vitest from 'vitest';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';

const { afterAll, beforeAll, describe, expect, test } = vitest;
const PATIENTLY = { timeout: 30_000 };
const [program] = redisPrograms();
if (program === undefined)
  console.log('skipped: neither Redis (Debian: redis-server) nor Valkey (conda-forge: valkey-server) is installed');

describe.skipIf(program === undefined)('on Redis', () => {
  let server: RedisServer;
  const clients: Redis[] = [];
  const open = () => {
    const client = new Redis(server.port);
    const subscriber = client.duplicate();
    clients.push(client, subscriber);
    return redis(client, { subscriber });
  };
  let shared: ReturnType<typeof open>;
  beforeAll(async () => {
    server = await RedisServer.start(program!);
    shared = open();
  });
  afterAll(async () => {
    await shared?.close();
    for (const client of clients) client.disconnect();
    await server?.stop();
  });

  describe("Keyv's own suite", () => {
    const store = () => new KeyvStore(shared.store('cache', { type: 'expiring' }));
    keyvTestSuite(vitest as never, Keyv as never, store as never);
  });

  test('sessions are shared until they are destroyed', async () => {
    const [here, there] = [shared, open()].map(
      (each) => new SessionStore(each.store('sessions', { type: 'expiring' })),
    );
    const get = () => new Promise((resolve) => there!.get('a', (error, session) => resolve(error ?? session)));
    const session = { cookie: { expires: new Date(Date.now() + 60_000) }, name: 'ann' };
    await new Promise<unknown>((resolve) => here!.set('a', session, resolve));
    expect(await get()).toMatchObject({ name: 'ann' });
    await new Promise<unknown>((resolve) => here!.destroy('a', resolve));
    expect(await get()).toBeUndefined();
  });

  test('Socket.IO servers form one cluster', async () => {
    const servers = [shared, open()].map((each) => {
      const http = createServer().listen(0, '127.0.0.1');
      return { http, io: new Server(http, { adapter: socketIoAdapter(each) }) };
    });
    await once(servers[1]!.http, 'listening');
    const { port } = servers[1]!.http.address() as AddressInfo;
    const client = connect(`http://127.0.0.1:${port}`, { transports: ['websocket'], reconnection: false });
    client.on('question', (answer: (text: string) => void) => answer('yes'));
    const count = async () => (await servers[0]!.io.fetchSockets()).length;
    await expect.poll(count, PATIENTLY).toBe(1);
    expect(await servers[0]!.io.timeout(20_000).emitWithAck('question')).toEqual(['yes']);
    servers[1]!.io.of(/^\/tenant/);
    for (let i = 0; i < 8; i++) {
      const tenant = client.io.socket(`/tenant${i}`).on('question', (answer: (text: string) => void) => answer('yes'));
      await new Promise<void>((resolve) => tenant.on('connect', resolve));
      await sleep(300);
      expect(await servers[0]!.io.of(`/tenant${i}`).timeout(20_000).emitWithAck('question')).toEqual(['yes']);
      tenant.close();
    }
    client.close();
    for (const { io } of servers) await io.close();
  });
});
