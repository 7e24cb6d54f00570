/** Builders for idempotent migration steps. The steps run inside one PL/pgSQL block. */
import { firstColumn, type MigrationStep, unqualified } from '../../sql/migrations.ts';
import { quoteLiteral } from '../schema.ts';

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
    creates: unqualified(name),
    keyColumn: firstColumn(columns),
  };
}

export const sequence = (name: string): MigrationStep => ({
  sql: `create sequence if not exists ${name};`,
  creates: unqualified(name),
});

/**
 * Adds columns. It checks the catalog first, because `add column if not exists` locks the table even if they exist.
 *
 * @param fill A statement that runs once, after they have been added.
 */
export const columns = (onTable: string, definitions: readonly string[], fill: string): MigrationStep => ({
  sql: `if not exists (select from pg_attribute
      where attrelid = to_regclass(${quoteLiteral(onTable)}) and attname = '${firstColumn(definitions[0]!)}') then
    alter table ${onTable} ${definitions.map((each) => `\n      add column ${each}`).join(',')};
    ${fill}
  end if;`,
});

export const droppedIndex = (name: string, onTable: string): MigrationStep => ({
  sql: `for command in select format('drop index %s', indexrelid::regclass) from pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = to_regclass(${quoteLiteral(onTable)}) and relname = '${name}'
  loop execute command; end loop;`,
});

export const droppedForeignKeys = (onTable: string): MigrationStep => ({
  sql: `for command in select format('alter table %s drop constraint %I', conrelid::regclass, conname) from pg_constraint
      where conrelid = to_regclass(${quoteLiteral(onTable)}) and contype = 'f'
  loop execute command; end loop;`,
});

/**
 * After a `delete` or `truncate` of `parent`, deletes the rows of `child` with the same `id`. Unlike a part of
 * the deleting statement, a trigger also sees the rows that were committed after that statement had begun. It takes
 * the schema from its table, so that it stays right if that is renamed.
 */
export const deletionTrigger = (routine: string, parent: string, child: string): MigrationStep => ({
  sql: `if not exists (select from pg_trigger where tgrelid = to_regclass(${quoteLiteral(parent)}) and tgname = '${unqualified(routine)}') then
    create or replace function ${routine}() returns trigger
      language plpgsql set enable_seqscan = off as 'begin
        if tg_op = ''TRUNCATE'' then
          execute format(''delete from %I.${unqualified(child)}'', tg_table_schema);
        elsif exists (select from deleted) then
          execute format(''delete from %I.${unqualified(child)} where id = any (array(select id from deleted))'', tg_table_schema);
        end if;
        return null;
      end';
    create trigger ${unqualified(routine)} after delete on ${parent} referencing old table as deleted
      execute function ${routine}();
    create trigger ${unqualified(routine)}_all after truncate on ${parent} execute function ${routine}();
  end if;`,
});

/** Checks the catalog first, because `create index if not exists` locks the table even if the index exists. */
export const index = (name: string, onTable: string, definition: string, isUnique: boolean = false): MigrationStep => ({
  sql: `if not exists (select from pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = to_regclass(${quoteLiteral(onTable)}) and relname = '${name}') then
    create ${isUnique ? 'unique ' : ''}index if not exists ${name} on ${onTable} ${definition};
  end if;`,
  creates: name,
});
