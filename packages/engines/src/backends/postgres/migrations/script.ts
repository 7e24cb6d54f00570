/** Turns the migrations into the SQL of `shared.migration`. */

import { creatingSteps } from '../../sql/migrations.ts';
import { quoteIdentifier, quoteLiteral, tablesIn } from '../schema.ts';
import { migrationsFor } from './list.ts';
import { advanceSequences } from './sequences.ts';
import { WEB_ROLES } from './web-roles.ts';

/** A query for the schema of the table that the SQL expression `name` names. It returns no row if there is none. */
export const schemaOf = (name: string): string =>
  `select nspname from pg_class join pg_namespace on pg_namespace.oid = relnamespace where pg_class.oid = to_regclass(${name})`;

/**
 * Returns one statement that brings any earlier schema, or none, up to date. It is atomic and can be rerun.
 *
 * An advisory lock serialises concurrent runs, because `create … if not exists` fails if two sessions race.
 *
 * @param isQuiet Suppresses the notices about existing objects, which postgres.js would print.
 */
export function migrationScript(schema: string | undefined, isQuiet: boolean = false): string {
  const tables = tablesIn(schema);
  const migrations = migrationsFor(tables);
  const names = creatingSteps(migrations).map(({ creates }) => quoteLiteral(creates));
  const ours = `array(select c.oid from pg_class c join pg_namespace n on n.oid = relnamespace
    where nspname = ${schema === undefined ? 'current_schema()' : quoteLiteral(schema)} and relkind in ('r', 'S') and relname = any (names))`;
  const statements = [
    ...(isQuiet ? ['set local client_min_messages = warning;'] : []),
    `perform pg_advisory_xact_lock(hashtextextended('quorate migration', 0));`,
    schema === undefined ? warnIfHiding(tables.lease) : createSchema(schema),
    `existing := ${ours};`,
    ...migrations.flatMap(({ version, steps }) => [`-- Version ${version}`, ...steps.map(({ sql }) => sql)]),
    `created := array(select unnest(${ours}) except select unnest(existing));`,
    revokeDefaultsOfWebRoles(tables.migration),
    copyGrants(tables.record),
    advanceSequences(ours),
    `insert into ${tables.migration} (version) values ${migrations.map(({ version }) => `(${version})`).join(', ')} on conflict do nothing;`,
  ];
  let tag = '$quorate$';
  while (schema?.includes(tag)) tag = tag.replace('quorate', 'quorate_');
  return `do ${tag} declare
  names name[] := array[${names.join(', ')}];
  existing oid[];
  created oid[];
  command text;
  numbering record;
  stored bigint;
begin
  ${statements.join('\n  ')}
end ${tag};
`;
}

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
 * privileges back once for each table: when it is created, or at its first upgrade from the unversioned schema. Later
 * grants are deliberate and stay. An existing table keeps its grants to `public`, which the application may rely on.
 */
const revokeDefaultsOfWebRoles = (versions: string): string => `-- Keep the roles of REST gateways out.
  for command in with web as (${WEB_ROLES})
    select distinct format('revoke all on %s from %s cascade', c.oid::regclass, ${GRANTEE})
    from pg_class c, pg_default_acl d, aclexplode(defaclacl) a
    where defaclnamespace in (0, relnamespace) and a.grantee <> relowner and pg_has_role(relowner, 'usage') and (
      c.oid = any (created) and (a.grantee in (table web) or a.grantee = 0 and exists (table web))
      or c.oid = any (existing) and a.grantee in (table web) and not exists (select from ${versions}))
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
