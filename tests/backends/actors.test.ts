import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import pg from 'pg';
import { defineActor, inspectActors, startActors } from 'quorate/actors';
import type { Coordinator } from 'quorate/engines';
import { postgres } from 'quorate/engines/postgres';
import { redis } from 'quorate/engines/redis';
import { describe, expect, onTestFinished, test } from 'vitest';
import { COMMAND } from '../../tools/test/command.ts';
import { PostgresServer, postgresPrograms } from '../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../servers/redis-server.fixture.ts';
import { TESTS_ALL_VARIANTS } from '../servers/variants.fixture.ts';

const OPTIONS = { ttlMs: 1000, shards: 16, timeoutMs: 60_000 };
const ACTORS = 24;
const WAIT = { timeout: 60_000, interval: 25 };

const counter = defineActor('counter', { state: () => 0, calls: { add: (self) => ++self.state } });

/** One instance of an application. It has no signal handlers. */
const program = (connect: string, work: string): string => `
  import { defineActor, startActors } from 'quorate/actors';
  ${connect}
  const counter = defineActor('counter', { state: () => 0, calls: { add: (self) => ++self.state } });
  const actors = await startActors(shared, { counter }, ${JSON.stringify(OPTIONS)});
  process.send('ready');
  process.once('disconnect', () => process.exit());
  ${work}`;

interface Database {
  readonly shared: Coordinator<unknown>;
  readonly url: string;
  /** Source text that defines `shared`. */
  readonly connect: string;
}

const QUIET = { onWarning: () => {} };

async function onPostgres(): Promise<Database> {
  const server = await PostgresServer.start(postgresPrograms()!);
  const url = `postgres://postgres@${server.host}:${server.port}/postgres`;
  const pool = new pg.Pool({ connectionString: url });
  onTestFinished(() => pool.end().then(() => server.stop()));
  const connect = `import pg from 'pg'; import { postgres } from 'quorate/engines/postgres';
    const shared = postgres(new pg.Pool({ connectionString: '${url}' }), { onWarning() {} });`;
  return { shared: postgres(pool, QUIET) as Coordinator<unknown>, url, connect };
}

async function onRedis(): Promise<Database> {
  const server = await RedisServer.start(redisPrograms()[0]!);
  const url = `redis://${server.host}:${server.port}`;
  const client = new Redis(url);
  onTestFinished(() => client.quit().then(() => server.stop()));
  const connect = `import { Redis } from 'ioredis'; import { redis } from 'quorate/engines/redis';
    const shared = redis(new Redis('${url}'), { onWarning() {} });`;
  return { shared: redis(client, QUIET) as Coordinator<unknown>, url, connect };
}

async function startHost({ connect }: Database, work = ''): Promise<ChildProcess> {
  const cwd = fileURLToPath(new URL('..', import.meta.url));
  const args = ['--input-type=module', '--eval', program(connect, work)];
  const host = spawn(process.execPath, args, { cwd, stdio: ['ignore', 'inherit', 'inherit', 'ipc'] });
  onTestFinished(() => void host.kill('SIGKILL'));
  await new Promise((resolve, reject) =>
    host.once('message', resolve).once('exit', () => reject(new Error('a host has exited'))),
  );
  return host;
}

async function countsExactly(database: Database): Promise<void> {
  const { shared, url } = database;
  await shared.prepare();
  const old = await Promise.all([startHost(database), startHost(database)]);
  const actors = await startActors(shared, { counter }, { ...OPTIONS, clientOnly: true });
  onTestFinished(() => actors.close({ timeoutMs: 0 }));

  // Each counter has one caller, so every result must be the previous one plus 1.
  const counts = new Array<number>(ACTORS).fill(0);
  let isOver = false;
  const load = Promise.all(
    counts.map(async (_, id) => {
      for (; !isOver; await pause(20)) expect(await actors.counter(`${id}`).add()).toBe(++counts[id]!);
    }),
  );
  const shardsByHost = async (): Promise<number[]> =>
    (await inspectActors(shared))[0]!.processes.filter(({ status }) => status !== 'client').map(({ shards }) => shards);
  /** Waits until the shards are distributed like this, and every counter has advanced since. */
  const servedBy = async (...shards: number[]): Promise<void> => {
    await expect.poll(shardsByHost, WAIT).toEqual(shards);
    const before = [...counts];
    while (counts.some((count, id) => count < before[id]! + 2)) await Promise.race([load, pause(10)]);
  };
  await servedBy(8, 8);

  const hosts: ChildProcess[] = [];
  for (const host of old) {
    hosts.push(await startHost(database));
    host.kill('SIGTERM');
    await once(host, 'exit');
    await servedBy(8, 8);
  }

  hosts[0]!.kill('SIGSTOP');
  await servedBy(16);
  hosts[0]!.kill('SIGCONT');
  await servedBy(8, 8);

  hosts[1]!.kill('SIGKILL');
  await servedBy(16);
  isOver = true;
  await load;

  const cli = async (...args: string[]): Promise<string> =>
    (await promisify(execFile)(process.execPath, [COMMAND, 'actors', ...args, '--engine', url, '--timeout', '60']))
      .stdout;
  expect(await cli()).toMatch(
    /^GROUP +PROCESS +ADDRESS +STATUS +SHARDS[\s\S]*^default +\w+ +127\.0\.0\.1:\d+ +\w+ +\d+ .*counter@1$/m,
  );
  expect(JSON.parse(await cli('show', 'counter', '3', '--json'))).toMatchObject({ id: '3', state: counts[3] });
  expect(await cli('delete', 'counter', '3')).toBe('actor counter/3: deleted\n');
  // The header takes the place of the deleted actor.
  expect((await cli('list', 'counter')).trim().split('\n')).toHaveLength(ACTORS);
  expect(await actors.counter('3').add()).toBe(1);
}

describe('actors fail no call and count exactly through a rolling deployment, a long SIGSTOP and kill -9', () => {
  test.skipIf(postgresPrograms() === undefined)(
    'on PostgreSQL',
    async () => countsExactly(await onPostgres()),
    180_000,
  );
  if (TESTS_ALL_VARIANTS)
    test.skipIf(redisPrograms().length === 0)('on Redis', async () => countsExactly(await onRedis()), 180_000);
});

test.skipIf(redisPrograms().length === 0).each([
  ['SIGINT', 'does not catch errors', `for (;;) await actors.counter('x').add();`],
  ['SIGTERM', 'retries immediately', `for (;;) await actors.counter('x').add().catch(() => {});`],
] as const)(
  '%s hands the actors over while the application calls them and %s',
  async (signal, _, work) => {
    const database = await onRedis();
    const host = await startHost(database, work);
    host.kill(signal);
    expect(await once(host, 'exit')).toEqual([null, signal]);
    expect((await inspectActors(database.shared)).flatMap(({ processes }) => processes)).toEqual([]);
  },
  60_000,
);
