/** Runs unmodified Redis tools and libraries against Quorate. */
import { execFile } from 'node:child_process';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import KeyvRedis from '@keyv/redis';
import keyvTestSuite, { keyvIteratorTests } from '@keyv/test-suite';
import { RedisStore } from 'connect-redis';
import express from 'express';
import session from 'express-session';
import Keyv from 'keyv';
import { createClient } from 'redis';
import * as vitest from 'vitest';
import { program } from '../../servers/own-server.fixture.ts';
import { startRedisNodes } from './nodes.fixture.ts';

const { afterAll, describe, expect, test } = vitest;
const run = promisify(execFile);
const nodes = await startRedisNodes();
const [port, other] = nodes.ports.map(String) as [string, string];
afterAll(() => nodes[Symbol.asyncDispose]());

const [benchmark, cli] = [program('redis-benchmark'), program('redis-cli')];
if (benchmark === undefined || cli === undefined)
  console.warn('skipped: redis-benchmark or redis-cli is not installed');

test.skipIf(benchmark === undefined)('redis-benchmark completes its default tests', async () => {
  const { stdout, stderr } = await run(benchmark!, ['-p', port, '-n', '500', '-c', '10', '-P', '5', '--csv']);
  expect(stderr).toBe('');
  const rows = stdout.trim().split('\n').slice(1);
  expect(rows.length).toBeGreaterThanOrEqual(20);
  expect(rows.every((row) => Number(row.split('","')[1]) > 0)).toBe(true);
});

test.skipIf(cli === undefined)('redis-cli finds the biggest keys', async () => {
  const ask = async (...args: readonly string[]): Promise<string> => (await run(cli!, ['-p', other, ...args])).stdout;
  await ask('RPUSH', 'big:list', ...Array.from({ length: 700 }, String));
  await ask('HSET', 'big:hash', 'a', '1', 'b', '2');
  const found = await ask('--bigkeys');
  expect(found).toMatch(/Biggest +list found .*"big:list".* has 700 items/);
  expect(found).toMatch(/Biggest +hash found .*"big:hash".* has 2 fields/);
  expect(await ask('--memkeys')).toMatch(/Biggest +list found .*"big:list".* has \d+ bytes/);
  expect(await ask('-3', '--scan', '--pattern', 'big:*')).toMatch(/big:/);
});

test('connect-redis shares Express sessions across nodes', async () => {
  const clients = [port, other].map((at) => createClient({ url: `redis://127.0.0.1:${at}` }));
  const [first, second] = await Promise.all(
    clients.map(async (client) => {
      await client.connect();
      const app = express();
      app.use(
        session({
          store: new RedisStore({ client, ttl: 60 }),
          secret: 'test',
          resave: false,
          saveUninitialized: false,
        }),
      );
      app.get('/', (request, response) => {
        const held = request.session as unknown as { visits?: number };
        held.visits = (held.visits ?? 0) + 1;
        response.json(held.visits);
      });
      const server = app.listen(0, '127.0.0.1');
      await new Promise((resolve) => server.once('listening', resolve));
      return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/`, server, client };
    }),
  );
  const answer = await fetch(first!.url);
  const cookie = answer.headers.get('set-cookie')!.split(';', 1)[0]!;
  expect(await answer.json()).toBe(1);
  expect(await (await fetch(second!.url, { headers: { cookie } })).json()).toBe(2);
  expect(await (await fetch(first!.url, { headers: { cookie } })).json()).toBe(3);
  const store = new RedisStore({ client: second!.client });
  const ask = promisify((done: (error: unknown, found?: unknown) => void) => store.all(done as never));
  expect(await ask()).toHaveLength(1);
  for (const { server, client } of [first!, second!]) {
    server.close();
    client.destroy();
  }
});

describe('Keyv’s test suite with its Redis adapter', () => {
  const store = () => new KeyvRedis(`redis://127.0.0.1:${port}`);
  keyvTestSuite(vitest as never, Keyv as never, store as never);
  keyvIteratorTests(vitest as never, Keyv as never, store as never);
});
