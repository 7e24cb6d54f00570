/** The schema that a connection URL names. Prisma and JDBC read such a parameter, but the drivers ignore or reject it. */
import { EngineError, invalid, shown } from '../../runtime/errors/engine-error.ts';
import { stateOf } from '../../runtime/process/shared-state.ts';
import type { Query } from './client.ts';
import { qualify } from './schema.ts';

/** postgres.js passes `search_path` on to the server. `pg` ignores it too. */
export const SCHEMA_PARAMETERS: readonly string[] = ['schema', 'currentSchema'];

/** Returns the schema in the parameters of a URL, if there is one. */
export function schemaIn(parameters: Iterable<readonly [string, string]>): string | undefined {
  const named = [...parameters].filter(
    ([name, value]) => [...SCHEMA_PARAMETERS, 'search_path'].includes(name) && value,
  );
  const [schema, other] = new Set(named.flatMap(([, value]) => value.split(',')));
  if (other === undefined) return schema;
  throw invalid(
    `the URL names the schemas ${shown(schema)} and ${shown(other)}: choose one with the schema option of postgres(), or the prefix of a backend URL`,
  );
}

class UrlSchema {
  name: string | undefined;
}

/** Notes the schema for a client whose URL has been stripped of it. */
export function setUrlSchema(client: object, schema: string | undefined): void {
  stateOf(client, UrlSchema).name = schema;
}

/** Returns the schema in the `connectionString` of a `pg.Pool`, or the one from `setUrlSchema`. */
export function urlSchemaOf(client: object): string | undefined {
  const { connectionString = '' } = Object(Object(client).options);
  const query = String(connectionString).split('?').slice(1).join('?');
  return stateOf(client, UrlSchema).name ?? schemaIn(new URLSearchParams(query));
}

const TABLES = `select to_regclass($1) is not null as found,
  (select relnamespace::regnamespace::text from pg_class where oid = to_regclass('quorate_lease')) as elsewhere`;

/** Rejects if `schema` lacks Quorate's tables while the `search_path` has them. New tables would hide that data. */
export async function refuseTablesElsewhere(query: Query, schema: string): Promise<void> {
  const [{ found, elsewhere } = {}] = await query(TABLES, [qualify(schema, 'quorate_lease')]);
  if (found === true || elsewhere == null) return;
  throw new EngineError(
    'refused',
    `PostgreSQL: the URL names the schema ${schema}, but Quorate's tables already exist in ${elsewhere}: set the schema option of postgres(), or the prefix of a backend URL, to ${elsewhere} to keep using them, or to ${schema} to start with empty ones`,
  );
}
