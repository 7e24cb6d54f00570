/** The ends of the lists that a claim returns with its jobs. */
import type { ClaimedLists, ListEnd } from '../../../ports/journal-store.ts';

/** A larger last record is left out, so that a claim of many jobs stays small. */
export const LAST_MAX_BYTES = 2048;

export const CLAIMED_LISTS = ['journal', 'inbox'] as const;
type List = (typeof CLAIMED_LISTS)[number];

/** The lengths of a job's lists, and how many of their records have been dropped. */
type Lengths = Partial<Readonly<Record<List | `${List}From`, number | undefined>>>;

/** Returns undefined if the list has no record. */
export function lastPositionOf(job: Lengths, list: List): number | undefined {
  const length = job[list] ?? 0;
  return length > (job[`${list}From`] ?? 0) ? length - 1 : undefined;
}

/** For a store that does not look for the jobs of `keyQueue`. */
export function listsOf(job: Lengths, read: (list: List, position: number) => string | undefined): ClaimedLists {
  const endOf = (list: List): ListEnd => {
    const position = lastPositionOf(job, list);
    const last = position === undefined ? undefined : read(list, position);
    return { length: job[list] ?? 0, last: last !== undefined && last.length <= LAST_MAX_BYTES ? last : undefined };
  };
  return { journal: endOf('journal'), inbox: endOf('inbox'), isWithoutKeyJobs: false };
}
