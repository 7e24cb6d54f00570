/** Tells to which server, database and schema a connection leads. */
import { has, hasOnlyOne, poolLimitsOf } from '../sql/pool.ts';
import { connectionOf, type Place, type PlaceQueries } from '../sql/transaction-place.ts';
import type { PostgresClient, Query } from './client.ts';
import type { QueryWithin } from './driver/in-transaction.ts';
import { isPgliteDatabase } from './driver/pglite.ts';

/** A clone has the system identifier of its source, but not its start time. */
const DATABASE = `select current_database()::text as database,
  case when not pg_is_in_recovery() then extract(epoch from pg_postmaster_start_time())::text end as server`;

const DATABASE_AND_SCHEMA = `${DATABASE}, count(*)::int as copies,
  min(relnamespace::regnamespace::text) filter (where oid = to_regclass('quorate_outbox')) as schema
from pg_class where relname = 'quorate_outbox' and relkind in ('r', 'p')`;

const IS_DEFAULT_PATH = `select 1 from pg_settings where name = 'search_path' and setting = reset_val`;

/** @param isQualified Whether the coordinator has a `schema`, so that the `search_path` does not matter. */
export function placeQueries(
  client: PostgresClient,
  poolQuery: Query,
  within: QueryWithin,
  isQualified: boolean,
): PlaceQueries<PostgresClient> {
  const placeOf = async (query: Query): Promise<Place> => {
    const [row] = await query(isQualified ? DATABASE : DATABASE_AND_SCHEMA);
    const text = (name: string): string | undefined => row?.[name]?.toString();
    const copies = text('copies') === undefined ? undefined : Number(text('copies'));
    return { server: text('server'), database: text('database'), namespace: text('schema'), copies };
  };
  return {
    isQualified,
    ofPool: () => placeOf(poolQuery),
    ofTransaction: async (tx) => placeOf(within(tx)),
    pipelines: (tx) => has(Object(tx), 'unsafe') && has(tx, 'savepoint'),
    // `_clients` is private to `pg.Pool`. Without it, each connection is asked once.
    owns: (connection) => [client, ...(Object(client)._clients ?? [])].some((own) => connectionOf(own) === connection),
    connectionsInUse() {
      const spare = poolLimitsOf(client).spareConnections?.();
      if (isPgliteDatabase(client) || (hasOnlyOne(client) && (spare ?? 0) <= 0)) return 'only';
      return spare !== undefined && spare <= 0 ? 'all' : undefined;
    },
    hasDefaultNamespace: async (tx) => (await within(tx)(IS_DEFAULT_PATH)).length > 0,
    otherNamespace: (found, expected) =>
      `the search_path of this transaction leads to Quorate's tables in ${found}, but this coordinator reads those in ${expected}: roll back, and set the schema option of postgres(), or the prefix of a backend URL`,
  };
}
