/** The statements that read job queues. The conventions at the top of `statements.ts` also apply here. */
import type { FinishRange, QueueJobState } from '../../../ports/queue-store.ts';
import { CLAIM_MAX_BYTES } from '../../support/queues/queue-limits.ts';
import { isFinished } from '../../support/queues/queue-stages.ts';
import type { Tables } from '../schema.ts';
import { batchedJobs, isBatched, ofBatch } from './batches.ts';
import { asJson, epochMs, IDS, IN_QUEUE, inState, lengthOf, limit, NOW } from './fragments.ts';
import { INDEX_POSITION } from './job-index.ts';
import { HAS_SLOT, LINE_TIME, PHASE, RANK, USES_SLOT } from './tables.ts';

const exceeds = (valueMaxBytes: number | string | undefined): string =>
  valueMaxBytes === undefined ? 'false' : `(size > ${valueMaxBytes} or ${lengthOf('result')} > ${valueMaxBytes})`;

/** The select list of a `StoredRow`. Its source must have the boolean columns `abridged` and `batched`. */
const storedColumns = (
  tables: Tables,
): string => `id, key, attempt + batched::int as attempt, crashes, priority, keeps_slot, cancelling,
  options::text as options, progress::text as progress, error::text as error,
  abridged, case when abridged then 'null' else data::text end as data, case when not abridged then result::text end as result,
  case when batched then 'running' when state < 'waiting' then state when due_at > ${NOW} then 'delayed' else 'waiting' end as state,
  ${epochMs('added_at')} as added, ${epochMs('due_at')} as due,
  ${epochMs(`case when batched then ${ofBatch(tables, 'claimed_at')}::timestamptz else last_start end`)} as started,
  case when terms is not null then array[terms, ${PHASE}, ${INDEX_POSITION}] end as entry`;
const WEIGHT = `case when abridged then 0 else size + ${lengthOf('result')} end + ${['options', 'progress', 'error'].map(lengthOf).join(' + ')}`;
const POSITION = ['state', RANK, 'due_at', 'seq'];

/**
 * The stored states that make up each public state, in the order in which a job moves through them. `batched` is not a
 * value of the column `state`, and stands for the jobs in batches.
 */
export const STORED_STATES: Readonly<Record<QueueJobState, readonly string[]>> = {
  waiting: ['waiting-key', 'waiting-time', 'waiting'],
  delayed: ['waiting-key', 'waiting-time'],
  running: ['batched', 'running'],
  completed: ['completed'],
  dead: ['dead'],
  cancelled: ['cancelled'],
};

/**
 * A condition for the jobs that have the public `state` and are in `stored`, one of its `STORED_STATES`. Unless
 * `stored` is `batched`, these jobs are one range of an index.
 */
function range(tables: Tables, stored: string, state: QueueJobState): string {
  if (stored === 'batched') return batchedJobs(tables);
  if (stored === 'waiting') return `queue = $1 and state = 'waiting' and not ${isBatched(tables)}`;
  if (stored === state) return inState(stored);
  return `${inState(stored)} and due_at ${state === 'delayed' ? '>' : '<='} ${NOW}`;
}

const finished = (operator: '>=' | '<', ms: number | undefined): string =>
  ms === undefined ? '' : ` and due_at ${operator} timestamptz 'epoch' + interval '${ms} milliseconds'`;

export class ReadingStatements {
  readonly #tables: Tables;

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /**
   * The statement that reads the jobs whose ids are in `$2`. If a job's payload or result has more than `$3` bytes,
   * both are left out. A null `$3` means no limit.
   */
  get(): string {
    const found = `select *, $3::bigint is not null and ${exceeds('$3::bigint')} as abridged, ${isBatched(this.#tables)} as batched
  from ${this.#tables.queueJob} where ${IDS} and state <> 'expired' offset 0`;
    return `select ${asJson(`(select ${storedColumns(this.#tables)} from (${found}) found)`)} as jobs`;
  }

  /**
   * The statement that lists one page of jobs. `$2` is the limit. With a cursor, the page starts in the stored state
   * `cursorState`, after the job with (rank, `due_at`, `seq`) = (`$3`, `$4`, `$5`). The column `more` says whether jobs
   * follow the page.
   */
  list(
    state: QueueJobState,
    cursorState: string | undefined,
    valueMaxBytes: number | undefined,
    { sinceMs, untilMs, isEarliestFirst, holdsKey }: FinishRange = {},
  ): string {
    const isReversed = isFinished(state) && isEarliestFirst !== true;
    const beyond = isReversed ? '<' : '>';
    const period =
      finished('>=', sinceMs) + finished('<', untilMs) + (holdsKey ? ' and keeps_slot and key is not null' : '');
    const position = '$4::text::timestamptz, $5::bigint';
    // A row comparison bounds an index scan only if it starts at the first column that is not fixed. The rank varies
    // only in the stored state `waiting`, and is 0 in the others.
    const afterCursor =
      cursorState === 'waiting' || cursorState === 'batched'
        ? `and (${RANK}, due_at, seq) ${beyond} ($3::bigint, ${position})`
        : `and $3::bigint = 0 and (due_at, seq) ${beyond} (${position})`;
    const order = POSITION.map((column) => (isReversed ? `${column} desc` : column));
    const states = STORED_STATES[state];
    const count = limit('$2::bigint + 1');
    const parts = states.slice(cursorState === undefined ? 0 : states.indexOf(cursorState)).map(
      (stored, part) => `(select *, ${part} as part, ${stored === 'batched'} as batched from ${this.#tables.queueJob}
  where ${range(this.#tables, stored, state)}${period} ${stored === cursorState ? afterCursor : ''} order by ${order} ${count})`,
    );
    // The cursor needs the stored state, so it is built before `storedColumns` maps `state` to the public one.
    return `with found as materialized (
  select *, ${exceeds(valueMaxBytes)} as abridged,
    concat_ws(' ', case when batched then 'batched' else state end, ${RANK}, to_json(due_at) #>> '{}', seq) as cursor
  from (select * from (${parts.join(' union all ')}) parts order by part, ${order} ${count}) first
), page as materialized (
  select * from (
    select *, row_number() over line as n, sum(${WEIGHT}) over line as total from found
    window line as (order by part, ${order} rows unbounded preceding)
  ) sized where n = 1 or (n <= $2::bigint and total <= ${CLAIM_MAX_BYTES})
) select ${asJson(`(select ${storedColumns(this.#tables)}, cursor from page order by n)`)} as jobs,
  (select count(*) from found) > (select count(*) from page) as more`;
  }

  /**
   * The statement that lists up to `$3` unfinished jobs of the key `$2`. Jobs that wait for a slot come first, starting
   * after the position (`LINE_TIME`, `seq`) = (`$4`, `$5`). Jobs that have a slot follow, starting after `seq` = `$6`.
   */
  listKey(): string {
    const ofKey = `${this.#tables.queueJob} where key = $2 and ${IN_QUEUE}`;
    return `select id, case part when 0 then 'line ' || (to_json(line_time) #>> '{}') else 'slot infinity' end || ' ' || seq as cursor from (
  (select id, 0 as part, ${LINE_TIME} as line_time, seq from ${ofKey} and state = 'waiting-key'
    and (${LINE_TIME}, seq) > ($4::text::timestamptz, $5::bigint) order by ${LINE_TIME}, seq ${limit('$3')})
  union all select id, 1, null, seq from ${ofKey} and ${USES_SLOT} and ${HAS_SLOT} and seq > $6::bigint
) found order by part, line_time, seq ${limit('$3')}`;
  }

  /** Lists the dead letters of the key `$2`, up to the limit `$3`. `$4` is the `seq` before which to start, or null. */
  listDeadOfKey(): string {
    return `select id, seq::text as cursor from ${this.#tables.queueJob} where key = $2 and ${IN_QUEUE} and state = 'dead'
  and seq < coalesce($4::bigint, ${Number.MAX_SAFE_INTEGER}) order by seq desc ${limit('$3')}`;
  }

  /**
   * The statement that returns how long the longest-waiting job has been due, in milliseconds. It skips through the
   * index, and reads only the first job of each version and priority.
   */
  waitingMs(): string {
    const job = this.#tables.queueJob;
    const head = (condition: string): string =>
      `select ${RANK} as rank, due_at from ${job} where ${range(this.#tables, 'waiting', 'waiting')} ${condition} order by ${RANK}, due_at limit 1`;
    const first = (state: string): string =>
      `(select due_at from ${job} where ${inState(state)} order by due_at limit 1)`;
    return `with recursive heads as (
  (${head('')}) union all select next.* from heads, lateral (${head(`and ${RANK} > heads.rank`)}) next
) select floor(extract(epoch from ${NOW} - least(${NOW}, (select min(due_at) from heads), ${first('waiting-key')}, ${first('waiting-time')})) * 1000)::text as ms`;
  }

  /**
   * Counts the jobs in each state. `$2` and the following parameters are the limits, in the order of `STORED_STATES`.
   * The `order by` forces an index scan. Without it, the planner would scan the table in the hope of reaching the limit
   * early.
   */
  counts(): string {
    const { queue, queueJob: job } = this.#tables;
    const count = (jobs: string): string => `(select count(*) from (select from ${job} where ${jobs}) found)`;
    // Without `RANK`, the index alone answers the query. With `=`, the planner would drop the `order by`.
    const indexed = (stored: string): string =>
      `queue = $1 and state between '${stored}' and '${stored}' order by state`;
    const batched = count(batchedJobs(this.#tables));
    const termOf = (stored: string, state: QueueJobState, max: string): string => {
      if (isFinished(state)) return count(`${indexed(stored)} ${limit(max)}`);
      if (stored === 'waiting') return `${count(`${indexed(stored)} ${limit(`${batched} + ${max}`)}`)} - ${batched}`;
      return count(`${range(this.#tables, stored, state)} order by ${POSITION} ${limit(max)}`);
    };
    const counts = Object.entries(STORED_STATES).map(([state, stored], at) => {
      const terms = stored.map((each) => termOf(each, state as QueueJobState, `$${at + 2}`));
      return `least($${at + 2}::bigint, ${terms.join(' + ')})::text as ${state}`;
    });
    return `select ${counts.join(',\n  ')}, exists (select from ${queue} where name = $1 and paused) as paused`;
  }

  /** Lists the queue names. It skips through the index from one name to the next, instead of reading every job. */
  names(): string {
    const { queue, queueJob: job } = this.#tables;
    return `with recursive names (name) as (
  select min(queue) from ${job} union all select (select min(queue) from ${job} where queue > name) from names where name is not null
) select name from names where name is not null union select name from ${queue} where paused`;
  }
}
