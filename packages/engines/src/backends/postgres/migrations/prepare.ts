/** `prepare()`: checks the schema and the server, and migrates if that is necessary and allowed. */
import { EngineError } from '../../../runtime/errors/engine-error.ts';
import type { Warnings } from '../../../runtime/warnings.ts';
import { refuseIncompatible } from '../../sql/compatible-servers.ts';
import { warnOfLostWrites } from '../../sql/durability-warning.ts';
import { admittedSchema, creatingSteps } from '../../sql/migrations.ts';
import type { Query } from '../client.ts';
import { KEYS_ADVICE } from '../errors.ts';
import { qualify, tablesIn } from '../schema.ts';
import { migrationsFor } from './list.ts';
import { migrationScript, schemaOf } from './script.ts';
import { sequencesBehind } from './sequences.ts';
import { WEB_ROLES } from './web-roles.ts';

export interface PrepareOptions {
  readonly schema: string | undefined;
  /** False if locks can do without the table of wait queues, which early builds did not create. */
  readonly needsWaitQueues: boolean;
  readonly warnings: Warnings;
}

/**
 * Reads only the catalog, so that it needs no privilege on the tables. `$1` lists the expected relations. `$2` is one of
 * the functions that name their schema, and are therefore outdated after it has been renamed.
 */
const INSPECT = `select current_setting('synchronous_commit') as commits,
  bool_and(c.oid is not null) and not exists (select from pg_proc where oid = to_regproc($2::text)
    and format('search_path=%s, pg_temp', pronamespace::regnamespace) <> all (proconfig)) as complete,
  bool_and(c.oid is not null) filter (where required) as usable,
  bool_and(pg_has_role(relowner, 'usage') and has_schema_privilege(relnamespace, 'create'))
    and not current_setting('transaction_read_only')::boolean as writable,
  string_agg(name, ', ') filter (where relkind = 'r' and not exists (
    select from pg_index join pg_attribute on attrelid = indrelid and attnum = any (indkey)
    where indrelid = c.oid and indisunique and indisvalid and attname = key)) as keyless,
  string_agg(name, ', ') filter (where case relkind when 'r' then exists (
    select from (${WEB_ROLES}) web
    where has_table_privilege(web.oid, c.oid, 'select, insert, update, delete')
      and has_schema_privilege(web.oid, relnamespace, 'usage') and not relrowsecurity) end) as exposed
from json_to_recordset($1::text::json) as expected (name text, key text, required boolean)
left join pg_class c on c.oid = to_regclass(name)`;

interface SchemaState {
  /** Everything that the migrations create exists. */
  readonly isComplete: boolean;
  /** The tables of version 1 exist, so that the features of the first release work. */
  readonly isUsable: boolean;
  /** The role owns the existing tables and may add more, and the server accepts writes. */
  readonly mayUpgrade: boolean;
  /** The tables that a REST gateway could serve to anonymous clients, separated by commas. */
  readonly exposed: string | undefined;
}

export async function prepareSchema(query: Query, options: PrepareOptions): Promise<void> {
  refuseIncompatible('PostgreSQL', String((await query('select version() as version'))[0]?.['version']));
  const version = await checkedVersion(query, options.schema);
  const latest = migrationsFor(tablesIn(options.schema)).length;
  let state = await inspect(query, options);
  if (!state.isUsable || (state.mayUpgrade && !(state.isComplete && version >= latest))) {
    await migrate(query, options.schema).catch(async (error: unknown) => {
      // The catalog does not show every ban on DDL. An event trigger is one example.
      if (state.isUsable && error instanceof EngineError && error.code === 'refused') return;
      // Above `read committed`, a run that has waited for another reads an outdated catalog, and can fail in many ways.
      const isDone =
        (await inspect(query, options)).isComplete && (await checkedVersion(query, options.schema)) === latest;
      if (!isDone) throw error;
    });
    state = await inspect(query, options);
  }
  await checkSequences(query, options.schema, state.mayUpgrade);
  if (state.exposed === undefined) return;
  options.warnings.once(
    'QUORATE_EXPOSED',
    `PostgreSQL: roles of a REST gateway, such as anon or authenticated, have access to ${state.exposed}, so web clients may be able to read stored results and change locks. Run the SQL in shared.migration as the owner of the tables, and revoke any privileges that these roles or public still have`,
  );
}

async function checkSequences(query: Query, schema: string | undefined, mayRepair: boolean): Promise<void> {
  const tables = creatingSteps(migrationsFor(tablesIn(schema))).map(({ creates }) => qualify(schema, creates));
  let behind = await sequencesBehind(query, tables);
  if (behind.length > 0 && mayRepair) {
    await migrate(query, schema);
    behind = await sequencesBehind(query, tables);
  }
  if (behind.length === 0) return;
  throw new EngineError(
    'not-prepared',
    `PostgreSQL: these sequences are behind their tables, as after logical replication, so new work would overtake stored work: ${behind.join(', ')}. Call prepare() as the owner of the tables, or have the owner run the SQL in shared.migration`,
  );
}

async function inspect(query: Query, { schema, needsWaitQueues, warnings }: PrepareOptions): Promise<SchemaState> {
  const tables = tablesIn(schema);
  const expected = migrationsFor(tables).flatMap((migration) =>
    creatingSteps([migration]).map(({ creates, keyColumn }) => {
      const name = qualify(schema, creates);
      return {
        name,
        key: keyColumn,
        required: migration.version === 1 && (needsWaitQueues || name !== tables.waiting),
      };
    }),
  );
  const [{ commits, complete, usable, writable, keyless, exposed } = {}] = await query(INSPECT, [
    JSON.stringify(expected),
    tables.streamAppend,
  ]);
  if (commits === 'off') warnOfLostWrites(warnings, 'PostgreSQL', 'synchronous_commit = off');
  // Without its primary key, the lease table would let two processes hold one lock.
  if (typeof keyless === 'string')
    throw new EngineError('not-prepared', `PostgreSQL: no primary key on ${keyless}, ${KEYS_ADVICE}`);
  return {
    isComplete: complete === true,
    isUsable: usable === true,
    mayUpgrade: writable === true,
    exposed: typeof exposed === 'string' ? exposed : undefined,
  };
}

/** 0 if none is recorded, or this role may not read it. A failed query would abort the application's transaction. */
export async function checkedVersion(query: Query, schema: string | undefined): Promise<number> {
  const tables = tablesIn(schema);
  const { migration } = tables;
  const [table] = await query(`select has_table_privilege(to_regclass($1::text), 'select') as readable`, [migration]);
  if (table?.['readable'] !== true) return 0;
  const [row] = await query(`select * from ${migration} order by version desc limit 1`);
  return admittedSchema('PostgreSQL', row, migrationsFor(tables)).version;
}

/** Adds new tables beside the existing ones. In an earlier schema of `search_path`, a new set would hide them. */
async function migrate(query: Query, schema: string | undefined): Promise<void> {
  const [found] = await query(schemaOf('$1::text'), [tablesIn(schema).lease]);
  const script = migrationScript((found?.['nspname'] as string | undefined) ?? schema, [
    'set local client_min_messages = warning;',
  ]);
  await query(script).catch((error: unknown) => {
    // Above `read committed`, a run that has waited for another conflicts with it. Nothing is left for the next to
    // change.
    if (!(error instanceof EngineError && error.reason === 'serialization-failure')) throw error;
    return query(script);
  });
}
