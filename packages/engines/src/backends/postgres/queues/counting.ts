/** Merges concurrent counting statements for different queues into one statement. */
import { mergedReads } from '../../sql/merged-reads.ts';
import type { Query } from '../client.ts';
import { limit } from './fragments.ts';

/** Matches the parameter `$1`. It also matches quoted identifiers, so that a `$1` inside one is not replaced. */
const NAME_OR_QUEUE = /"[^"]*"|\$1\b/g;

/**
 * Rewrites a statement whose `$1` is one queue, so that it runs for each queue of a JSON array in `$1`. The `limit`
 * drops no rows. It only lowers the planner's row estimate, because a higher estimate would trigger JIT compilation,
 * which takes far longer than the query.
 */
const forEachQueue = (statement: string): string => `select listed.n::text as n, counted.* from (
  select * from unnest(array(select json_array_elements_text($1::text::json))) with ordinality given (name, n)
  ${limit('json_array_length($1::text::json)')}
) listed, lateral (${statement.replace(NAME_OR_QUEUE, (found) => (found === '$1' ? 'listed.name' : found))}) counted`;

/**
 * Wraps the function `query`. The wrapper merges concurrent statements that differ only in their first parameter, the
 * queue.
 */
export function mergedByQueue(query: Query): Query {
  const read = mergedReads(async (reads: readonly Parameters<Query>[]) => {
    const [statement, values = []] = reads[0]!;
    if (reads.length === 1) return [await query(statement, values)];
    const queues = reads.map(([, each]) => each![0]);
    const rows = await query(forEachQueue(statement), [JSON.stringify(queues), ...values.slice(1)]);
    return queues.map((_, at) => rows.filter(({ n }) => Number(n) === at + 1));
  });
  return (statement, values = []) => read(`${values.slice(1)} ${statement}`, [statement, values]);
}
