/** The check of tests/growth on each server. growth.test.ts has Redis, and tests/backends/sqlite has SQLite. */
import { mkdtempSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Backend, Coordinator } from '@quorate/engines';
import { consul } from '@quorate/engines/consul';
import { etcd } from '@quorate/engines/etcd';
import { mysql } from '@quorate/engines/mysql';
import { postgres } from '@quorate/engines/postgres';
import { quorate } from '@quorate/engines/quorate';
import { zookeeper } from '@quorate/engines/zookeeper';
import { createPool, type RowDataPacket } from 'mysql2/promise';
import pg from 'pg';
import { startNode } from 'quorate';
import { describe, expect, onTestFinished, test } from 'vitest';
import { realEnv } from '../../contract/trial.fixture.ts';
import { freePorts } from '../../free-ports.ts';
import { EtcdProcess } from '../../gateways/etcd/etcd-process.fixture.ts';
import { type Cost, excessiveGrowth, type GrowthSubject, observed, type Site } from '../../growth/growth.fixture.ts';
import { SCENES } from '../../growth/scenes.fixture.ts';
import { ConsulServer, consulProgram } from '../../servers/consul-server.fixture.ts';
import { mysqlOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer } from '../../servers/mysql-server.fixture.ts';
import { type OwnServer, program } from '../../servers/own-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { ZooKeeperServer, zookeeperClasses } from '../../servers/zookeeper-server.fixture.ts';

const QUIET = { onWarning() {}, handleSignals: false };

async function started<Server extends OwnServer>(starting: Promise<Server>): Promise<Server> {
  const server = await starting;
  onTestFinished(() => server.stop());
  return server;
}

async function siteOf<Tx>(open: () => Coordinator<Tx>, more: Partial<Site> = {}): Promise<Site> {
  await using shared = open();
  await shared.prepare();
  return { env: realEnv, connect: () => open().backend as Backend<unknown>, ...more };
}

const expectNoExcess = async (subject: GrowthSubject): Promise<void> =>
  expect(await excessiveGrowth(subject)).toEqual([]);

/** ZooKeeper reads one node per request. Concurrent requests share a connection, and so their round trip. */
const WITHOUT_BATCHES = {
  'shared.cronJobs': 'pipelined',
  'shared.instances': 'pipelined',
  'shared.openSagas': 'pipelined',
  'sagas.stuck': 'pipelined',
  'admin.problems': 'pipelined',
} as const;

describe('no operation costs more than its work', () => {
  test.skipIf(postgresPrograms() === undefined)('on PostgreSQL', async () => {
    const settings = ['shared_preload_libraries=pg_stat_statements', 'autovacuum=off'];
    const { host, port } = await started(PostgresServer.start(postgresPrograms()!, settings));
    const pool = new pg.Pool({ host, port, user: 'postgres', idleTimeoutMillis: 0 }).on('error', () => {});
    const observer = new pg.Pool({ host, port, user: 'postgres', max: 1 }).on('error', () => {});
    let received = 0;
    pool.on('connect', (client) => {
      (client as unknown as pg.Client).connection.stream.on('data', (data: Buffer) => {
        received += data.length;
      });
    });
    await observer.query('create extension pg_stat_statements');
    async function totals(): Promise<Cost> {
      const { rows } = await observer.query(`select coalesce(sum(calls), 0)::int as statements,
          coalesce(sum(shared_blks_hit + shared_blks_read), 0)::int as work
        from pg_stat_statements where query not like '%pg_stat_statements%' and query not like 'select pg_notify%'`);
      return { ...rows[0], received };
    }
    const settle = () => observer.query('vacuum analyze');
    const subject = (round: number): GrowthSubject => ({
      // With fewer rows, a sequential scan reads no more pages than an index.
      many: 500,
      withSite: async (name, use) =>
        use(await siteOf(() => postgres(pool, { schema: `${name}_${round}`, ...QUIET }), { totals, settle })),
    });
    // A connection reads up to 300 pages of the catalog when it first calls a function, and the pool decides which
    // operation pays for that. Real growth shows in a second measurement too.
    const operationOf = (line: string): string => line.split(' is not ')[0]!;
    const suspects = (await excessiveGrowth(subject(1))).map(operationOf);
    const scenes = SCENES.filter(({ operations }) => suspects.some((name) => name in operations));
    const repeated = await excessiveGrowth(subject(2), scenes);
    expect(repeated.filter((line) => suspects.includes(operationOf(line)))).toEqual([]);
  });

  test.each(mysqlOrSkipped().slice(0, 1))('on $name', async (mysqlProgram) => {
    const { host, port } = await started(MysqlServer.start(mysqlProgram));
    const observer = createPool({ host, port, user: 'root', connectionLimit: 1 });
    // Counted at the client, because the server's `Bytes_sent` can lag until the next operation.
    let received = 0;
    async function totals(): Promise<Cost> {
      const [rows] = await observer.query<RowDataPacket[]>(`show global status
        where Variable_name regexp '^(Questions|Handler_read_(key|next|prev))$'`);
      const sum = (prefix: string): number =>
        rows
          .filter((row) => row['Variable_name'].startsWith(prefix))
          .reduce((all, row) => all + Number(row['Value']), 0);
      return { statements: sum('Questions'), received, work: sum('Handler') };
    }
    await expectNoExcess({
      async withSite(database, use) {
        await observer.query(`create database ${database}`);
        const pool = createPool({ host, port, user: 'root', database });
        pool.on('connection', (connection) => {
          (connection as unknown as { stream: Socket }).stream.on('data', (data: Buffer) => {
            received += data.length;
          });
        });
        await use(await siteOf(() => mysql(pool, QUIET), { totals })).finally(() => pool.end());
      },
    }).finally(() => observer.end());
  });

  // `kv()` takes no prefix, so each size has a node of its own.
  test('on a Quorate node', () =>
    expectNoExcess({
      // The age of a queue's oldest job takes several scans, which are concurrent with those of other queues.
      exceptions: { 'shared.queues with many names': 'pipelined', 'shared.workflows with many names': 'pipelined' },
      async withSite(name, use) {
        const dataDir = mkdtempSync(join(tmpdir(), 'quorate-growth-'));
        onTestFinished(() => rmSync(dataDir, { recursive: true }));
        const [port] = (await freePorts(1)) as [number];
        const initialCluster = { [name]: `127.0.0.1:${port}` };
        const node = await startNode({ name, dataDir, port, initialCluster, logLevel: 'error' });
        const cost = { statements: 0, received: 0 };
        let turn: NodeJS.Immediate | undefined;
        const client = observed(await node.client(), () => (bytes) => {
          cost.received += bytes;
          // The client sends the calls of one turn of the event loop as one message.
          if (turn !== undefined) return;
          cost.statements += 1;
          turn = setImmediate(() => {
            turn = undefined;
          });
        });
        const site = await siteOf(() => quorate(client, QUIET), { totals: async () => ({ ...cost }) });
        await use(site).finally(() => node.stop());
      },
    }));

  test.skipIf(program('etcd') === undefined)('on etcd', async () => {
    const endpoints = [`127.0.0.1:${(await started(EtcdProcess.start(program('etcd')!))).port}`];
    await expectNoExcess({
      withSite: async (prefix, use) => use(await siteOf(() => etcd({ endpoints, prefix, ...QUIET }))),
    });
  });

  test.skipIf(consulProgram() === undefined)('on Consul', async () => {
    const endpoints = [`127.0.0.1:${(await started(ConsulServer.start(consulProgram()!))).port}`];
    await expectNoExcess({
      withSite: async (prefix, use) => use(await siteOf(() => consul({ endpoints, prefix, ...QUIET }))),
    });
  });

  test.skipIf(zookeeperClasses() === undefined)('on ZooKeeper', async () => {
    const endpoints = [`127.0.0.1:${(await started(ZooKeeperServer.start(zookeeperClasses()!))).port}`];
    await expectNoExcess({
      exceptions: WITHOUT_BATCHES,
      withSite: async (name, use) => use(await siteOf(() => zookeeper({ endpoints, prefix: `/${name}`, ...QUIET }))),
    });
  });
});
