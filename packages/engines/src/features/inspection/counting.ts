import { MERGED_COUNT_MAX } from '../../ports/queue-store.ts';
import { readEach } from '../../runtime/async/read-each.ts';

/**
 * Counts for each item, up to `limit`. Short counts run concurrently, so that they share their requests. An item that
 * has more is counted again by itself, because a long count is expensive and shares the application's pool.
 */
export async function countEach<Item, Counts extends object>(
  items: readonly Item[],
  limit: number,
  count: (item: Item, limit: number) => Promise<Counts>,
): Promise<Counts[]> {
  const found = await readEach(items, (item) => count(item, Math.min(limit, MERGED_COUNT_MAX)));
  for (const [at, counts] of found.entries())
    if (limit > MERGED_COUNT_MAX && Object.values(counts).includes(MERGED_COUNT_MAX))
      found[at] = await count(items[at]!, limit);
  return found;
}
