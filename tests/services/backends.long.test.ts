/** The same calls on every backend, with a restart of the server where its fixture allows one. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';
import { connect } from 'quorate';
import type { Coordinator } from 'quorate/engines';
import { consul } from 'quorate/engines/consul';
import { etcd } from 'quorate/engines/etcd';
import { mysql } from 'quorate/engines/mysql';
import { quorate } from 'quorate/engines/quorate';
import { redis } from 'quorate/engines/redis';
import { services } from 'quorate/services';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { ProcessCluster } from '../chaos/process-cluster.ts';
import { EtcdProcess } from '../gateways/etcd/etcd-process.fixture.ts';
import { ConsulServer, consulProgram } from '../servers/consul-server.fixture.ts';
import { MysqlServer, mysqlPrograms } from '../servers/mysql-server.fixture.ts';
import { program } from '../servers/own-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';

const WAIT = { timeout: 60_000, interval: 100 };
const QUIET = { onWarning() {}, handleSignals: false };
const TIMEOUT_MS = 180_000;

/** `flags` select the same registry for `quorate proxy`. */
async function exercise(shared: Coordinator<unknown>, flags: string[], restart?: () => Promise<void>): Promise<void> {
  await shared.prepare();
  const mesh = services(shared, { pollMs: 200 });
  const register = async (name: string) => {
    const server = createServer((_, response) => response.end(name));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return mesh.register('orders', { server, id: name, drainMs: 500 });
  };
  const first = await register('first');
  const sizes: number[] = [];
  await mesh.watch('orders', { onChange: (all) => sizes.push(all.length) });

  const proxy = spawn(process.execPath, [COMMAND, 'proxy', '--service', 'orders', '--listen', '127.0.0.1:0', ...flags]);
  onTestFinished(() => void proxy.kill('SIGKILL'));
  const [url] = /http:\S+/.exec(String(await once(proxy.stdout, 'data')))!;
  const answers = (): Promise<string[]> =>
    Promise.all([mesh.fetch('http://orders/'), fetch(url)].map(async (response) => (await response).text()));
  expect(await answers()).toEqual(['first', 'first']);

  await restart?.();
  for (let count = 0; count < 10; count++, await sleep(150)) expect(await answers()).toEqual(['first', 'first']);
  const listed = [{ name: 'orders', instances: [{ id: 'first', status: 'passing' }] }];
  await vi.waitFor(async () => expect(await mesh.list()).toMatchObject(listed), WAIT);

  await register('second');
  await first.deregister();
  await vi.waitFor(async () => expect(await answers()).toEqual(['second', 'second']), WAIT);
  expect(sizes).not.toContain(0);
  await mesh.close();
  expect(await mesh.list()).toEqual([]);
  await shared.close();
}

test('Redis, which loses its data in a restart', { timeout: TIMEOUT_MS }, async () => {
  const server = await RedisServer.start(redisPrograms()[0]!);
  const client = new Redis(server.port, server.host).on('error', () => {});
  onTestFinished(() => server.stop().then(() => client.disconnect()));
  const restart = (): Promise<void> => server.kill().then(() => server.begin());
  await exercise(redis(client, QUIET), ['--engine', `redis://127.0.0.1:${server.port}`], restart);
});

test('MariaDB', { timeout: TIMEOUT_MS }, async () => {
  const server = await MysqlServer.start(mysqlPrograms().find(({ name }) => name === 'MariaDB')!);
  const pool = createPool({ host: server.host, port: server.port, user: 'root' });
  onTestFinished(() => pool.end().finally(() => server.stop()));
  await pool.query('create database if not exists shop');
  const flags = ['--engine', `mysql://root@127.0.0.1:${server.port}/shop`];
  await exercise(mysql(pool, { ...QUIET, database: 'shop' }) as Coordinator<unknown>, flags);
});

test('etcd', { timeout: TIMEOUT_MS }, async () => {
  const server = await EtcdProcess.start(program('etcd')!);
  onTestFinished(() => server.stop());
  const address = `127.0.0.1:${server.port}`;
  const restart = (): Promise<void> => server.kill().then(() => server.begin());
  await exercise(etcd({ ...QUIET, endpoints: [address] }), ['--engine', `etcd://${address}`], restart);
});

test('a Quorate cluster', { timeout: TIMEOUT_MS }, async () => {
  await using cluster = await ProcessCluster.start(1);
  await using client = await connect(cluster.endpoints.join());
  await exercise(quorate(client, QUIET), ['--endpoints', cluster.endpoints.join()], async () => {
    await cluster.kill(cluster.nodes[0]!);
    cluster.spawn(cluster.nodes[0]!);
    await cluster.untilLeader();
  });
});

describe.skipIf(consulProgram() === undefined)('Consul', () => {
  test('holds the registry in its key-value store', { timeout: TIMEOUT_MS }, async () => {
    const server = await ConsulServer.start(consulProgram()!);
    onTestFinished(() => server.stop());
    const address = `127.0.0.1:${server.port}`;
    await exercise(consul({ ...QUIET, endpoints: [`http://${address}`] }), ['--engine', `consul://${address}`]);
  });
});
