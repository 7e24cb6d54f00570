/** Turns the migrations into the SQL of `shared.migration`. */

import { LOCK_WAIT_MAX_MS, PAUSE_MAX_MS, PAUSE_MIN_MS } from '../../sql/lock-waits.ts';
import { creatingSteps, stepsOf, type VersionedStep, versionRows } from '../../sql/migrations.ts';
import { quoteIdentifier, quoteLiteral, type Tables, tablesIn } from '../schema.ts';
import { migrationsFor, migrationTable, routinesFor } from './list.ts';
import { publicRoutines } from './routines.ts';
import { advanceSequences } from './sequences.ts';
import { WEB_ROLES } from './web-roles.ts';

/** A query for the schema of the table that the SQL expression `name` names. It returns no row if there is none. */
const schemaOf = (name: string): string =>
  `select nspname from pg_class join pg_namespace on pg_namespace.oid = relnamespace where pg_class.oid = to_regclass(${name})`;

/** Serialises migrations, because `create … if not exists` fails if two sessions race. */
export const MIGRATION_LOCK = `hashtextextended('quorate migration', 0)`;

/** Suppresses the notices about existing objects, which postgres.js would print. */
export const QUIETLY = 'set local client_min_messages = warning;';

/** Returns one statement that brings any earlier schema, or none, up to date. It is atomic and can be rerun. */
export function migrationScript(schema: string | undefined, settings: readonly string[] = []): string {
  const tables = tablesIn(schema);
  // Every block begins by creating this table.
  const steps = stepsOf(migrationsFor(tables)).filter(({ creates }) => creates !== 'quorate_migration');
  return migrationBlock(schema, settings, [
    ...steps.map((step) => statementOf(tables, step)),
    ...lastStatements(schema),
  ]);
}

/** A step without a condition of its own is needed until its version is recorded. */
export const statementOf = ({ migration }: Tables, { sql, isDone, version }: VersionedStep): string =>
  isDone === undefined
    ? `if not exists (select from ${migration} where version = ${version}) then\n  ${sql}\n  end if;`
    : sql;

/** Installs the functions and records the version, which completes a migration. */
export function lastStatements(schema: string | undefined): string[] {
  const tables = tablesIn(schema);
  return [
    revokeDefaultsOfWebRoles(
      `c.oid = any (existing) and a.grantee in (table web)
      and (not exists (select from ${tables.migration}) or exists (${publicRoutines(tables)}))`,
    ),
    '-- Functions and triggers',
    ...routinesFor(tables).map(({ sql }) => sql),
    advanceSequences(ownRelations(schema)),
    `insert into ${tables.migration} (version, oldest_writer) values ${versionRows(migrationsFor(tables))} on conflict do nothing;`,
  ];
}

const ownRelations = (
  schema: string | undefined,
): string => `array(select c.oid from pg_class c join pg_namespace n on n.oid = relnamespace
    where nspname = ${schema === undefined ? 'current_schema()' : quoteLiteral(schema)} and relkind in ('r', 'S') and relname = any (names))`;

/**
 * Returns one statement that runs `steps` under the lock of migrations, and sets the privileges of what they create.
 *
 * A statement cannot lift its own `statement_timeout`. That timer fires only once, though, so the block starts again
 * after it. Any other cancellation ends it.
 *
 * If a table stays locked, the block rolls its steps back and pauses. It keeps the lock of migrations meanwhile, or the
 * other processes that are starting would fill the pause with their own attempts.
 *
 * @param settings Statements that run before the lock is acquired.
 * @param pauseMs If set, the block fails after this pause. Otherwise it tries again until it succeeds.
 */
export function migrationBlock(
  schema: string | undefined,
  settings: readonly string[],
  steps: readonly string[],
  pauseMs?: number,
): string {
  const tables = tablesIn(schema);
  const migrations = migrationsFor(tables);
  const names = creatingSteps(migrations).map(({ creates }) => quoteLiteral(creates));
  const opening = [
    ...settings,
    `perform set_config(name, '0', true) from pg_settings where name in ('transaction_timeout', 'lock_timeout');`,
    `perform pg_advisory_xact_lock(${MIGRATION_LOCK});`,
  ];
  const statements = [
    `set local lock_timeout = ${LOCK_WAIT_MAX_MS};`,
    schema === undefined ? warnIfHiding(tables.lease) : createSchema(schema),
    `existing := ${ownRelations(schema)};`,
    migrationTable(tables).sql,
    leaveIfNewer(tables.migration, migrations.length),
    ...steps,
    `created := array(select unnest(${ownRelations(schema)}) except select unnest(existing));`,
    revokeDefaultsOfWebRoles(
      'c.oid = any (created) and (a.grantee in (table web) or a.grantee = 0 and exists (table web))',
    ),
    copyGrants(tables.record),
  ];
  let tag = '$quorate$';
  while (schema?.includes(tag)) tag = tag.replace('quorate', 'quorate_');
  return `do ${tag} declare
  time_limit interval := nullif(current_setting('statement_timeout'), '0');
  lock_limit text := current_setting('lock_timeout');
  pause_ms int := ${pauseMs ?? PAUSE_MIN_MS};
  names name[] := array[${names.join(', ')}];
  existing oid[];
  created oid[];
  command text;
  numbering record;
  stored bigint;
begin loop begin
  ${opening.join('\n  ')}
  begin
  ${statements.join('\n  ')}
  exit;
  exception when lock_not_available then
    perform pg_sleep(pause_ms / 1000.0);
    ${pauseMs === undefined ? `pause_ms := least(2 * pause_ms, ${PAUSE_MAX_MS});` : 'raise;'}
  end;
exception when query_canceled then
  if (clock_timestamp() - statement_timestamp() >= time_limit) is not true then raise; end if;
  time_limit := null;
end; end loop;
perform set_config('lock_timeout', lock_limit, true);
end ${tag};
`;
}

/** The schema of a later release has everything that this one needs, and its functions must stay. */
const leaveIfNewer = (versions: string, latest: number): string =>
  `if exists (select from ${versions} where version > ${latest}) then exit; end if;`;

const warnIfHiding = (table: string): string => `if (${schemaOf(quoteLiteral(table))}) <> current_schema() then
    raise warning 'new tables quorate_* in % hide those that search_path has led to so far', current_schema();
  end if;`;

/**
 * Reads the catalog first, for two reasons. `create schema if not exists` needs the privilege even if the schema
 * exists. And a session that has waited for the advisory lock refreshes its catalog cache only when it opens a table.
 */
const createSchema = (schema: string): string =>
  `if not exists (select from pg_namespace where nspname = ${quoteLiteral(schema)}) then
    create schema if not exists ${quoteIdentifier(schema)};
  end if;`;

/** The grantee of the ACL entry `a` as SQL text. The OID 0 stands for `public`. */
const GRANTEE = `case a.grantee when 0 then 'public' else a.grantee::regrole::text end`;

/**
 * Hosts with a REST gateway use default privileges to open every new table to the web roles. This takes those
 * privileges back once for each table: when it is created, at its first upgrade from the unversioned schema, or after a
 * restore without privileges. Later grants are deliberate and stay. An existing table keeps its grants to `public`,
 * which the application may rely on.
 */
const revokeDefaultsOfWebRoles = (condition: string): string => `-- Keep the roles of REST gateways out.
  for command in with web as (${WEB_ROLES})
    select distinct format('revoke all on %s from %s cascade', c.oid::regclass, ${GRANTEE})
    from pg_class c, pg_default_acl d, aclexplode(defaclacl) a
    where defaclnamespace in (0, relnamespace) and a.grantee <> relowner and pg_has_role(relowner, 'usage')
      and ${condition}
  loop execute command; end loop;`;

/** Without this, an upgrade by the owner would add tables that the application's role cannot use. */
const copyGrants = (record: string): string => `-- Roles that use the existing tables get the same access to new ones.
  for command in
    select distinct format('grant %s on %s to %s', case c.relkind when 'S' then 'usage' else privilege_type end, c.oid::regclass, ${GRANTEE})
    from pg_class c, pg_class model, aclexplode(coalesce(model.relacl, acldefault('r', model.relowner))) a
    where c.oid = any (created) and model.oid = to_regclass(${quoteLiteral(record)}) and model.oid = any (existing)
      and privilege_type in ('SELECT', 'INSERT', 'UPDATE', 'DELETE') and a.grantee not in (0, c.relowner)
      and a.grantee not in (${WEB_ROLES})
  loop execute command; end loop;`;
