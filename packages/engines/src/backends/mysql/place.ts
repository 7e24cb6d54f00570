/** Tells to which server and database a connection leads. */
import { hasOnlyOne, spareConnections } from '../sql/pool.ts';
import { connectionOf, type Place, type PlaceQueries } from '../sql/transaction-place.ts';
import { type MysqlClient, type Query, queryOf } from './client.ts';
import { either } from './expressions.ts';

/** Not every version of MariaDB has an id. The upper bits of its short UUIDs hold the start time of the server. */
const SERVER = `concat_ws(' ', @@hostname, @@port, ${either('uuid_short() >> 24', '@@server_uuid')})`;
const PLACE = `select if(@@global.read_only in ('0', 'OFF'), ${SERVER}, null) as server, database() as name`;

/** Only for the pool: in a transaction, reading the catalog could begin its snapshot. */
const PLACE_AND_COPIES = `${PLACE}, count(*) as copies from information_schema.tables where table_name = 'quorate_outbox'`;

/** @param isQualified Whether the coordinator has a `database`, so that the connection's own does not matter. */
export function placeQueries(client: MysqlClient, poolQuery: Query, isQualified: boolean): PlaceQueries<MysqlClient> {
  const placeOf = async (query: Query, sql: string): Promise<Place> => {
    const [row] = (await query(sql)).rows;
    const text = (name: string): string | undefined => row?.[name]?.toString();
    const copies = text('copies') === undefined ? undefined : Number(text('copies'));
    return { server: text('server'), namespace: isQualified ? undefined : text('name'), copies };
  };
  return {
    isQualified,
    ofPool: () => placeOf(poolQuery, isQualified ? PLACE : PLACE_AND_COPIES),
    ofTransaction: async (tx) => placeOf(queryOf(tx, 'tx'), PLACE),
    // `_pool` is private to `mysql2`. Without it, each connection is asked once.
    owns: (connection) =>
      connection === connectionOf(client) || Object(connection)._pool === (Object(client).pool ?? client),
    connectionsInUse() {
      if ((spareConnections(client as object) ?? 1) > 0) return undefined;
      return hasOnlyOne(client) ? 'only' : 'all';
    },
    otherNamespace: (found, expected) =>
      `this transaction uses the database ${found}, but this coordinator reads Quorate's tables in ${expected}: roll back, and set the database option of mysql(), or the prefix of a backend URL`,
  };
}
