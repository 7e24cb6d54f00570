/** The servers on which the contract suite runs. Each function starts one for the enclosing `describe`. */
import type { Coordinator } from '@quorate/engines';
import { mysql } from '@quorate/engines/mysql';
import { postgres } from '@quorate/engines/postgres';
import { redis } from '@quorate/engines/redis';
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import { afterAll, beforeAll } from 'vitest';
import { type Connection, type ContractBackend, realEnv } from '../../contract/trial.fixture.ts';
import { type MysqlProgram, MysqlServer } from '../../servers/mysql-server.fixture.ts';
import type { OwnServer } from '../../servers/own-server.fixture.ts';
import { PostgresServer } from '../../servers/postgres-server.fixture.ts';
import { RedisServer } from '../../servers/redis-server.fixture.ts';

const POOL_SIZE = 12;
const QUIET = { onWarning: () => {}, handleSignals: false };

const backendOf = <Tx>({ backend }: Coordinator<Tx>): Connection['backend'] => backend as never;

function onServer(
  description: Omit<ContractBackend, 'run'>,
  start: () => Promise<OwnServer>,
  connect: (server: OwnServer) => Connection,
): ContractBackend {
  let server: OwnServer;
  beforeAll(async () => {
    server = await start();
    const { backend, close } = connect(server);
    await backend.prepare?.();
    await close?.();
  });
  afterAll(() => server.stop());
  return { ...description, run: (_needs, check) => check({ env: realEnv, connect: () => connect(server) }) };
}

function occupy(checkOut: () => Promise<{ release(): void }>): () => void {
  const connections = Array.from({ length: 2 * POOL_SIZE }, checkOut);
  return () => {
    for (const connection of connections) connection.then((each) => each.release()).catch(() => {});
  };
}

/** @param hidesPool Passes Quorate only the pool's `query`, so that it cannot reserve a connection. */
export function onPostgres(programs: string): (options?: { hidesPool: boolean }) => ContractBackend {
  const connect = ({ host, port }: OwnServer, hidesPool = false): Connection => {
    const pool = new pg.Pool({ host, port, user: 'postgres', max: POOL_SIZE }).on('error', () => {});
    const client = hidesPool ? { query: pool.query.bind(pool) } : pool;
    return {
      backend: backendOf(postgres(client as pg.Pool, QUIET)),
      occupyPool: () => occupy(() => pool.connect()),
      close: () => pool.end(),
    };
  };
  let started: OwnServer;
  const start = async (): Promise<OwnServer> => {
    started = await PostgresServer.start(programs, ['max_connections=300']);
    return started;
  };
  const backend = onServer({ name: 'PostgreSQL', offers: ['pool'] }, start, connect);
  return (options) => ({
    ...backend,
    run: (_needs, check) => check({ env: realEnv, connect: () => connect(started, options?.hidesPool) }),
  });
}

export function onMysql(program: MysqlProgram): ContractBackend {
  const start = async (): Promise<OwnServer> => {
    const server = await MysqlServer.start(program);
    const pool = createPool({ host: server.host, port: server.port, user: 'root' });
    await pool.query('create database contract').finally(() => pool.end());
    return server;
  };
  return onServer({ name: program.name, offers: ['pool'], lacks: ['kv'] }, start, ({ host, port }) => {
    const pool = createPool({ host, port, user: 'root', database: 'contract', connectionLimit: POOL_SIZE });
    return {
      backend: backendOf(mysql(pool, QUIET)),
      occupyPool: () => occupy(() => pool.getConnection()),
      close: () => pool.end(),
    };
  });
}

export function onRedis(program: string): ContractBackend {
  return onServer(
    { name: 'Redis', offers: [], lacks: ['outboxes', 'kv'] },
    () => RedisServer.start(program),
    ({ host, port }) => {
      const client = new Redis({ host, port });
      return { backend: backendOf(redis(client, QUIET)), close: async () => client.disconnect() };
    },
  );
}
