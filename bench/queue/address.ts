import type pg from 'pg';

export type ServerKind = 'Redis' | 'PostgreSQL' | 'cluster';

/** A server on loopback. `database` is used only on PostgreSQL. */
export interface Address {
  readonly port: number;
  readonly database: string;
}

export const CONNECTIONS = 10;

export const postgresConfig = ({ port, database }: Address): pg.PoolConfig => ({
  host: '127.0.0.1',
  port,
  database,
  user: 'postgres',
  max: CONNECTIONS,
});
