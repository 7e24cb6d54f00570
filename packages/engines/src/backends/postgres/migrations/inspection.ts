/** Compares the catalog with what the migrations provide. Its cost does not depend on the stored data. */
import { EngineError, invalid } from '../../../runtime/errors/engine-error.ts';
import {
  admittedSchema,
  creatingSteps,
  type MigrationStep,
  stepsOf,
  type VersionedStep,
} from '../../sql/migrations.ts';
import type { Query } from '../client.ts';
import { KEYS_ADVICE } from '../errors.ts';
import { qualify, tablesIn } from '../schema.ts';
import type { FunctionStep } from './functions.ts';
import { migrationsFor, routinesFor } from './list.ts';
import { publicRoutines } from './routines.ts';
import { WEB_ROLES } from './web-roles.ts';

export interface SchemaState {
  /** The schema that has the tables. Undefined if there are none. */
  readonly home: string | undefined;
  /** Whether a later release has migrated the schema. This one must then leave it alone. */
  readonly isNewer: boolean;
  /** The steps of migrations that are needed, in their order. */
  readonly pending: readonly VersionedStep[];
  /** The names of everything that a migration would provide. */
  readonly missing: readonly string[];
  /** The privileges that this role lacks. */
  readonly denied: readonly string[];
  /** False if the role does not own the existing tables or may not add more, or if the server is read-only. */
  readonly mayMigrate: boolean;
  /** The tables that a REST gateway could serve to anonymous clients, separated by commas. */
  readonly exposed: string | undefined;
  /** The SQL functions that refuse to run because `public` may execute them, separated by commas. */
  readonly refusing: string | undefined;
}

/** `$1` lists the expected relations. It needs no privilege on them. */
const RELATIONS = `select min(nspname::text) as home,
  bool_and(pg_has_role(relowner, 'usage') and has_schema_privilege(relnamespace, 'create')) is not false
    and not current_setting('transaction_read_only')::boolean as writable,
  string_agg(name, ', ') filter (where relkind = 'r' and not exists (
    select from pg_index join pg_attribute on attrelid = indrelid and attnum = any (indkey)
    where indrelid = c.oid and indisunique and indisvalid and attname = key)) as keyless,
  string_agg(name, ', ') filter (where case relkind when 'r' then exists (
    select from (${WEB_ROLES}) web
    where has_table_privilege(web.oid, c.oid, 'select, insert, update, delete')
      and has_schema_privilege(web.oid, relnamespace, 'usage') and not relrowsecurity) end) as exposed,
  coalesce(json_agg('privilege ' || lacking || ' on ' || relname) filter (where lacking is not null), '[]')::text as denied
from json_to_recordset($1::text::json) as expected (name text, key text, needs text)
left join pg_class c on c.oid = to_regclass(name) left join pg_namespace n on n.oid = relnamespace,
lateral (select string_agg(needed, ', ') as lacking from unnest(string_to_array(needs, ' ')) needed
  where not case relkind when 'S' then has_sequence_privilege(c.oid, needed) else has_table_privilege(c.oid, needed) end) privileges`;

/** Rejects if the schema does not admit this release, or if a table has lost its primary key. */
export async function inspect(query: Query, schema: string | undefined): Promise<SchemaState> {
  const tables = tablesIn(schema);
  const migrations = migrationsFor(tables);
  const version = await checkedVersion(query, schema);
  const isNewer = version > migrations.length;
  const expected = creatingSteps(migrations).map(({ creates, keyColumn }) => {
    const name = qualify(schema, creates);
    // The sequence of an identity column needs no privilege.
    const needs = { [tables.migration]: 'select', [tables.number]: 'usage' }[name];
    return { name, key: keyColumn, needs: needs ?? (keyColumn && 'select insert update delete') };
  });
  const [{ home, writable, keyless, exposed, denied } = {}] = await query(RELATIONS, [JSON.stringify(expected)]);
  // Without its primary key, the lease table would let two processes hold one lock.
  if (typeof keyless === 'string')
    throw new EngineError('not-prepared', `PostgreSQL: no primary key on ${keyless}, ${KEYS_ADVICE}`);
  const steps = stepsOf(migrations);
  const routines: readonly (MigrationStep & Partial<FunctionStep>)[] = routinesFor(tables);
  const lists = [
    steps.map((step) => step.isDone ?? `${step.version <= version}`),
    routines.map(({ exists, isDone = 'true' }) => (isNewer && exists) || isDone),
    routines.map(({ mayCall = 'true' }) => mayCall),
  ];
  const [row] = await query(
    `select json_build_array(${lists.map((list) => `array[${list.join(',\n')}]`)})::text as held,
(select string_agg(proname, ', ') from (${publicRoutines(tables)}) routines) as refusing`,
  );
  const [done, installed, callable]: [boolean[], boolean[], boolean[]] = JSON.parse(row!['held'] as string);
  const pending = steps.filter((_, at) => !done[at]);
  const names = [...pending, ...routines.filter((_, at) => !installed[at])].flatMap(({ name }) => name ?? []);
  const uncallable = routines.flatMap(({ name }, at) => (callable[at] ? [] : `privilege execute on ${name}`));
  return {
    home: typeof home === 'string' ? home : undefined,
    isNewer,
    pending,
    missing: version < migrations.length ? [`schema version ${migrations.length}`, ...names] : names,
    denied: [...JSON.parse(denied as string), ...uncallable],
    mayMigrate: writable === true,
    exposed: typeof exposed === 'string' ? exposed : undefined,
    refusing: typeof row!['refusing'] === 'string' ? row!['refusing'] : undefined,
  };
}

/**
 * `$2` is the unqualified name of a table. `later` is its schema, unless that is the first of the `search_path`. The
 * schema of the role does not count as first, because every default path begins with it.
 */
const ACCESS = `select has_table_privilege(to_regclass($1::text), 'select') as readable, first, (
  select nspname::text from pg_class join pg_namespace n on n.oid = relnamespace
  where pg_class.oid = to_regclass($2::text) and nspname not in (first, current_schema())) as later
from (select (current_schemas(false))[1 + (current_schema() = current_user
  and current_setting('search_path') like '"$user"%')::int]::text as first) path`;

/**
 * 0 if none is recorded, or this role may not read it. A failed query would abort the application's transaction.
 *
 * Rejects if the `search_path` skips its first schema to find the tables, because they may be another tenant's.
 */
export async function checkedVersion(query: Query, schema: string | undefined): Promise<number> {
  const tables = tablesIn(schema);
  const { migration } = tables;
  const [{ readable, first, later } = {}] = await query(ACCESS, [
    migration,
    schema === undefined ? tables.lease : null,
  ]);
  if (typeof later === 'string')
    throw invalid(
      `PostgreSQL: the search_path begins with ${first}, but Quorate's tables are in ${later}: set the schema option of postgres(), or the prefix of a backend URL, to ${later} to use them, or to ${first} to start with empty ones`,
    );
  if (readable !== true) return 0;
  const [row] = await query(`select * from ${migration} order by version desc limit 1`);
  return admittedSchema('PostgreSQL', row, migrationsFor(tables)).version;
}
