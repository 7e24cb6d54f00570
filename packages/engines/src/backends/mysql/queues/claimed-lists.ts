/** Reads the length and the last record of the journal and the inbox of claimed jobs. */
import type { ListEnd } from '../../../ports/journal-store.ts';
import type { ClaimedQueueJob } from '../../../ports/queue-store.ts';
import { LAST_MAX_BYTES } from '../../support/queues/claimed-lists.ts';
import type { Row } from '../client.ts';
import type { Tables } from '../schema.ts';
import { ofLastRecord } from './journals.ts';
import { HAS_SLOT, IN_LINE } from './transitions.ts';

/**
 * Returns the select list that `listsIn` reads: the length and last record of a job's journal and inbox, and whether
 * the queue `keyQueue` has an unfinished job whose key is this job's id. `keyQueue` is an SQL expression.
 */
export function listColumns(tables: Tables, keyQueue: string): string {
  const { queueJob } = tables;
  const end = `concat(position + 1, ' ', if(length(record) <= ${LAST_MAX_BYTES}, record, ''))`;
  const withKeyState = (keyState: number): string =>
    `(select 1 from ${queueJob} keyed force index (by_key)
where keyed.queue = ${keyQueue} and keyed.job_key = ${queueJob}.id and keyed.turn = ${keyState} limit 1)`;
  return `${ofLastRecord(tables, 'journal', end)} as journal_end, inbox,
${ofLastRecord(tables, 'inbox', end)} as inbox_end, coalesce(${withKeyState(HAS_SLOT)}, ${withKeyState(IN_LINE)}, 0) as has_key_jobs`;
}

function endIn(column: unknown): ListEnd {
  const text = column?.toString() ?? '0 ';
  const at = text.indexOf(' ');
  return { length: Number(text.slice(0, at)), last: text.slice(at + 1) || undefined };
}

export function listsIn(row: Row): Pick<ClaimedQueueJob, 'lists'> {
  const [stored, acknowledged] = [endIn(row['inbox_end']), Number(row['inbox'])];
  // A restart of a workflow run deletes messages, so the stored records can end before the inbox does. The job's column
  // `inbox` still has the full length.
  const inbox = stored.length >= acknowledged ? stored : { length: acknowledged };
  return { lists: { journal: endIn(row['journal_end']), inbox, isWithoutKeyJobs: Number(row['has_key_jobs']) === 0 } };
}
