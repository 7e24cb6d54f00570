import type { DataItem, DataPage, DataRange } from '@quorate/engines/etcd';
import { withRetries } from './retry.ts';
import type { Side } from './side.ts';

/** Target page size: large enough to amortise a round trip, and small enough for any gateway. */
const PAGE_BYTES = 1024 * 1024;
const PAGE_ITEMS = 100;
const PAGE_ITEMS_MAX = 5000;

/** The revision was compacted before the scan finished. */
export class ScanCompactedError extends Error {
  override readonly name = 'ScanCompactedError';
}

/** Yields all keys of a range in order, as of `revision`. With revision 0, each page reflects the latest state. */
export async function* scan(
  data: Side,
  range: DataRange,
  revision: bigint,
  signal: AbortSignal,
): AsyncGenerator<DataItem> {
  let limit = PAGE_ITEMS;
  let { key } = range;
  let next: Promise<DataPage | undefined> | undefined;
  const ask = (): Promise<DataPage | undefined> => {
    const asked = { key, end: range.end };
    const page = withRetries(signal, () => data.page(asked, revision, limit));
    // Avoid an unhandled rejection if the consumer stops before this page is awaited.
    page.catch(() => {});
    return page;
  };
  for (;;) {
    const page = await (next ?? ask());
    if (page === undefined) throw new ScanCompactedError(`revision ${revision} was compacted`);
    const last = page.items.at(-1);
    if (last !== undefined && page.more) {
      const bytes = page.items.reduce((sum, item) => sum + item.key.length + item.value.length + 50, 0);
      limit = Math.max(1, Math.min(PAGE_ITEMS_MAX, Math.floor((page.items.length * PAGE_BYTES) / bytes)));
      key = Buffer.concat([last.key, Buffer.alloc(1)]);
      // Prefetch the next page while this one is processed.
      next = ask();
    }
    yield* page.items;
    if (last === undefined || !page.more) return;
  }
}
