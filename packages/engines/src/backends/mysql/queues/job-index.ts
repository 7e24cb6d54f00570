/** The index of jobs in MySQL. `sql/job-index.ts` describes it. */
import type { JobIndexRange, JobIndexSearch, JobPhase, UnindexedJob } from '../../../ports/job-index.ts';
import { columnsOf, termPrefixOf, termRangeOf } from '../../sql/job-index.ts';
import { isCancelled, positionIn, termsText } from '../../support/queues/job-index.ts';
import { ALL, bytes, INSERT, SELECT_BY_KEYS } from '../expressions.ts';
import { bytesIn, inStatements } from '../statement-size.ts';
import type { Insert } from '../transactions.ts';
import { byId, type Given, type JobTable } from './job-table.ts';

const hex = (value: string, digits: number): string => `lpad(lower(hex(${value})), ${digits}, '0')`;

export const INDEX_POSITION: string = `concat(${hex('added_at div 1000', 14)}, ${hex('added_at mod 1000', 3)}, ${hex('seq', 14)}, id)`;

/**
 * Returns an SQL condition for the jobs that sort before or after `position`, a sort key in the format of
 * `INDEX_POSITION`. It compares the columns separately, because MySQL and MariaDB do not turn a row comparison into an
 * index range.
 */
function beyond(operator: '<' | '>', position: string | undefined): string {
  if (position === undefined) return '';
  const { addedAt, seq } = columnsOf(position);
  return `and added_at ${operator}= ${addedAt} and (added_at ${operator} ${addedAt} or seq ${operator} ${seq})`;
}

/** Returns a query for the jobs in a phase. Its parameters are the phase and the queue. */
function inPhase({ tables }: JobTable, columns: string, range: JobIndexRange, limit: number): string {
  const direction = range.isReversed ? 'desc' : 'asc';
  return `select ${columns} from ${tables.queueJob} force index (by_phase)
where phase = ? and queue = ? ${beyond('>', range.after)} ${beyond('<', range.before)}
order by added_at ${direction}, seq ${direction} limit ${limit}`;
}

export async function search(table: JobTable, wanted: JobIndexSearch, limit: number): Promise<string[]> {
  if ('phase' in wanted) {
    const sql = inPhase(table, `${INDEX_POSITION} as found`, wanted, limit);
    return (await table.query(sql, [bytes(wanted.phase), table.queue])).rows.map(({ found }) => String(found));
  }
  const { from, to, isReversed } = termRangeOf(table.queue.toString(), wanted);
  const sql = `select term from ${table.tables.queueList} force index (by_term) where term >= ? and term < ?
order by term ${isReversed ? 'desc' : 'asc'} limit ${limit}`;
  return (await table.query(sql, [bytes(from), bytes(to)])).rows.map(({ term }) => positionIn(String(term)));
}

export async function countPhase(table: JobTable, phase: JobPhase, limit: number): Promise<number> {
  const sql = `${SELECT_BY_KEYS} count(*) as count from (${inPhase(table, '1', { phase, isReversed: true }, limit)}) found limit 1`;
  return Number((await table.query(sql, [bytes(phase), table.queue])).rows[0]?.['count']);
}

const insertingTerms = ({ tables }: JobTable): string =>
  `${INSERT} ignore into ${tables.queueList} (job, list, position, record, term)`;

/**
 * Returns the statement that inserts the search terms of `jobs`. Run it in the transaction that has just inserted these
 * jobs. That transaction must be at `read committed`, where an `insert … select` locks no index gaps.
 */
export function termInsertion(table: JobTable, jobs: readonly Omit<UnindexedJob, 'phase'>[]): Insert {
  const prefix = termPrefixOf(table.queue.toString());
  const rows = jobs.flatMap(({ id, terms }) => terms.map((term, position) => [id, position, `${prefix}${term}/`]));
  const given: Given = { by: 'id', columns: ['term_position', 'term_start'], rows };
  const sql = `${insertingTerms(table)}
select id, 'term', term_position, '', concat(term_start, ${INDEX_POSITION}) from ${table.joined(given)}`;
  return { sql, values: table.parameters(given), count: rows.length };
}

/**
 * Stores the search terms of those `jobs` that exist. A stored term includes its job's `INDEX_POSITION`, which a
 * separate query reads first. An `insert … select` would lock the index gaps before the jobs until the commit.
 */
export async function insertTerms(table: JobTable, jobs: readonly Omit<UnindexedJob, 'phase'>[]): Promise<void> {
  if (jobs.length === 0) return;
  const termsOf = new Map(jobs.map(({ id, terms }) => [id, terms]));
  const given = byId([...termsOf.keys()]);
  const sql = `${SELECT_BY_KEYS} id, terms, ${INDEX_POSITION} as found from ${table.joined(given)} ${ALL}`;
  const prefix = termPrefixOf(table.queue.toString());
  const records = (await table.query(sql, table.parameters(given))).rows.flatMap(({ id, terms: stored, found }) => {
    const terms = termsOf.get(String(id))!;
    // Another producer has added a job with this id first. Do not store these terms if that job has different ones.
    if (stored !== null && String(stored) !== termsText(terms)) return [];
    return terms.map((term, position) => [String(id), 'term', position, '', `${prefix}${term}/${found}`]);
  });
  for (const part of inStatements(records, bytesIn))
    await table.query(
      `${insertingTerms(table)} values ${part.map(() => '(?)')}`,
      part.map((row) => row.map((value) => (typeof value === 'string' ? bytes(value) : value))),
    );
}

/**
 * Adds existing jobs to the search index. It inserts the search terms before it marks the jobs as indexed, so that an
 * indexed job never lacks its terms.
 */
export async function addToIndex(table: JobTable, jobs: readonly UnindexedJob[]): Promise<void> {
  await insertTerms(table, jobs);
  const all = jobs.map(({ id, terms, phase }) => [id, termsText(terms), phase, Number(isCancelled(phase))]);
  const where = `terms is null and stage <> 'expired' and (stage = 'cancelled') = is_cancelled`;
  const phase = `case when stage = 'cancelled' then new_phase when stage in ('completed', 'dead') then stage else 'open' end`;
  for (const rows of inStatements(all, bytesIn)) {
    const given: Given = { by: 'id', columns: ['new_terms', 'new_phase', 'is_cancelled'], rows };
    await table.update({ given, where }, { terms: 'new_terms', phase });
  }
}
