/** Coordinators with default options on temporary servers, which count every statement or command that they send. */
import { Redis } from 'ioredis';
import { createPool } from 'mysql2/promise';
import pg from 'pg';
import type { Coordinator } from 'quorate/engines';
import { mysql } from 'quorate/engines/mysql';
import { postgres } from 'quorate/engines/postgres';
import { redis } from 'quorate/engines/redis';
import { installedOrSkipped, mysqlOrSkipped, redisOrSkipped } from '../../servers/installed.fixture.ts';
import { MysqlServer, mysqlPrograms } from '../../servers/mysql-server.fixture.ts';
import { PostgresServer, postgresPrograms } from '../../servers/postgres-server.fixture.ts';
import { RedisServer, redisPrograms } from '../../servers/redis-server.fixture.ts';

export interface CountedInstance {
  readonly shared: Coordinator<unknown>;
  /** The start of each statement that has been sent. */
  readonly statements: string[];
  connections(): number;
  close(): Promise<void>;
}

export interface CountedServer {
  /** Instances with the same `namespace` share their data. */
  open(namespace: string): Promise<CountedInstance>;
  stop(): Promise<void>;
}

/** Records the calls of a driver's method that sends one statement. */
function record(statements: string[], target: object, method: string): void {
  const send = Reflect.get(target, method) as (...args: unknown[]) => unknown;
  Reflect.set(target, method, (first: string | { text?: string; sql?: string; name?: string }, ...rest: unknown[]) => {
    statements.push(String(typeof first === 'string' ? first : (first.text ?? first.sql ?? first.name)).slice(0, 60));
    return send.call(target, first, ...rest);
  });
}

async function onPostgres(): Promise<CountedServer> {
  const server = await PostgresServer.start(postgresPrograms()!);
  const open = async (schema: string): Promise<CountedInstance> => {
    const statements: string[] = [];
    const pool = new pg.Pool({ host: server.host, port: server.port, user: 'postgres' });
    pool.on('connect', (client) => record(statements, client, 'query'));
    const shared = postgres(pool, { schema }) as Coordinator<unknown>;
    await shared.prepare();
    return {
      shared,
      statements,
      connections: () => pool.totalCount,
      close: () => shared.close().then(() => pool.end()),
    };
  };
  return { open, stop: () => server.stop() };
}

async function onMysql(name: string): Promise<CountedServer> {
  const server = await MysqlServer.start(mysqlPrograms().find((program) => program.name === name)!);
  const open = async (database: string): Promise<CountedInstance> => {
    const statements: string[] = [];
    // mysql2 keeps idle connections unless it is told otherwise.
    const pool = createPool({ host: server.host, port: server.port, user: 'root', maxIdle: 1, idleTimeout: 10_000 });
    let connections = 0;
    pool.pool.on('connection', (connection) => {
      connections += 1;
      Reflect.get(connection, 'stream').once('close', () => connections--);
      record(statements, connection, 'query');
    });
    const shared = mysql(pool, { database, onWarning() {} }) as Coordinator<unknown>;
    await shared.prepare();
    return { shared, statements, connections: () => connections, close: () => shared.close().then(() => pool.end()) };
  };
  return { open, stop: () => server.stop() };
}

async function onRedis(subscribes: boolean): Promise<CountedServer> {
  const server = await RedisServer.start(redisPrograms()[0]!);
  const open = async (prefix: string): Promise<CountedInstance> => {
    const statements: string[] = [];
    const clients = Array.from({ length: subscribes ? 2 : 1 }, () => new Redis(server.port, server.host));
    for (const client of clients) record(statements, client, 'sendCommand');
    const shared = redis(clients[0]!, {
      prefix,
      ...(subscribes && { subscriber: clients[1]! }),
    }) as Coordinator<unknown>;
    const close = async (): Promise<void> => {
      await shared.close();
      for (const client of clients) client.disconnect();
    };
    return { shared, statements, connections: () => clients.length, close };
  };
  return { open, stop: () => server.stop() };
}

/** Returns the installed servers, and registers a skipped test for each other. */
export const countedServers = (): readonly (readonly [name: string, start: () => Promise<CountedServer>])[] => [
  ...(installedOrSkipped('PostgreSQL', postgresPrograms() !== undefined) ? [['PostgreSQL', onPostgres] as const] : []),
  ...mysqlOrSkipped().map(({ name }) => [name, () => onMysql(name)] as const),
  ...(redisOrSkipped().length === 0
    ? []
    : [['Redis', () => onRedis(false)] as const, ['Redis with a subscriber', () => onRedis(true)] as const]),
];
