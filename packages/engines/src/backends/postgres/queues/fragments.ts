/** The pieces of SQL that the statements of job queues share. */
import type { Tables } from '../schema.ts';
import { HAS_SLOT, LINE_TIME, QUEUE_NAME, RANK } from './tables.ts';

export { ascii } from '../../support/ascii-json.ts';

/**
 * The current time. Unlike `clock_timestamp()`, it can bound an index scan. Unlike `now()`, it advances within a
 * transaction.
 */
export const NOW = 'statement_timestamp()';
export const after = (ms: string): string => `${NOW} + ${ms}::float8 * interval '1 millisecond'`;
export const epochMs = (time: string): string => `floor(extract(epoch from ${time}) * 1000)::bigint`;

/**
 * A `limit` clause that wraps `count` in a subquery, so that the planner cannot see its value. The planner then reads
 * an index in order and stops early. With a visible limit and a low row estimate, it might read and sort all matching
 * rows instead.
 */
export const limit = (count: string | number): string => `limit (select ${count}::bigint)`;
/**
 * A condition that finds the jobs of `source` by primary key. It avoids a join, for which the planner might choose a
 * nested loop that takes quadratic time.
 */
export const idIn = (source: string): string => `id = any (array(select id from ${source}))`;
export const asJson = (source: string): string => `(select coalesce(json_agg(each), '[]') from ${source} each)::text`;
export const stateAt = (dueAt: string): string => `case when ${dueAt} > ${NOW} then 'waiting-time' else 'waiting' end`;
export const inState = (state: string): string => `queue = $1 and state = '${state}' and ${RANK} = 0`;

export const IN_QUEUE: string = `${QUEUE_NAME} = $1`;
export const IDS: string = `id = any (array(select json_array_elements_text($2::text::json))) and ${IN_QUEUE}`;
/** The parameter `$2`, for statements in which it is a JSON object with an entry for each job id. */
export const GIVEN = '(select $2::text::jsonb)';
/** A condition for the jobs that are running under the claims in `$2`. It misses jobs in batches, unlike `heldJobs`. */
export const FENCED: string = `id = any (array(select jsonb_object_keys(${GIVEN}))) and ${IN_QUEUE}
  and state = 'running' and last_claim = ${GIVEN} -> id ->> 'claimId'`;
export const CHANGED = 'returning id, key, key_slots, state, due_at, keeps_slot, priority';

export const since = (floorMs: number | undefined): string =>
  floorMs === undefined ? '' : `and due_at >= to_timestamp(${floorMs / 1000})`;

/**
 * Defines the CTE `hints`, which inserts hints for the keys of the jobs in `changed`. A hint asks `maintain` to
 * reassign the slots of a key. Each job that has a key but no slot gets a hint that is due now. A delayed job whose key
 * has several slots also gets a second hint. That hint has no priority, and is due at the job's `due_at`.
 */
export const hintsFor = ({ queueHint }: Tables, changed: string): string => `hints as (
  insert into ${queueHint} (queue, key, due_at, priority)
  select distinct $1::text, key, at, case when at <= ${NOW} then priority end from ${changed}, unnest(array[${NOW}, greatest(${NOW}, ${LINE_TIME})]) at
  where key is not null and not ${HAS_SLOT} returning due_at
)`;

/**
 * Defines the CTE `advanced`, which advances the queue's epoch if `condition` holds and the epoch has not changed since
 * the statement's snapshot. The CTE has a row if it succeeds. The statement's snapshot then contains the changes of
 * every statement that advanced the epoch before.
 */
export const advanceEpoch = ({ queue }: Tables, condition: string): string => `advanced as (
  insert into ${queue} as current (name, epoch) select $1, 1 where ${condition}
  on conflict (name) do update set epoch = current.epoch + 1 where current.epoch = (select epoch from ${queue} where name = $1)
  returning 1
)`;

/** The length of a nullable JSON column. */
export const lengthOf = (column: string): string => `coalesce(octet_length(${column}::text), 0)`;

/**
 * SQL for the time at which a job is due: `delayMs` from now, but not before `runAtMs`, a time in milliseconds since
 * the Unix epoch. Both arguments are SQL expressions.
 */
export const dueAt = (delayMs: string, runAtMs: string): string =>
  `greatest(${after(delayMs)}, to_timestamp(${runAtMs}::float8 / 1000))`;

/**
 * SQL for whether the journal of the row aliased `job` has at least `count` records. It uses a scalar subquery, because
 * the planner might not use the index for `exists`.
 */
export const hasRecords = ({ queueList }: Tables, count: string): string =>
  `(${count} = 0 or (select true from ${queueList} where id = job.id and list = 'journal' and position = ${count} - 1))`;

/** SQL for whether `queue` has no unfinished job with the key `key`. Both arguments are SQL expressions. */
export function lacksKeyJobs({ queueJob }: Tables, key: string, queue: string): string {
  const first = (condition: string): string =>
    `(select true from ${queueJob} where key = ${key} and ${QUEUE_NAME} = ${queue} and ${condition} limit 1)`;
  return `coalesce(${first(HAS_SLOT)}, ${first(`state = 'waiting-key'`)}) is null`;
}

/** An expression that lowers the idle timeout of the current transaction. */
export function idleTimeout(ms: number): string {
  const [name, value] = ["'idle_in_transaction_session_timeout'", `'${Math.min(Math.ceil(ms), 2 ** 31 - 1)}ms'`];
  return `case when current_setting(${name})::interval not between '1ms' and ${value} then set_config(${name}, ${value}, true) end`;
}
