/**
 * Sequences order jobs, events and outbox messages. Logical replication and some restores copy the rows without them,
 * so that new rows would overtake stored ones or collide with them.
 */
import type { Query } from '../client.ts';

/**
 * A query for each sequence that numbers a column of `tables`, an SQL array of OIDs. `highest` is a query for the
 * highest stored number. An outbox takes its delivery positions from the same sequence.
 */
const sequencesOf = (tables: string): string => `select s.oid::regclass as name, attrelid as owner,
      format('select greatest(max(%I)%s) from %s', attname,
        case s.relname when 'quorate_outbox_number' then ', max(pos)' end, attrelid::regclass) as highest
    from pg_attribute, lateral (
      select objid from pg_depend where classid = 'pg_class'::regclass and refclassid = classid
        and refobjid = attrelid and refobjsubid = attnum
      union select refobjid from pg_attrdef d join pg_depend on classid = 'pg_attrdef'::regclass and objid = d.oid
        where adrelid = attrelid and adnum = attnum and refclassid = 'pg_class'::regclass) used (id)
    join pg_class s on s.oid = id and relkind = 'S'
    where attrelid = any (${tables}) and (attidentity <> '' or atthasdef)`;

const lastValue = (sequence: string): string => `coalesce(pg_sequence_last_value(${sequence}), 0)`;

/**
 * A step of the migration script, whose lock keeps two repairs apart. A sequence is read after its table, so that rows
 * which are added meanwhile do not make it look behind.
 */
export const advanceSequences = (
  tables: string,
): string => `-- Advance sequences that a copy of the data has left behind.
  for numbering in ${sequencesOf(tables)} and has_sequence_privilege(case relkind when 'S' then s.oid end, 'update')
  loop
    execute numbering.highest into stored;
    if stored > ${lastValue('numbering.name')} then perform setval(numbering.name, stored); end if;
  end loop;`;

const READABLE = `select name::text, name::oid::text as id, highest,
    (pg_relation_size(owner) / current_setting('block_size')::int)::text as pages
  from (${sequencesOf('array(select to_regclass(each)::oid from json_array_elements_text($1::text::json) each)')} offset 0) found
  where has_table_privilege(owner, 'select') and has_sequence_privilege(name, 'usage, select')`;

const LAST_PAGES = 8;
const SPREAD_PAGES = 16;
/** A page of 8 KiB cannot have more. */
const ROWS_PER_PAGE_MAX = 291;

/** A condition for the rows in the last pages of a table, where the newest usually are, and in some of the others. */
function sampleOf(pageCount: number): string {
  const last = Array.from({ length: LAST_PAGES }, (_, n) => Math.max(0, pageCount - 1 - n));
  const spread = Array.from({ length: SPREAD_PAGES }, (_, n) => Math.floor((pageCount * n) / SPREAD_PAGES));
  return `ctid = any (array(select format('(%s,%s)', page, item)::tid
    from unnest(array[${[...new Set([...last, ...spread])]}]) page, generate_series(1, ${ROWS_PER_PAGE_MAX}) item))`;
}

/**
 * Returns the names of the sequences that are behind their `tables`, as far as this role may read both. The numbers of
 * jobs have no index, so it reads a sample. A sequence that was not copied is behind all of its rows.
 */
export async function sequencesBehind(query: Query, tables: readonly string[]): Promise<string[]> {
  const sequences = await query(READABLE, [JSON.stringify(tables)]);
  if (sequences.length === 0) return [];
  const checks = sequences.map(({ id, highest, pages }, n) => {
    const sample = Number(pages) > LAST_PAGES + SPREAD_PAGES ? `where ${sampleOf(Number(pages))}` : '';
    return `select ${n} as n from (${highest} ${sample}) stored (highest) where highest > ${lastValue(`${id}::oid`)}`;
  });
  return (await query(checks.join(' union all '))).map(({ n }) => String(sequences[Number(n)]!['name']));
}
