/** The PostgreSQL index by which jobs are found by search term or phase. `sql/job-index.ts` describes it. */
import type { JobIndexRange, JobIndexSearch, JobPhase, UnindexedJob } from '../../../ports/job-index.ts';
import { columnsOf, termPrefixOf, termRangeOf } from '../../sql/job-index.ts';
import { endingIn, isCancelled, positionIn, termsText } from '../../support/queues/job-index.ts';
import type { Query } from '../client.ts';
import type { Tables } from '../schema.ts';
import { GIVEN, IN_QUEUE, limit } from './fragments.ts';
import { PHASE, TERM_KEY } from './tables.ts';

const ADDED_US = '(extract(epoch from added_at) * 1000000)::bigint';
const hex = (value: string, digits: number): string => `lpad(to_hex(${value}), ${digits}, '0')`;

export const INDEX_POSITION: string = `${hex(`${ADDED_US} / 1000`, 14)} || ${hex(`${ADDED_US} % 1000`, 3)} || ${hex('seq', 14)} || id`;

/**
 * SQL that inserts the search terms of the jobs in `source`, which has their `id`, `seq`, `added_at` and `terms`.
 * `offset 0` makes the server compute `INDEX_POSITION` once for each job, instead of once for each term.
 *
 * @param prefix An expression for the result of `termPrefixOf`.
 */
export const termInsertion = ({ queueList }: Tables, prefix: string, source: string): string =>
  `insert into ${queueList} (id, list, position, record)
  select id, 'term', n, ${prefix} || term || '/' || place
  from (select id, terms, ${INDEX_POSITION} as place from ${source} offset 0) placed,
    unnest(string_to_array(terms, ' ')) with ordinality as listed (term, n)`;

function beyond(operator: '<' | '>', position: string | undefined): string {
  if (position === undefined) return '';
  const { addedAt, seq } = columnsOf(position);
  return `and (added_at, seq) ${operator} (timestamptz 'epoch' + interval '${addedAt} microseconds', ${seq}::bigint)`;
}

export class PostgresJobIndex {
  readonly #tables: Tables;
  readonly #query: Query;

  constructor(tables: Tables, query: Query) {
    this.#tables = tables;
    this.#query = query;
  }

  async search(queue: string, search: JobIndexSearch, count: number): Promise<string[]> {
    const rows = await ('phase' in search
      ? this.#query(this.#inPhase(`${INDEX_POSITION} as key`, search), [queue, search.phase, count])
      : this.#withTerm(queue, search, count));
    return rows.map(({ key }) => positionIn(key as string));
  }

  async countPhase(queue: string, phase: JobPhase, count: number, query: Query): Promise<number> {
    const statement = `select count(*)::text as count from (${this.#inPhase('1', { phase, isReversed: true })}) found`;
    return Number((await query(statement, [queue, phase, count]))[0]?.['count']);
  }

  async addToIndex(queue: string, jobs: readonly UnindexedJob[]): Promise<void> {
    const given = jobs.map(({ id, terms, phase }) => [
      id,
      { terms: termsText(terms), ending: endingIn(phase), isCancelled: isCancelled(phase) },
    ]);
    const field = (name: string): string => `(${GIVEN} -> id ->> '${name}')`;
    const statement = `with indexed as (
  update ${this.#tables.queueJob} set terms = ${field('terms')}, ending = ${field('ending')}
  where id = any (array(select jsonb_object_keys(${GIVEN}))) and ${IN_QUEUE} and terms is null and state <> 'expired'
    and (state = 'cancelled') = ${field('isCancelled')}::boolean
  returning id, seq, added_at, terms
) ${termInsertion(this.#tables, '$3::text', 'indexed')}`;
    await this.#query(statement, [queue, JSON.stringify(Object.fromEntries(given)), termPrefixOf(queue)]);
  }

  /** Returns a query for `columns` of the jobs in the phase `$2`, in index order, up to the limit `$3`. */
  #inPhase(columns: string, { after, before, isReversed }: JobIndexRange): string {
    const direction = isReversed ? 'desc' : 'asc';
    return `select ${columns} from ${this.#tables.queueJob}
where terms is not null and ${IN_QUEUE} and ${PHASE} = $2 ${beyond('>', after)} ${beyond('<', before)}
order by added_at ${direction}, seq ${direction} ${limit('$3')}`;
  }

  #withTerm(queue: string, search: JobIndexSearch, count: number): ReturnType<Query> {
    const { from, to, isReversed } = termRangeOf(queue, search);
    const statement = `select record as key from ${this.#tables.queueList}
where list = 'term' and ${TERM_KEY} >= $1 and ${TERM_KEY} < $2 order by ${TERM_KEY} ${isReversed ? 'desc' : 'asc'} ${limit('$3')}`;
    return this.#query(statement, [from, to, count]);
  }
}
