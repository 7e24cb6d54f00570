/** The limits on one page of `JournalStore.load`, which all stores share. */
import type { JournalPage, JournalRead } from '../../../ports/journal-store.ts';

/** A page of `JournalStore.load` ends with the record that reaches `PAGE_MAX_BYTES` or `PAGE_RECORDS_MAX`. */
export const PAGE_MAX_BYTES: number = 4 * 2 ** 20;
export const PAGE_RECORDS_MAX = 5000;

/**
 * Builds the result of `JournalStore.load` by grouping records by the read that requested them. It stops early at
 * `PAGE_MAX_BYTES` or `PAGE_RECORDS_MAX`.
 *
 * @param rows Pairs of an index into `reads` and a record, sorted by that index. An undefined record means that the
 * store has cut off the page there.
 */
export function pageOf(
  reads: readonly JournalRead[],
  rows: Iterable<readonly [number, string | undefined]>,
): JournalPage {
  const records = reads.map((): string[] => []);
  let [count, sizeBytes] = [0, 0];
  for (const [index, record] of rows) {
    if (record === undefined || count++ === PAGE_RECORDS_MAX || sizeBytes >= PAGE_MAX_BYTES)
      return { records, complete: index };
    records[index]!.push(record);
    sizeBytes += record.length;
  }
  return { records, complete: reads.length };
}
