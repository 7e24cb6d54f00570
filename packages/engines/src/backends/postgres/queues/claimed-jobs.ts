/**
 * How a statement returns the jobs that it has claimed. They are joined into one column, because a row for each would
 * cost more than a small job. A large payload has a row of its own, because joining it would copy it several times.
 */
import type { ClaimedQueueJob } from '../../../ports/queue-store.ts';
import type { Row } from '../client.ts';
import { isNull } from '../driver/rows.ts';
import { ATTEMPT } from './batches.ts';

/** JSON text cannot contain this character, so payloads are returned without being escaped. */
export const SEPARATOR = '\u0001';
const IS_LARGE = 'size > 2048';
const FIELDS = [
  'id',
  ATTEMPT,
  'crashes',
  `coalesce(to_json(key)::text, '')`,
  `coalesce(options::text, '')`,
  `case when ${IS_LARGE} then '' else data::text end`,
];

/** The columns `id`, `fields` and `large` of a claimed job. */
export const CLAIMED: string = `id, concat_ws('${SEPARATOR}', ${FIELDS.join(', ')}) as fields, case when ${IS_LARGE} then data end as large`;

/**
 * The last part of a statement, and its query. It returns the one row of `summary`, and the large payloads of `jobs`.
 * The count makes `summary` decide in which order the other parts run.
 */
export const withPayloads = (summary: string, jobs: string): string => `summary as materialized (${summary})
select summary.*, payloads.id as payload_of, large::text as payload from summary full join (
  select id, large from ${jobs} where large is not null and (select count(*) from summary) > 0) payloads on false`;

/** Splits a column that an exchange returns: `settled`, `ids` or `jobs`. */
export const fieldsIn = (column: unknown): string[] => (isNull(column) ? [] : (column as string).split(SEPARATOR));

export const summaryIn = (rows: readonly Row[]): Row => rows.find((row) => isNull(row['payload_of'])) ?? {};

export function claimedIn(rows: readonly Row[]): ClaimedQueueJob[] {
  const fields = fieldsIn(summaryIn(rows)['jobs']);
  const payloads = new Map(rows.map((row) => [row['payload_of'], row['payload'] as string]));
  const jobs: ClaimedQueueJob[] = [];
  for (let at = 0; at < fields.length; at += FIELDS.length)
    jobs.push({
      id: fields[at]!,
      attempt: Number(fields[at + 1]),
      crashes: Number(fields[at + 2]),
      key: fields[at + 3] === '' ? undefined : JSON.parse(fields[at + 3]!),
      options: fields[at + 4] || undefined,
      data: fields[at + 5] || payloads.get(fields[at])!,
    });
  return jobs;
}
