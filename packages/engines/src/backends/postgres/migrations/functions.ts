/**
 * The migration steps for the functions that Quorate calls itself. `prepare()` compares their stored source with the
 * current one, and replaces those that differ.
 */
import { createHash } from 'node:crypto';
import { type MigrationStep, unqualified } from '../../sql/migrations.ts';
import { oidOf, trigger } from './steps.ts';

export interface FunctionStep extends MigrationStep {
  /** A condition that accepts any source. It applies to the schema of a later release, which may have changed that. */
  readonly exists: string;
  /** For a function that the application's role calls: a condition that holds unless it lacks the privilege. */
  readonly mayCall?: string;
}

/** An expression for the OID of the schema in which the tables of `name` are. */
export const homeOf = (name: string): string =>
  `(select relnamespace from pg_class where oid = ${oidOf(name.replace(/quorate_\w+$/, 'quorate_record'))})`;

/** What follows `from` to find the functions of a name beside the tables. */
export const functionsNamed = (name: string): string =>
  `pg_proc where proname = '${unqualified(name)}' and pronamespace = ${homeOf(name)}`;

/** Editors and migration tools may change indentation and line endings. */
export const withoutSpace = (text: string): string => `translate(${text}, ' ' || chr(9) || chr(10) || chr(13), '')`;

export interface InternalFunction {
  /** One of the names in `Tables`. */
  readonly name: string;
  /** The parameters in parentheses, the result and any settings. */
  readonly header: string;
  /** A PL/pgSQL block. */
  readonly body: string;
  /** Whether the body names the tables without their schema, so that it needs a `search_path` of its own. */
  readonly hasSearchPath?: boolean;
  readonly kind?: 'function' | 'procedure';
}

/** A function that has its caller's privileges, so that every role may call it. It replaces all others of its name. */
export function internalFunction({
  name,
  header,
  body,
  hasSearchPath,
  kind = 'function',
}: InternalFunction): FunctionStep {
  const digestOf = (text: string): string =>
    createHash('sha256')
      .update(text.replace(/[ \t\n\r]/g, ''))
      .digest('hex');
  // The comment makes a change of the header a change of the source.
  const source = `\n${body} -- ${digestOf(header).slice(0, 8)}\n`;
  const isCurrent = `encode(sha256(convert_to(${withoutSpace('prosrc')}, 'UTF8')), 'hex') = '${digestOf(source)}'`;
  const searchPath = `format('search_path=%s, pg_temp', pronamespace::regnamespace)`;
  const isUsable = hasSearchPath ? `(${searchPath} = any (proconfig)) is true` : 'true';
  const each = (statement: string, condition: string = 'true'): string =>
    `for command in select ${statement} from ${functionsNamed(name)} and ${condition} loop execute command; end loop;`;
  const dropOthers = each(`format('drop routine %s', oid::regprocedure)`, `not ${isCurrent}`);
  return {
    name: `${kind} ${unqualified(name)}`,
    exists: `exists (select from ${functionsNamed(name)} and ${isUsable})`,
    mayCall: `not exists (select from ${functionsNamed(name)} and not has_function_privilege(oid, 'execute'))`,
    isDone: `coalesce((select bool_and(${isCurrent} and ${isUsable}) from ${functionsNamed(name)}), false)`,
    // Dropping a function makes concurrent calls fail, so that is done only if it cannot be replaced.
    sql: `for is_replaced in 0 .. 1 loop begin
    create or replace ${kind} ${name}${header} language plpgsql as $body$${source}$body$;
    exit;
  exception when invalid_function_definition or wrong_object_type then
    if is_replaced = 1 then raise; end if;
    ${dropOthers}
  end; end loop;
  ${dropOthers}
  ${each(`format('grant execute on routine %s to public', oid::regprocedure)`)}
  ${hasSearchPath ? each(`format('alter routine %s set ', oid::regprocedure) || ${searchPath}`) : ''}`,
  };
}

/**
 * After a `delete` or `truncate` of `parent`, deletes the rows of `child` with the same `id`. Unlike a part of
 * the deleting statement, a trigger also sees the rows that were committed after that statement had begun. It takes
 * the schema from its table, so that it stays right if that is renamed.
 */
export const deletionTriggers = (name: string, parent: string, child: string): MigrationStep[] => [
  internalFunction({
    name,
    header: '() returns trigger set enable_seqscan = off',
    body: `begin
    if tg_op = 'TRUNCATE' then
      execute format('delete from %I.${unqualified(child)}', tg_table_schema);
    elsif exists (select from deleted) then
      execute format('delete from %I.${unqualified(child)} where id = any (array(select id from deleted))', tg_table_schema);
    end if;
    return null;
  end`,
  }),
  trigger(
    unqualified(name),
    parent,
    `after delete on ${parent} referencing old table as deleted execute function ${name}()`,
  ),
  trigger(`${unqualified(name)}_all`, parent, `after truncate on ${parent} execute function ${name}()`),
];
