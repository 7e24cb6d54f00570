/** Builders for idempotent migration steps. The steps run inside a PL/pgSQL block. */
import { firstColumn, type MigrationStep, unqualified } from '../../sql/migrations.ts';
import { quoteLiteral } from '../schema.ts';

/** An expression for the OID of a table or sequence, which is null if that is missing. */
export const oidOf = (relation: string): string => `to_regclass(${quoteLiteral(relation)})`;

/** A step that checks the catalog first, because `if not exists` locks a table even if there is nothing to do. */
const unless = (name: string, isDone: string, sql: string): MigrationStep => ({
  name,
  isDone,
  sql: `if not (${isDone}) then\n    ${sql}\n  end if;`,
});

/** Runs each statement that the query `statements` returns. The step is done if there are none. */
export const forEach = (name: string, statements: string): MigrationStep => ({
  name,
  isDone: `not exists (${statements})`,
  sql: `for command in ${statements}\n  loop execute command; end loop;`,
});

interface TableOptions {
  readonly isUnlogged?: boolean;
  /** In percent. With free space in its page, a frequently updated row stays there and its indexes do not change. */
  readonly fillfactor?: number;
}

/** The first of `columns` must belong to the primary key. */
export function table(name: string, columns: string, { isUnlogged, fillfactor }: TableOptions = {}): MigrationStep {
  const storage = fillfactor === undefined ? '' : ` with (fillfactor = ${fillfactor})`;
  return {
    sql: `create ${isUnlogged ? 'unlogged ' : ''}table if not exists ${name} (\n    ${columns.replace(/\n\s*/g, '\n    ')}\n  )${storage};`,
    name: `table ${unqualified(name)}`,
    isDone: `${oidOf(name)} is not null`,
    creates: unqualified(name),
    keyColumn: firstColumn(columns),
  };
}

export const sequence = (name: string): MigrationStep => ({
  sql: `create sequence if not exists ${name};`,
  name: `sequence ${unqualified(name)}`,
  isDone: `${oidOf(name)} is not null`,
  creates: unqualified(name),
});

/** Makes the migration treat the sequence of the identity column `seq` like the others that it creates. */
export const identitySequence = (owner: string): MigrationStep => ({
  ...sequence(`${owner}_seq_seq`),
  sql: 'null; -- The table has created the sequence of its identity column.',
});

const hasColumns = (onTable: string, names: readonly string[]): string => `(select count(*) from pg_attribute
      where attrelid = ${oidOf(onTable)} and attname in (${names.map(quoteLiteral).join(', ')})) = ${names.length}`;

/**
 * Adds columns. Without a volatile default, that does not rewrite the table.
 *
 * @param fill Statements that run in the same transaction, when the first column is added.
 */
export function columns(onTable: string, definitions: readonly string[], fill: string = ''): MigrationStep {
  const names = definitions.map(firstColumn);
  const alter = `alter table ${onTable} ${definitions.map((each) => `\n      add column if not exists ${each}`).join(',')};`;
  return unless(
    `${names.length === 1 ? 'column' : 'columns'} ${names.join(', ')} of ${unqualified(onTable)}`,
    hasColumns(onTable, names),
    fill === ''
      ? alter
      : `declare is_new boolean := not ${hasColumns(onTable, names.slice(0, 1))};
    begin ${alter}
      if is_new then ${fill} end if;
    end;`,
  );
}

const indexNamed = (name: string, onTable: string): string => `pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = ${oidOf(onTable)} and relname = '${name}'`;

export const droppedIndex = (name: string, onTable: string): MigrationStep =>
  forEach(
    `removal of index ${name}`,
    `select format('drop index %s', indexrelid::regclass) from ${indexNamed(name, onTable)}`,
  );

export const droppedForeignKeys = (onTable: string): MigrationStep =>
  forEach(
    `removal of the foreign keys of ${unqualified(onTable)}`,
    `select format('alter table %s drop constraint %I', conrelid::regclass, conname) from pg_constraint
      where conrelid = ${oidOf(onTable)} and contype = 'f'`,
  );

/** @param definition What follows the trigger's name in `create trigger`. */
export const trigger = (name: string, onTable: string, definition: string): MigrationStep =>
  unless(
    `trigger ${name}`,
    `exists (select from pg_trigger where tgrelid = ${oidOf(onTable)} and tgname = '${name}' and tgenabled in ('O', 'A'))`,
    `if exists (select from pg_trigger where tgrelid = ${oidOf(onTable)} and tgname = '${name}') then
      drop trigger ${name} on ${onTable};
    end if;
    create trigger ${name} ${definition};`,
  );

/** `prepare()` builds it concurrently if the table is large. An interrupted build leaves an invalid index behind. */
export function index(name: string, onTable: string, definition: string, isUnique: boolean = false): MigrationStep {
  const create = (how: string): string =>
    `create ${isUnique ? 'unique ' : ''}index ${how}${name} on ${onTable} ${definition}`;
  const isDone = `exists (select from ${indexNamed(name, onTable)} and indisvalid)`;
  return {
    ...unless(`index ${name}`, isDone, `${droppedIndex(name, onTable).sql}\n    ${create('if not exists ')};`),
    creates: name,
    concurrent: { table: onTable, sql: create('concurrently ') },
  };
}
