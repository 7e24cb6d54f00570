/** Builds the `ClaimedLists` of a claimed job: the length and the last record of its journal and of its inbox. */
import type { ClaimedLists, ListEnd } from '../../../ports/journal-store.ts';

/** A claim returns the last record of a job's journal or inbox only up to this size, to keep its response small. */
export const LAST_MAX_BYTES = 2048;

export const CLAIMED_LISTS = ['journal', 'inbox'] as const;
type List = (typeof CLAIMED_LISTS)[number];

/**
 * The lengths of a job's `journal` and `inbox`. `journalFrom` and `inboxFrom` are the numbers of records that have been
 * dropped from the start of each list.
 */
type Lengths = Partial<Readonly<Record<List | `${List}From`, number | undefined>>>;

/**
 * Returns the position of the last record in a job's journal or inbox, or undefined if that list has no record left.
 */
export function lastPositionOf(job: Lengths, list: List): number | undefined {
  const length = job[list] ?? 0;
  return length > (job[`${list}From`] ?? 0) ? length - 1 : undefined;
}

/**
 * Returns the length and, if it is small, the last record of a job's journal and of its inbox. It does not check
 * whether the claim's `keyQueue` has an unfinished job whose key is this job's id, so `isWithoutKeyJobs` is always
 * false.
 */
export function listsOf(job: Lengths, read: (list: List, position: number) => string | undefined): ClaimedLists {
  const endOf = (list: List): ListEnd => {
    const position = lastPositionOf(job, list);
    const last = position === undefined ? undefined : read(list, position);
    return { length: job[list] ?? 0, last: last !== undefined && last.length <= LAST_MAX_BYTES ? last : undefined };
  };
  return { journal: endOf('journal'), inbox: endOf('inbox'), isWithoutKeyJobs: false };
}
