import pg from 'pg';
import { pause } from '../core/processes.ts';
import { type Server, startPostgres, startStandby } from '../engines/servers.ts';
import { type KvContender, OPENING_BALANCE } from './contender.ts';

/** Further callers wait for a connection, as they would in an application. */
const CONNECTIONS = 32;
const STANDBYS = 2;
/** serialization_failure and deadlock_detected. */
const CONFLICTS: readonly unknown[] = ['40001', '40P01'];
/** A sequential scan would lock the whole table against other serializable transactions. */
const SESSION = '-c default_transaction_isolation=serializable -c enable_seqscan=off -c deadlock_timeout=20ms';

const SELECT = { name: 'select', text: 'select id, balance from accounts where id in ($1, $2)' };
const UPDATE = {
  name: 'update',
  text: 'update accounts set balance = case id when $1 then $3::int else $4::int end where id in ($1, $2)',
};

/** PostgreSQL at `serializable`, with commits that wait for the disk of either of two standbys. */
export class PostgresContender implements KvContender {
  readonly name = 'PostgreSQL';
  readonly #servers: readonly Server[];
  readonly #pool: pg.Pool;

  private constructor(servers: readonly Server[], pool: pg.Pool) {
    this.#servers = servers;
    this.#pool = pool;
  }

  /** Starts the servers. Returns undefined if PostgreSQL is not installed. */
  static async start(): Promise<PostgresContender | undefined> {
    const primary = await startPostgres();
    if (primary === undefined) return undefined;
    const servers = [primary];
    while (servers.length <= STANDBYS) servers.unshift(await startStandby(primary));
    const connection = { host: '127.0.0.1', port: primary.port, user: 'postgres', options: SESSION };
    const pool = new pg.Pool({ ...connection, max: CONNECTIONS, idleTimeoutMillis: 0 });
    await pool.query(`alter system set synchronous_standby_names = 'any 1 (*)'`);
    await pool.query('select pg_reload_conf()');
    while ((await pool.query(`select from pg_stat_replication where sync_state = 'quorum'`)).rowCount !== STANDBYS)
      await pause(50);
    await pool.query('create table accounts (id int primary key, balance int not null) with (fillfactor = 80)');
    return new PostgresContender(servers, pool);
  }

  async openAccounts(first: number, count: number): Promise<void> {
    const insert = 'insert into accounts select id, $3 from generate_series($1::int, $2::int) id';
    await this.#pool.query(insert, [first, first + count - 1, OPENING_BALANCE]);
    await this.#pool.query('vacuum analyze accounts');
  }

  async transfer(from: number, to: number, isOver: () => boolean): Promise<boolean> {
    const client = await this.#pool.connect();
    try {
      while (!isOver()) if (await attempt(client, from, to)) return true;
      return false;
    } finally {
      client.release();
    }
  }

  async close(): Promise<void> {
    this.#pool.on('error', () => {});
    await this.#pool.end();
    for (const server of this.#servers) await server.stop();
  }
}

async function attempt(client: pg.PoolClient, from: number, to: number): Promise<boolean> {
  try {
    await client.query('begin');
    const { rows } = await client.query<{ id: number; balance: number }>({ ...SELECT, values: [from, to] });
    const balanceOf = (account: number): number => rows.find(({ id }) => id === account)!.balance;
    await client.query({ ...UPDATE, values: [from, to, balanceOf(from) - 1, balanceOf(to) + 1] });
    await client.query('commit');
    return true;
  } catch (error) {
    if (!CONFLICTS.includes((error as pg.DatabaseError).code)) throw error;
    await client.query('rollback');
    return false;
  }
}
