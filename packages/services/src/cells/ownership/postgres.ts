import { invalid, shown } from '@quorate/engines/internal';
import type { PostgresClient } from '@quorate/engines/postgres';
import type { CellStore } from './cell-store.ts';
import { notInTransaction, rowOf, type SqlCellStoreOptions, tableName } from './sql.ts';

type Rows = readonly Readonly<Record<string, unknown>>[];

/** The first key of the advisory locks: `QCEL` in ASCII. The second is the bucket. */
const LOCK_CLASS = 0x5143454c;

async function query(client: PostgresClient, text: string, values: unknown[] = []): Promise<Rows> {
  return 'unsafe' in client ? client.unsafe(text, values) : (await client.query(text, values)).rows;
}

function checkClient(what: string, client: PostgresClient): void {
  const methods = Object(client);
  if (typeof (methods.unsafe ?? methods.query) !== 'function' || 'escapeId' in methods)
    throw invalid(`${what} must come from pg or postgres.js, not ${shown(client)}`);
}

const isPool = (client: PostgresClient): boolean =>
  'unsafe' in client ? !('savepoint' in client || 'release' in client) : 'totalCount' in client;

/**
 * Returns the ownership table in a cell's PostgreSQL database. `pool` is a `pg.Pool` or a postgres.js client that
 * connects to the primary.
 *
 * @example
 * const local = cell(postgresCellStore(pool));
 */
export function postgresCellStore(pool: PostgresClient, options: SqlCellStoreOptions = {}): CellStore<PostgresClient> {
  checkClient('the pool of postgresCellStore()', pool);
  const table = tableName('postgresCellStore', options, '"');
  // The row lock makes the fence correct at every isolation level, but new share locks overtake a waiting update, so
  // a busy tenant could never be fenced. Advisory locks are granted in order, so both sides take one first.
  const readLocked = `with turn as materialized (select pg_advisory_xact_lock_shared(${LOCK_CLASS}, $1::int))
select c.revision, c.value from turn, ${table} c where c.bucket = $1::int for share of c`;
  const write = `with patience as materialized (select set_config('lock_timeout', '1s', true)),
turn as materialized (select pg_advisory_xact_lock(${LOCK_CLASS}, $1::int) from patience)
update ${table} set value = $2, revision = revision + 1 from turn
where bucket = $1::int and revision = $3::int returning revision`;
  return {
    async create(values) {
      // `if not exists` would need the privilege to create tables even if the table is there.
      const [found] = await query(pool, 'select to_regclass($1::text) is not null as found', [table]);
      if (found?.['found'] !== true)
        await query(
          pool,
          `create table if not exists ${table} (bucket int primary key, revision int not null, value text not null)`,
        );
      const insert = `insert into ${table} select n - 1, 1, value
from json_array_elements_text($1::text::json) with ordinality as t (value, n) on conflict do nothing`;
      await query(pool, insert, [JSON.stringify(values)]);
    },
    async list() {
      return (await query(pool, `select value from ${table} order by bucket`)).map((row) => String(row['value']));
    },
    async read(bucket) {
      return rowOf(await query(pool, `select revision, value from ${table} where bucket = $1::int`, [bucket]));
    },
    async readLocked(tx, bucket) {
      checkClient('tx', tx);
      if (isPool(tx)) throw notInTransaction();
      const rows = await query(tx, readLocked, [bucket]);
      // Recent versions of pg expose the transaction status of the last response.
      if (Object(tx).getTransactionStatus?.() === 'I') throw notInTransaction();
      return rowOf(rows);
    },
    async write(bucket, value, ifRevision) {
      return (await query(pool, write, [bucket, value, ifRevision])).length > 0;
    },
  };
}
