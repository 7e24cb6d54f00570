/** The ends of a job's lists, as a claim returns them. */
import type { ClaimedQueueJob } from '../../../ports/queue-store.ts';
import { LAST_MAX_BYTES } from '../../support/claimed-lists.ts';
import type { Row } from '../client.ts';
import { BY_KEY, bytes } from '../expressions.ts';
import type { JobTable } from './job-table.ts';
import { endOf, inboxEnd } from './journals.ts';
import { HAS_SLOT, IN_LINE } from './transitions.ts';

/** Columns for the current job. They have no parameters. */
export function listColumns(table: JobTable, keyQueue: string): string {
  const { queueJob, queueList } = table.tables;
  const last = (list: string, end: string): string =>
    `(select if(length(record) <= ${LAST_MAX_BYTES}, record, null) from ${queueList} last_record ${BY_KEY}
where last_record.job = id and last_record.list = '${list}' and last_record.position = ${end} - 1)`;
  const withTurn = (turn: number): string =>
    `(select 1 from ${queueJob} keyed force index (by_key) where keyed.queue = x'${bytes(keyQueue).toString('hex')}'
and keyed.job_key = ${queueJob}.id and keyed.turn = ${turn} limit 1)`;
  const [journal, inbox] = [endOf(table, 'journal'), inboxEnd(table)];
  return `${journal} as journal_end, ${last('journal', journal)} as journal_last,
${inbox} as inbox_end, ${last('inbox', inbox)} as inbox_last,
coalesce(${withTurn(HAS_SLOT)}, ${withTurn(IN_LINE)}, 0) as has_key_jobs`;
}

export function listsIn(row: Row): Pick<ClaimedQueueJob, 'lists'> | undefined {
  if (row['journal_end'] === undefined) return undefined;
  const endOf = (list: string) => ({ length: Number(row[`${list}_end`]), last: row[`${list}_last`]?.toString() });
  const isWithoutKeyJobs = Number(row['has_key_jobs']) === 0;
  return { lists: { journal: endOf('journal'), inbox: endOf('inbox'), isWithoutKeyJobs } };
}
