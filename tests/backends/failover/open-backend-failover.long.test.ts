/** The client that `openBackend()` creates with each driver finds the new primary without a restart. */
import { spawn } from 'node:child_process';
import { TcpLink } from '@quorate/engines/conformance';
import { describe, expect, onTestFinished, test } from 'vitest';
import { MysqlServer, mysqlPrograms } from '../../servers/mysql-server.fixture.ts';
import type { OwnServer } from '../../servers/own-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { PATIENT, redisSentinel } from '../../servers/replicated-servers.fixture.ts';
import { applicationWith } from '../applications/application.fixture.ts';

/** It keeps every connection of a pool busy, and prints the line that it had last read before each success. */
const PROGRAM = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { openBackend } from '${new URL('../../../packages/engines/src/index.ts', import.meta.url)}';
  const shared = await openBackend(process.argv[1], { onWarning() {} });
  let phase = 'before';
  process.stdin.on('data', (line) => (phase = String(line)));
  for (let n = 0; n < 12; n++) (async () => {
    for (;; await sleep(100)) {
      const begunIn = phase;
      await shared.queue('mail ' + n).add(1).then(() => console.log(begunIn), () => {});
    }
  })();`;

async function expectToFollow(url: string, driver: string, failOver: () => unknown): Promise<void> {
  const args = ['--input-type=module', '--eval', PROGRAM, url];
  const child = spawn(process.execPath, args, { cwd: await applicationWith(driver) });
  onTestFinished(() => void child.kill('SIGKILL'));
  let printed = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (chunk) => (printed += chunk));
  await expect.poll(() => printed, PATIENT).toContain('before\n'.repeat(30));
  await failOver();
  child.stdin.write('after');
  await expect.poll(() => printed, PATIENT).toContain('after');
}

/** An address that can lead elsewhere, while its old connections stay open. */
async function movableAddress(server: OwnServer) {
  const old = await TcpLink.open(server);
  const target = { host: server.host, port: old.port };
  const address = await TcpLink.open(target);
  onTestFinished(async () => void (await Promise.all([old.close(), address.close(), server.stop()])));
  return {
    port: address.port,
    moveTo({ port }: OwnServer) {
      target.port = port;
    },
    /** The machine disappears, and a working server takes its address. */
    vanish() {
      old.set('hold');
      target.port = server.port;
    },
  };
}

const [postgres, [redis], [mysql]] = [postgresPrograms(), redisPrograms(), mysqlPrograms()];

describe.skipIf(redis === undefined).each(['ioredis', 'redis'])('%s', { timeout: 120_000 }, (driver) => {
  test('leaves a server that has become a replica', async () => {
    const primary = await RedisServer.start(redis!);
    const successor = await RedisServer.start(redis!);
    onTestFinished(() => successor.stop());
    const { port, moveTo } = await movableAddress(primary);
    await expectToFollow(`redis://127.0.0.1:${port}`, driver, () => {
      moveTo(successor);
      return primary.ask('replicaof', successor.host, String(successor.port));
    });
  });

  test('leaves a server that has gone silent', async () => {
    const { port, vanish } = await movableAddress(await RedisServer.start(redis!));
    await expectToFollow(`redis://127.0.0.1:${port}`, driver, vanish);
  });

  test('follows Sentinel', async () => {
    const { url, killPrimary } = await redisSentinel(redis!);
    await expectToFollow(url, driver, killPrimary);
  });
});

test.skipIf(postgres === undefined).each([
  ['pg', '?query_timeout=2000'],
  ['postgres', '?query_timeout=2'],
])('%s replaces connections that have gone silent', { timeout: 120_000 }, async (driver, query) => {
  const { port, vanish } = await movableAddress(await PostgresServer.start(postgres!));
  await expectToFollow(`postgres://postgres@127.0.0.1:${port}/postgres${query}`, driver, vanish);
});

test.skipIf(mysql === undefined)(
  'mysql2 replaces connections that have gone silent',
  { timeout: 120_000 },
  async () => {
    const { port, vanish } = await movableAddress(await MysqlServer.start(mysql!));
    await expectToFollow(`mysql://root@127.0.0.1:${port}/mysql?query_timeout=2000`, 'mysql2', vanish);
  },
);
