import { SCAN_LIMITS, UNUSED_MS, UnusedNames } from '../../sql/unused-names.ts';
import type { Query } from '../client.ts';
import { TIME_AFTER } from '../expressions.ts';

/** The time for a new or reset row: in the past, but too recent to be deleted as unused. */
export const RECENT_PAST: string = TIME_AFTER(`(${-UNUSED_MS / 2})`);

/** Deletes the rows of names whose `time` column has long passed. Such a row is equivalent to none. */
export function unusedRowsOf(query: Query, table: string, time: string): UnusedNames {
  const remove = `with scanned as materialized (
  select name, max(${time}) as used from ${table} where name > $1 group by name order by name limit $2::int
), removed as (
  delete from ${table} where ctid = any (array(
    select ctid from ${table} where name = any (array(select name from scanned where used < ${TIME_AFTER('$3')})) and ${time} < ${TIME_AFTER('$3')} for update skip locked
  ))
)
select max(name) as last from scanned having count(*) = $2::int`;
  return new UnusedNames(async (after) => {
    const [row] = await query(remove, [after, SCAN_LIMITS, -UNUSED_MS]);
    return row?.['last'] as string | undefined;
  }, SCAN_LIMITS);
}

export const msUntil = (time: string): string => `extract(epoch from ${time} - clock_timestamp())::float8 * 1000`;
