/** Merges concurrent counting statements for different queues into one statement. */
import { mergedReads } from '../../sql/merged-reads.ts';
import type { Query } from '../client.ts';
import { ALL, SELECT_BY_KEYS } from '../expressions.ts';

/** Wraps `query`, so that concurrent selects which differ only in their parameters are sent as one statement. */
export function mergedSelects(query: Query): Query {
  const read = mergedReads(async (reads: readonly Parameters<Query>[]) => {
    if (reads.length === 1) return [await query(...reads[0]!)];
    const select = reads[0]![0].replace(SELECT_BY_KEYS, 'select');
    const parts = reads.map((_, at) => `${at} as n, counted.* from (${select}) counted`);
    const values = reads.flatMap(([, each = []]) => each);
    const result = await query(`${SELECT_BY_KEYS} ${parts.join('\nunion all select ')} ${ALL}`, values);
    return reads.map((_, at) => ({ ...result, rows: result.rows.filter(({ n }) => Number(n) === at) }));
  });
  return (sql, values) => read(sql, [sql, values]);
}
