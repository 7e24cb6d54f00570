import { SCAN_LIMITS, UNUSED_MS, UnusedNames } from '../../sql/unused-names.ts';
import type { Query } from '../client.ts';
import { bytes, microseconds, NOW, withoutSafeUpdates } from '../expressions.ts';

/** The time for a new or reset row: in the past, but too recent to be deleted as unused. */
export const RECENT_PAST: string = `${NOW} - ${microseconds(UNUSED_MS / 2)}`;

/** Names per `delete`. On a busy pool, every caller may add a name while one statement waits for a connection. */
const DELETE_BATCH = 25;

/**
 * Deletes the rows of names whose `time` column has long passed. Such a row is equivalent to none. It deletes by
 * primary key, so that no other name is locked.
 */
export function unusedRowsOf(query: Query, table: string, time: string): UnusedNames {
  const isOld = (column: string): string => `${column} < ${NOW} - ${microseconds(UNUSED_MS)}`;
  const scan = `select name, ${isOld(`max(${time})`)} as is_unused from ${table} where name > ? group by name order by name limit ?`;
  return new UnusedNames(async (after) => {
    const { rows } = await query(scan, [bytes(after), SCAN_LIMITS]);
    const unused = rows.filter(({ is_unused }) => Number(is_unused) === 1).map(({ name }) => name);
    while (unused.length > 0) {
      const names = unused.splice(0, DELETE_BATCH);
      const named = `name in (${names.map(() => '?').join(', ')})`;
      await query(
        withoutSafeUpdates(`delete ${table} from ${table} force index (primary) where ${named} and ${isOld(time)}`),
        names,
      );
    }
    return rows.length < SCAN_LIMITS ? undefined : String(rows.at(-1)!['name']);
  }, SCAN_LIMITS);
}
