/** Reads the length and the last record of the journal and the inbox of claimed jobs. */
import type { ClaimedLists } from '../../../ports/journal-store.ts';
import { LAST_MAX_BYTES } from '../../support/queues/claimed-lists.ts';
import type { Tables } from '../schema.ts';
import { lacksKeyJobs } from './fragments.ts';

export type ListsRow = [
  id: string,
  journal: [length: number, last: string | null] | null,
  inbox: number,
  lastMessage: string | null,
  isWithoutKeyJobs: boolean,
];

/**
 * Returns an SQL expression for a JSON array with a `ListsRow` for each job of the CTE `claimed`. That CTE must have
 * the columns `id` and `inbox`. The statement sees all journal and inbox records of those jobs, because a claim skips
 * any job whose row has changed since the statement's snapshot was taken.
 */
export function claimedLists(tables: Tables, keyQueue: string): string {
  const small = `case when octet_length(record) <= ${LAST_MAX_BYTES} then record end`;
  const list = (name: string): string => `${tables.queueList} where id = claimed.id and list = '${name}'`;
  return `(select json_agg(json_build_array(id,
    (select json_build_array(position + 1, ${small}) from ${list('journal')} order by position desc limit 1),
    inbox,
    (select ${small} from ${list('inbox')} and position = inbox - 1 and inbox > 0),
    inbox > 0 and ${lacksKeyJobs(tables, 'claimed.id', keyQueue)}
  )) from claimed)::text`;
}

/** Decodes the rows of `claimedLists` into the `ClaimedLists` of each job, by job id. */
export function listsIn(rows: readonly ListsRow[]): Map<string, ClaimedLists> {
  const lists = new Map<string, ClaimedLists>();
  for (const [id, journal, inbox, lastMessage, isWithoutKeyJobs] of rows)
    lists.set(id, {
      journal: { length: journal?.[0] ?? 0, last: journal?.[1] ?? undefined },
      inbox: { length: inbox, last: lastMessage ?? undefined },
      isWithoutKeyJobs,
    });
  return lists;
}
