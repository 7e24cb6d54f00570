import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createPool } from 'mysql2/promise';
import { startNode } from 'quorate';
import { type Coordinator, openBackend } from 'quorate/engines';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { MysqlServer, mysqlPrograms } from '../../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';
import { Operator } from './operator.fixture.ts';
import { describeOtherWriters } from './other-writers.fixture.ts';
import { range, WAIT } from './scenario.fixture.ts';
import { describeDashboard, QUIET } from './suite.fixture.ts';

const postgres = postgresPrograms();
const [mysql] = mysqlPrograms();
const [redis] = redisPrograms();

/** Returns a function that has a server stopped at the end of the enclosing `describe`. */
function stoppedAfterAll(): <T extends { stop(): unknown }>(server: T) => T {
  const servers: { stop(): unknown }[] = [];
  afterAll(async () => {
    for (const server of servers.reverse()) await server.stop();
  });
  return (server) => {
    servers.push(server);
    return server;
  };
}

describe.skipIf(postgres === undefined)('on PostgreSQL', () => {
  const own = stoppedAfterAll();
  let url: string;
  describeDashboard(async () => {
    const { host, port } = own(await PostgresServer.start(postgres!));
    url = `postgres://postgres@${host}:${port}/postgres`;
    return openBackend(url, QUIET);
  });
  describeOtherWriters(() => url);

  test('a lock shows how many processes wait for it', async () => {
    const all = await Promise.all(range(3).map(() => openBackend(url, QUIET)));
    onTestFinished(async () => void (await Promise.all(all.map((each) => each.close({ timeoutMs: 0 })))));
    const [holder, ...others] = all as [Coordinator, ...Coordinator[]];
    await holder.lock('wanted').acquire();
    for (const other of others)
      other
        .lock('wanted')
        .acquire()
        .catch(() => {});
    const held = async () => (await new Operator(holder).open('locks', { search: 'wanted' })).lines('Held');
    await expect.poll(held, WAIT).toEqual([expect.stringMatching(/\| 2$/)]);
  });
});

describe.skipIf(mysql === undefined)('on MySQL', () => {
  const own = stoppedAfterAll();
  describeDashboard(async () => {
    const { host, port } = own(await MysqlServer.start(mysql!));
    const pool = createPool({ host, port, user: 'root' });
    await pool.query('create database shop').finally(() => pool.end());
    return openBackend(`mysql://root@${host}:${port}/shop`, QUIET);
  });
});

describe.skipIf(redis === undefined)('on Redis', () => {
  const own = stoppedAfterAll();
  const open = async () => {
    const { host, port } = own(await RedisServer.start(redis!));
    return openBackend(`redis://${host}:${port}`, QUIET);
  };
  describeDashboard(open, { hasOutboxes: false });
});

describe('on a cluster', () => {
  const own = stoppedAfterAll();
  const open = async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'quorate-dashboard-'));
    own({ stop: () => rmSync(dataDir, { recursive: true, force: true }) });
    const [port] = (await freePorts(1)) as [number];
    own(await startNode({ name: 'n1', dataDir, port, initialCluster: { n1: `127.0.0.1:${port}` }, logLevel: 'error' }));
    return openBackend(`quorate://127.0.0.1:${port}`, QUIET);
  };
  describeDashboard(open, { hasOutboxes: false });
});
