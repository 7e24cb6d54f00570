import { invalid, shown } from '@quorate/engines/internal';
import type { MysqlClient, MysqlPool, MysqlPromiseClient } from '@quorate/engines/mysql';
import type { CellStore } from './cell-store.ts';
import { notInTransaction, rowOf, type SqlCellStoreOptions, tableName } from './sql.ts';

type Pool = MysqlPool<MysqlPromiseClient & { release(): void; destroy(): void }>;

const IN_TRANSACTION = 1;
const AUTOCOMMIT = 2;

function promised(what: string, client: MysqlClient): MysqlPromiseClient {
  const found = 'promise' in Object(client) ? Object(client).promise() : client;
  if (typeof found?.query === 'function' && 'escapeId' in found) return found;
  throw invalid(`${what} must come from mysql2, not ${shown(client)}`);
}

/**
 * Returns the ownership table in a cell's MySQL or MariaDB database. `pool` is a `mysql2` pool that connects to the
 * primary.
 *
 * @example
 * const local = cell(mysqlCellStore(pool));
 */
export function mysqlCellStore(pool: MysqlClient, options: SqlCellStoreOptions = {}): CellStore<MysqlClient> {
  const own = promised('the pool of mysqlCellStore()', pool) as Pool;
  if (!('getConnection' in own)) throw invalid('mysqlCellStore() needs a pool, not a single connection');
  const table = tableName('mysqlCellStore', options, '`');
  const select = `select revision, value from ${table} where bucket = ?`;
  return {
    async create(values) {
      // The value is binary, so that the character set of the connection cannot change a tenant's name.
      await own.query(
        `create table if not exists ${table} (bucket int primary key, revision int not null, value mediumblob not null) engine = InnoDB`,
      );
      const rows = values.map((value, bucket) => [bucket, 1, Buffer.from(value)]);
      if (rows.length > 0) await own.query(`insert ignore into ${table} (bucket, revision, value) values ?`, [rows]);
    },
    async list() {
      const [rows] = await own.query(`select value from ${table} order by bucket`);
      return rows.map((row: { value: Buffer }) => String(row.value));
    },
    async read(bucket) {
      return rowOf((await own.query(select, [bucket]))[0]);
    },
    async readLocked(tx, bucket) {
      const connection = promised('tx', tx);
      if ('getConnection' in connection) throw notInTransaction();
      const [rows] = await connection.query(`${select} lock in share mode`, [bucket]);
      // Recent versions of mysql2 expose the status flags of the last response.
      const { serverStatus } = Object(connection).connection ?? connection;
      if ((serverStatus & (IN_TRANSACTION | AUTOCOMMIT)) === AUTOCOMMIT) throw notInTransaction();
      return rowOf(rows);
    },
    async write(bucket, value, ifRevision) {
      const connection = await own.getConnection();
      try {
        await connection.query('set session innodb_lock_wait_timeout = 1, autocommit = 1');
        const update = `update ${table} set value = ?, revision = revision + 1 where bucket = ? and revision = ?`;
        const [{ affectedRows }] = await connection.query(update, [Buffer.from(value), bucket, ifRevision]);
        return affectedRows > 0;
      } finally {
        // Writes are rare, and the application must not inherit these session settings.
        connection.destroy();
      }
    },
  };
}
