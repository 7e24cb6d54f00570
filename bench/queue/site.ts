/** A server, and an empty database on it for each measurement. */
import { Redis } from 'ioredis';
import pg from 'pg';
import { type Server, startPostgres, startRedis } from '../engines/servers.ts';
import { type Address, postgresConfig, type ServerKind } from './address.ts';
import type { Contender, QueueClient } from './contenders.ts';

export class Site {
  readonly kind: ServerKind;
  readonly address: Address;
  readonly #server: Server;

  private constructor(kind: ServerKind, server: Server) {
    this.kind = kind;
    this.address = { port: server.port, database: 'bench' };
    this.#server = server;
  }

  /** Returns undefined if the server is not installed. */
  static async start(kind: ServerKind): Promise<Site | undefined> {
    const server = await (kind === 'Redis' ? startRedis() : startPostgres());
    return server && new Site(kind, server);
  }

  async empty(): Promise<void> {
    if (this.kind === 'Redis') {
      const client = new Redis(this.address.port, '127.0.0.1');
      await client.flushall();
      await client.quit();
    } else await this.#run('postgres', 'drop database if exists bench with (force)', 'create database bench');
  }

  /** Empties the server, and calls `measure` with a client of the contender. */
  async withEmptyQueue<T>(contender: Contender, measure: (client: QueueClient) => Promise<T>): Promise<T> {
    await this.empty();
    const client = await contender.open(this.address);
    try {
      return await measure(client);
    } finally {
      await client.close();
    }
  }

  /** Updates the planner's statistics, as autovacuum would have done while a backlog grew. */
  async analyze(): Promise<void> {
    if (this.kind === 'PostgreSQL') await this.#run(this.address.database, 'analyze');
  }

  stop(): Promise<void> {
    return this.#server.stop();
  }

  async #run(database: string, ...statements: string[]): Promise<void> {
    const client = new pg.Client(postgresConfig({ ...this.address, database }));
    await client.connect();
    for (const statement of statements) await client.query(statement);
    await client.end();
  }
}
