/** A primary and its replica for each kind of failover. The servers stop when the test ends. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TcpLink } from '@quorate/engines/conformance';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../free-ports.ts';
import { type MysqlProgram, MysqlServer } from './mysql-server.fixture.ts';
import { OwnServer } from './own-server.fixture.ts';
import { PostgresServer } from './postgres-server.fixture.ts';
import { RedisServer } from './redis-server.fixture.ts';

export const PATIENT = { timeout: 60_000, interval: 50 };

export interface Replicated {
  /** For `openBackend()`. It stays valid after the failover. */
  readonly url: string;
  /** Runs a statement on the present primary, and returns its rows. */
  sql?(text: string): Promise<Record<string, unknown>[]>;
  /** Resolves when the replica has every write that was acknowledged before the call. */
  caughtUp(): Promise<void>;
  stopReplication(): Promise<void>;
  /** The primary acknowledges no further write. */
  stopWrites(): Promise<void>;
  killPrimary(): Promise<void>;
  /** Promotes the replica, or waits until the servers have done so. */
  promote(): Promise<void>;
}

async function owned<Server extends { stop(): Promise<void> }>(starting: Promise<Server>): Promise<Server> {
  const server = await starting;
  onTestFinished(() => server.stop());
  return server;
}

async function linkTo(address: { readonly host: string; readonly port: number }): Promise<TcpLink> {
  const link = await TcpLink.open(address);
  onTestFinished(() => link.close());
  return link;
}

type Sql = NonNullable<Replicated['sql']>;

/** One address that leads to the primary, and after the promotion to the replica. */
async function sqlPair(primary: OwnServer, replica: OwnServer, [onPrimary, onReplica]: readonly [Sql, Sql]) {
  const address = { host: primary.host, port: primary.port };
  const link = await linkTo(address);
  await onPrimary('create table marker (n int)');
  let markers = 0;
  return {
    port: link.port,
    sql: (text: string) => (address.port === primary.port ? onPrimary : onReplica)(text),
    async caughtUp() {
      await onPrimary(`insert into marker values (${++markers})`);
      await expect.poll(() => onReplica(`select n from marker where n = ${markers}`), PATIENT).toHaveLength(1);
    },
    stopWrites: async () => link.set('cut'),
    moveAddress() {
      address.port = replica.port;
      link.set('pass');
    },
  };
}

export async function postgresStandby(programs: string): Promise<Replicated> {
  const primary = await owned(PostgresServer.start(programs));
  const replication = await linkTo(primary);
  const standby = await owned(PostgresServer.standby(programs, { host: primary.host, port: replication.port }));
  const sqlOn = ({ host, port }: OwnServer): Sql => {
    const pool = new pg.Pool({ host, port, user: 'postgres' }).on('error', () => {});
    onTestFinished(() => pool.end());
    return async (text) => (await pool.query(text)).rows;
  };
  const onStandby = sqlOn(standby);
  const { port, moveAddress, ...pair } = await sqlPair(primary, standby, [sqlOn(primary), onStandby]);
  return {
    ...pair,
    url: `postgres://postgres@127.0.0.1:${port}/postgres`,
    stopReplication: async () => replication.set('cut'),
    killPrimary: () => primary.kill('SIGQUIT'),
    async promote() {
      await onStandby('select pg_promote()');
      moveAddress();
    },
  };
}

export async function mysqlReplica(program: MysqlProgram): Promise<Replicated> {
  const start = (id: number) => owned(MysqlServer.start(program, [`--server-id=${id}`, '--log-bin=binlog']));
  const [primary, replica] = await Promise.all([start(1), start(2)]);
  const sqlOn = async ({ host, port }: OwnServer): Promise<Sql> => {
    const pool = createPool({ host, port, user: 'root', connectionLimit: 1 });
    onTestFinished(() => pool.end().catch(() => {}));
    await pool.query('create database if not exists app');
    await pool.query('use app');
    return async (text) => (await pool.query(text))[0] as Record<string, unknown>[];
  };
  const onPrimary = await sqlOn(primary);
  const onReplica = await sqlOn(replica);
  await onReplica(
    program.name === 'MySQL'
      ? `change replication source to source_host = '${primary.host}', source_port = ${primary.port}, source_user = 'root'`
      : `change master to master_host = '${primary.host}', master_port = ${primary.port}, master_user = 'root'`,
  );
  await onReplica('start replica');
  const { port, moveAddress, ...pair } = await sqlPair(primary, replica, [onPrimary, onReplica]);
  return {
    ...pair,
    url: `mysql://root@127.0.0.1:${port}/app`,
    stopReplication: async () => void (await onReplica('stop replica io_thread')),
    killPrimary: () => primary.kill(),
    async promote() {
      await onReplica('stop replica');
      moveAddress();
    },
  };
}

const QUICK_SYNC = ['--repl-diskless-sync-delay', '0'];

async function redisPair(primary: RedisServer, replica: RedisServer): Promise<Omit<Replicated, 'url'>> {
  const infoOf = (server: RedisServer): Promise<string> => server.ask('info', 'replication');
  const offsetOf = async (server: RedisServer) => Number(/master_repl_offset:(\d+)/.exec(await infoOf(server))![1]);
  await expect.poll(() => infoOf(replica), PATIENT).toContain('master_link_status:up');
  return {
    async caughtUp() {
      const offset = await offsetOf(primary);
      await expect.poll(() => offsetOf(replica), PATIENT).toBeGreaterThanOrEqual(offset);
    },
    async stopReplication() {
      await replica.ask('config', 'set', 'masteruser', 'nobody', 'masterauth', 'wrong');
      await replica.ask('client', 'kill', 'type', 'master');
    },
    stopWrites: async () => void (await primary.ask('client', 'pause', '60000', 'write')),
    killPrimary: () => primary.kill(),
    promote: () => expect.poll(() => infoOf(replica), PATIENT).toContain('role:master'),
  };
}

class Sentinel extends OwnServer {
  static async start(program: string, primary: OwnServer): Promise<Sentinel> {
    const sentinel = new Sentinel(await OwnServer.place(program));
    const file = join(sentinel.directory, 'sentinel.conf');
    const settings = [
      `bind ${sentinel.host}`,
      `port ${sentinel.port}`,
      `sentinel monitor main ${primary.host} ${primary.port} 1`,
      'sentinel down-after-milliseconds main 2000',
    ];
    writeFileSync(file, settings.join('\n'));
    let printed = '';
    sentinel.launch(program, [file, '--sentinel'], {}).stdout!.on('data', (chunk) => (printed += chunk));
    await expect.poll(() => printed, PATIENT).toContain('+slave');
    return sentinel;
  }
}

export async function redisSentinel(program: string): Promise<Replicated> {
  const primary = await owned(RedisServer.start(program, ...QUICK_SYNC));
  const replica = await owned(RedisServer.start(program, '--replicaof', primary.host, String(primary.port)));
  const pair = await redisPair(primary, replica);
  const sentinel = await owned(Sentinel.start(program, primary));
  return { ...pair, url: `redis+sentinel://${sentinel.host}:${sentinel.port}/main` };
}

/** The primary that fails has all slots but two, so that it holds all the data. The other two primaries vote. */
export async function redisCluster(program: string): Promise<Replicated> {
  const nodes: RedisServer[] = [];
  for (const busPort of (await freePorts(4)).map(String)) {
    const settings = ['--cluster-enabled', 'yes', '--cluster-port', busPort, '--cluster-node-timeout', '2000'];
    const node = await owned(RedisServer.start(program, ...settings, ...QUICK_SYNC));
    await nodes[0]?.ask('cluster', 'meet', node.host, String(node.port), busPort);
    await node.ask('cluster', 'set-config-epoch', String(nodes.push(node)));
  }
  const [primary, first, second, replica] = nodes as [RedisServer, RedisServer, RedisServer, RedisServer];
  await first.ask('cluster', 'addslots', '0');
  await second.ask('cluster', 'addslots', '1');
  await primary.ask('cluster', 'addslotsrange', '2', '16383');
  for (const node of nodes) await expect.poll(() => node.ask('cluster', 'info'), PATIENT).toContain('cluster_state:ok');
  await replica.ask('cluster', 'replicate', /[0-9a-f]{40}/.exec(await primary.ask('cluster', 'myid'))![0]);
  for (const node of nodes) await expect.poll(() => node.ask('cluster', 'nodes'), PATIENT).toContain('slave');
  return { ...(await redisPair(primary, replica)), url: `redis://${primary.host}:${primary.port}` };
}
