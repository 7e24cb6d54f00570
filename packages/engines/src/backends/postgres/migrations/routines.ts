/** The migration step for a function that other programs call. It runs with its owner's rights, so few may call it. */
import { reservedPatternOf } from '../../../runtime/validation/reserved-names.ts';
import { mayNotify } from '../notifications.ts';
import { quoteLiteral, type Tables, tablesIn } from '../schema.ts';
import { type FunctionStep, functionsNamed, homeOf, withoutSpace } from './functions.ts';
import { WEB_ROLES } from './web-roles.ts';

/** The migration replaces these in the body of a routine. */
const PLACEHOLDER = 'quorate schema';
const OWN_NAME = '@own_name';

/** The tables as the body of a routine names them. It cannot rely on its caller's `search_path`. */
export const ROUTINE_TABLES: Tables = tablesIn(PLACEHOLDER);

export interface Routine {
  readonly name: string;
  /** Each is `name type`, optionally followed by a default. */
  readonly parameters: readonly string[];
  readonly returns: string;
  /** PL/pgSQL declarations. */
  readonly variables: string;
  /** PL/pgSQL statements. */
  readonly body: string;
}

/** Raises `invalid_parameter_value` unless `condition` is true. */
export const check = (condition: string, message: string): string =>
  `if (${condition}) is not true then raise exception using errcode = '22023', message = ${quoteLiteral(message)}; end if;`;

export const utf8 = (text: string): string => `convert_to(${text}, 'UTF8')`;

export const checkText = (parameter: string, maxBytes: number): string =>
  check(`octet_length(${utf8(parameter)}) between 1 and ${maxBytes}`, `${parameter} must have 1 to ${maxBytes} bytes`);

/** Refuses the names that Quorate uses itself. `kind` is also the name of the parameter. */
export const checkNotReserved = (kind: 'queue' | 'stream', advice: string): string =>
  check(
    `${kind} !~ '${reservedPatternOf(kind)}'`,
    `${kind} could collide with one that Quorate uses itself: ${advice}`,
  );

/**
 * JavaScript would round a larger integer, such as an id, and may round a fraction of more than 15 digits. The paths
 * have no filter, because Knex replaces each `?`.
 */
export const checkJson = (parameter: string, maxBytes: number): string =>
  [
    check(`${parameter} is not null`, `${parameter} must not be NULL: pass a JSON value, such as 'null'`),
    check(`octet_length(${parameter}::text) <= ${maxBytes}`, `${parameter} must be at most ${maxBytes} bytes of JSON`),
    check(
      `jsonb_path_match(${parameter}, 'lax $.** > ${Number.MAX_SAFE_INTEGER} || $.** < ${Number.MIN_SAFE_INTEGER}') is not true`,
      `${parameter} has a number beyond ${Number.MAX_SAFE_INTEGER}, which JavaScript would round: pass it as a string`,
    ),
    `if ${parameter}::text ~ '[0-9.]{17}' then`,
    check(
      `not exists (select from jsonb_path_query(${parameter}, 'strict $.**') as items (item)
    where case jsonb_typeof(item) when 'number' then ${ROUTINE_TABLES.canonical}(item)::numeric <> item::numeric end)`,
      `${parameter} has a number with more digits than JavaScript keeps: round it, or pass it as a string`,
    ),
    'end if;',
  ].join('\n');

/** The parameter for the option `whenUsed`. */
export const WHEN_USED = "when_used text default 'refuse'";
export const checkWhenUsed: string = check(
  `when_used in ('refuse', 'ignore')`,
  "when_used must be 'refuse' or 'ignore'",
);

/** An expression for 24 random hexadecimal digits. PostgreSQL 12 lacks `gen_random_uuid()`. */
export const RANDOM_ID: string = `left(encode(sha256(${utf8(`concat_ws(' ', random(), random(), clock_timestamp(), pg_backend_pid())`)}), 'hex'), 24)`;

/**
 * Wakes the listeners of a topic at the commit of the application's transaction. If it may not notify, they rely on
 * polling. A prepared transaction must not notify.
 */
export const notify = (topic: string): string => `if current_setting('max_prepared_transactions') = '0'
  and ${mayNotify('quorate notify')} then
  perform pg_notify(l.channel, 'queue/' || ${topic}) from ${ROUTINE_TABLES.queueListener} l where l.queue = ${topic} and l.until > now();
end if;`;

/** A function of the application may have the name of a routine, but does not have this message. */
const IS_ROUTINE = `strpos(prosrc, 'public must not have access') > 0`;

/** A query for the names of the routines that `public` may execute, as after a restore without privileges. */
export const publicRoutines = ({ record }: Tables): string => `select proname::text from pg_proc
      where pronamespace = ${homeOf(record)} and starts_with(proname, 'quorate_') and prosecdef and ${IS_ROUTINE}
        and has_function_privilege('public', oid, 'execute')`;

/**
 * Creates the function beside the tables, unless it is up to date. Grants that were added later stay, also if its
 * parameters have changed. A restore without privileges opens every function to `public`, and may add the default
 * privileges of web roles. The function then refuses to run, until the next migration has revoked both.
 */
export function routine(tables: Tables, { name, parameters, returns, variables, body }: Routine): FunctionStep {
  const signature = `${name}(${parameters.map((each) => each.split(' ')[1]).join(', ')})`;
  const source = `#variable_conflict use_variable
declare ${variables}
begin
if has_function_privilege('public', ${OWN_NAME}, 'execute') then
  raise exception using errcode = '42501', message = 'public must not have access to ${name}(): revoke it, and grant it to roles';
end if;
${body}
end`;
  const definition = `create or replace function %s.${name}(${parameters.join(', ')}) returns ${returns}
      language plpgsql security definer set search_path = pg_catalog, pg_temp as %L`;
  const home = `${homeOf(tables.record)}::regnamespace::text`;
  const ownName = `${home} || '.${signature}'`;
  const stored = `replace(replace(${quoteLiteral(source.replaceAll('\n', '\n      '))},
      '"${PLACEHOLDER}"', ${home}), '${OWN_NAME}', quote_literal(${ownName}))`;
  const functions = functionsNamed(tables.record.replace(/quorate_record$/, name));
  const earlier = `${functions} and oid <> to_regprocedure(own_name) and ${IS_ROUTINE}`;
  return {
    name: `function ${name}`,
    exists: `exists (select from ${functions})`,
    isDone: `exists (select from ${functions} and ${withoutSpace('prosrc')} = ${withoutSpace(stored)})`,
    sql: `declare
    home text := ${home};
    own_name text := ${ownName};
    source text := ${stored};
    former oid := to_regprocedure(own_name);
    has_defaults boolean := has_function_privilege('public', former, 'execute') is not false;
  begin
    if not exists (select from pg_proc where oid = former and prosrc = source) then
      execute format(${quoteLiteral(definition)}, home, source);
    end if;
    for command in select 'public' where has_defaults union all
      select oid::regrole::text from (${WEB_ROLES}) web where has_defaults
    loop execute format('revoke all on function %s from %s', own_name, command); end loop;
    for command in
      select format('grant execute on function %s to %s%s', own_name, grantee::regrole, case when is_grantable then ' with grant option' end)
      from (select proacl from ${earlier}) earlier, aclexplode(proacl) where grantee <> 0
    loop execute command; end loop;
    for command in select format('drop function %s', oid::regprocedure) from ${earlier} loop execute command; end loop;
  end;`,
  };
}
