/** The bounds of one `load`, which all stores share. */
import type { JournalPage, JournalRead } from '../../../ports/journal-store.ts';

/** A page ends with the record that reaches either limit. */
export const PAGE_MAX_BYTES: number = 4 * 2 ** 20;
export const PAGE_RECORDS_MAX = 5000;

/**
 * Builds a page from records in the order of the reads.
 *
 * @param rows The index of the read, and the record. A row without a record marks where the page was cut off.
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
