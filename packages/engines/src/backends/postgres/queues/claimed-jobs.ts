/**
 * Encodes and decodes claimed jobs in a response. All jobs are concatenated into one column of one row, because the
 * overhead of a row per job would exceed the size of a small job.
 *
 * A claim statement returns its jobs only if they are small (`locked-response.ts` explains why). Otherwise a second
 * statement reads them. That statement returns each large payload in its own row, because concatenation would copy the
 * payload several times.
 */
import type { ClaimedQueueJob } from '../../../ports/queue-store.ts';
import type { Row } from '../client.ts';
import { isNull } from '../driver/rows.ts';
import { LOCKED_RESPONSE_MAX_BYTES } from '../locked-response.ts';
import type { Tables } from '../schema.ts';
import { ATTEMPT } from './batches.ts';
import { claimedLists } from './claimed-lists.ts';
import { IN_QUEUE } from './fragments.ts';

/**
 * The separator between the values that are concatenated into one column. JSON text cannot contain this character, so
 * payloads need no escaping.
 */
export const SEPARATOR = '\u0001';
const FIELD_COUNT = 6;
/** An estimate of the bytes that a job takes in a response besides its payload: its id, counters and separators. */
const JOB_BYTES = 32;
const IS_LARGE = 'size > 2048';

/** The columns of a claimed job that `fields` and `IS_LARGE` read. */
export const CLAIMED = 'id, attempt, last_claim, crashes, key, options, size, data';

const fields = (data: string): string =>
  `concat_ws('${SEPARATOR}', id, ${ATTEMPT}, crashes, coalesce(to_json(key)::text, ''), coalesce(options::text, ''), ${data})`;

export const FIELDS: string = fields('data::text');

/** SQL that yields `value` if the `jobs` are small enough for the response of a claim, and null otherwise. */
export const ifSmall = (jobs: string, value: string): string =>
  `case when (select sum(${JOB_BYTES} + size) from ${jobs}) <= ${LOCKED_RESPONSE_MAX_BYTES} then ${value} end`;

/**
 * The statement that reads claimed jobs which the claim's response did not include. `$2` has their ids.
 *
 * The subquery around `$2` hides the ids from the planner. Otherwise, estimating the rows for each id would take as
 * long as reading the jobs.
 *
 * @param readsLists Whether to also read the length and the last record of each job's journal and inbox. In that case,
 * `$3` is `QueueClaimRequest.keyQueue`.
 */
export const claimedJobsRead = (tables: Tables, readsLists: boolean): string => `with claimed as materialized (
  select inbox, ${CLAIMED} from ${tables.queueJob} where id = any ((select string_to_array($2::text, '${SEPARATOR}'))::text[]) and ${IN_QUEUE}
) select null as payload_of, string_agg(${fields(`case when ${IS_LARGE} then '' else data::text end`)}, '${SEPARATOR}') as jobs,
  ${readsLists ? claimedLists(tables, '$3::text') : 'null'} as lists from claimed
union all select id, data::text, null from claimed where ${IS_LARGE}`;

/** Splits a column that an exchange returns: `settled`, `ids` or `jobs`. */
export const fieldsIn = (column: unknown): string[] => (isNull(column) ? [] : (column as string).split(SEPARATOR));

/** Like `fieldsIn(column).length`, without creating the fields. */
export function countIn(column: unknown): number {
  if (isNull(column)) return 0;
  const text = column as string;
  let count = 1;
  for (let at = text.indexOf(SEPARATOR); at >= 0; at = text.indexOf(SEPARATOR, at + 1)) count++;
  return count;
}

export const summaryIn = (rows: readonly Row[]): Row => rows.find((row) => isNull(row['payload_of'])) ?? {};

export function claimedIn(rows: readonly Row[]): ClaimedQueueJob[] {
  const values = fieldsIn(summaryIn(rows)['jobs']);
  const payloads = new Map(rows.map((row) => [row['payload_of'], row['jobs'] as string]));
  const jobs: ClaimedQueueJob[] = [];
  for (let at = 0; at < values.length; at += FIELD_COUNT)
    jobs.push({
      id: values[at]!,
      attempt: Number(values[at + 1]),
      crashes: Number(values[at + 2]),
      key: values[at + 3] === '' ? undefined : JSON.parse(values[at + 3]!),
      options: values[at + 4] || undefined,
      data: values[at + 5] || payloads.get(values[at])!,
      waitedMs: undefined,
    });
  return jobs;
}

/**
 * Sets `waitedMs` of each job, and returns `jobs`. The jobs must be in the order of `ids`, but an id need not have a
 * job.
 *
 * @param column The column `waits` of a claim's response. For each of `ids`, it has the milliseconds for which the job
 * had been due when it was claimed, or -1 if that is unknown.
 */
export function withWaits(jobs: readonly ClaimedQueueJob[], ids: readonly string[], column: unknown): typeof jobs {
  const waits = fieldsIn(column);
  for (let index = 0, at = 0; index < jobs.length; index++) {
    const job: { id: string; waitedMs?: number | undefined } = jobs[index]!;
    at = ids.indexOf(job.id, at);
    const waitedMs = Number(waits[at]);
    if (waitedMs >= 0) job.waitedMs = waitedMs;
  }
  return jobs;
}
