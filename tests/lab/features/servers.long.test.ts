import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createPool } from 'mysql2/promise';
import { startNode } from 'quorate';
import { openBackend } from 'quorate/engines';
import { afterAll, describe } from 'vitest';
import { freePorts } from '../../free-ports.ts';
import { MysqlServer, mysqlPrograms } from '../../peers/engines/servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../peers/engines/servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../peers/engines/servers/redis-server.fixture.ts';
import { describeOtherWriters } from './other-writers.fixture.ts';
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
