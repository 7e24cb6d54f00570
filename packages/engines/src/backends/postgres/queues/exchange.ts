/**
 * The SQL statements that claim and settle jobs. They follow the conventions that the header of `statements.ts`
 * describes. See docs/internals/queues.md#postgresql.
 */
import {
  PRIORITY_MAX,
  type QueueClaimRequest,
  type QueueSettlement,
  SUSPECT_CRASHES,
} from '../../../ports/queue-store.ts';
import { CLAIM_MAX, CLAIM_MAX_BYTES } from '../../support/queues/queue-limits.ts';
import { rankOf } from '../../support/queues/queue-stages.ts';
import { LOCKED_RESPONSE_MAX_BYTES } from '../locked-response.ts';
import { notifiedColumn } from '../notifications.ts';
import type { Tables } from '../schema.ts';
import {
  ATTEMPT,
  batchDecision,
  batchedJobs,
  batchInsertion,
  batchRemoval,
  claimObjects,
  claimWritten,
  firstExpiry,
  type GivenClaims,
  heldJobs,
  IS_PLAIN,
  isBatched,
  JOINS_BATCH,
  keptRunning,
  newlyBatched,
} from './batches.ts';
import { CLAIMED, FIELDS, ifSmall, SEPARATOR } from './claimed-jobs.ts';
import { claimedLists } from './claimed-lists.ts';
import type { Floors } from './floors.ts';
import {
  advanceEpoch,
  after,
  CHANGED,
  GIVEN,
  hasRecords,
  hintsFor,
  IN_QUEUE,
  idleTimeout,
  inState,
  lengthOf,
  limit,
  NOW,
  since,
  stateAt,
} from './fragments.ts';
import { LINE_TIME, RANK, SUSPECT_RANK, URGENCY, USES_SLOT } from './tables.ts';

/**
 * While floors are in use (see `floors.ts`), an exchange looks only this far ahead for the next due time. A longer scan
 * would be slow, because each completed job leaves a dead index entry at the old deadline of its claim.
 */
const LOOK_AHEAD_MS = 1000;

/** The prefix of the topic on which a queue's finished jobs are announced. The queue's name follows the prefix. */
export const ENDINGS = '\u0001ended ';

/**
 * What all settlements of a request have in common.
 *
 * - `completions`: they complete their jobs and store nothing else. `$2` has only the claim's id for each job.
 * - `deletions`: likewise, and the jobs are not kept.
 * - `mixed`: `$2` has an object for each job.
 */
export type Settling = 'none' | 'completions' | 'deletions' | 'mixed';

export interface ExchangeShape {
  readonly settling: Settling;
  /** Whether any settlement has `follows`. Only those settlements can have a `record` or a `restart`. */
  readonly checksLists: boolean;
  readonly hasClaim: boolean;
  /** Whether the claim also returns each job's `ClaimedLists`. If so, `$7` is `QueueClaimRequest.keyQueue`. */
  readonly readsLists: boolean;
  /** Whether the claim may put its plain jobs into a batch. */
  readonly mayBatch: boolean;
  readonly runningMax: number | undefined;
  /** The versions to claim. A job without a version counts as 0. */
  readonly versions: readonly number[];
  /** Whether a finished job passes the slot of its ordered key to its heir. Requires both settlements and a claim. */
  readonly passesSlots: boolean;
  readonly floors: Floors | undefined;
}

/**
 * Whether a claim must run after these settlements, instead of concurrently. That is the case if the settlements may
 * change which jobs the claim finds:
 * - If the claim has no `versions`, the settlements may remove batches.
 * - If the claim has `runningMax`, the settlements make room for more running jobs.
 * - A settlement other than `complete` may make its job claimable again.
 */
export const dependsOn = (
  { versions, runningMax }: QueueClaimRequest,
  settlements: readonly QueueSettlement[],
): boolean => versions === undefined || runningMax !== undefined || settlements.some(({ kind }) => kind !== 'complete');

/** SQL for the settlements in `$2`, as `jsonb`. It reads the CTE in `PARSING`, so that `$2` is parsed only once. */
const PARSED = '(table given)';
const PARSING = `given as materialized ${GIVEN}`;
/**
 * SQL that reads the claim ids from `$2` when `ExchangeShape.settling` is `completions` or `deletions`. In those cases
 * `$2` maps job ids to claim ids.
 */
const CLAIM_IDS: GivenClaims = { json: PARSED, claimOf: (id) => `(${PARSED} ->> ${id})` };
const MIXED_CLAIMS: GivenClaims = claimObjects(PARSED);

const joined = (column: string, source: string): string =>
  `(select string_agg(${column}, '${SEPARATOR}') from ${source})`;

/**
 * Whether a job was returned to the front of the queue, by a release or a crash. That resets its `due_at` to
 * `added_at`, so it is unknown how long the job has waited.
 */
const IS_RETURNED = '(last_start is not null and due_at = added_at)';
/** For how many milliseconds a job of `picked` has been due, or -1 if that is unknown. */
const WAITED = `case when is_returned then -1 else (date_part('epoch', ${NOW} - due_at) * 1000)::bigint end`;

/** The columns that a claim selects for each candidate job that it locks. */
const candidate = (rank: string, dueAt: string): string =>
  `ctid as tid, id, size + ${lengthOf('options')} + ${lengthOf('key')} as size, ${rank} as rank, ${dueAt} as due_at, seq, ${IS_PLAIN} as is_plain,
  ${IS_RETURNED} as is_returned`;

/**
 * A condition that finds the rows locked by the CTE `source` by their `ctid`, which saves a lookup in the primary key.
 * It misses a row that changed between the statement's snapshot and the lock.
 *
 * The first test is logically redundant. The server evaluates it with a hash table, so that a sequential scan, which it
 * may plan for a small table, does not take quadratic time.
 */
const rowIn = (source: string): string =>
  `(ctid in (select tid from ${source})) is true and ctid = any (array(select tid from ${source}))`;

/** A condition on `RANK` for the jobs of a version whose `URGENCY` is within these bounds. */
function ranksOf(version: number, first: number, last: number): string {
  const rank = (urgency: number): bigint => rankOf(version) + BigInt(urgency);
  return first === last ? `= ${rank(first)}` : `between ${rank(first)} and ${rank(last)}`;
}

const restartField = (name: string): string => `(${PARSED} -> job.id -> 'restart' ->> '${name}')`;

/** SQL that assigns the columns which a settlement's `restart` changes. Without a `restart`, they keep their values. */
const RESTARTED = Object.entries({
  data: `coalesce(${restartField('data')}::json, job.data)`,
  size: `coalesce(octet_length(${restartField('data')}), job.size)`,
  inbox_closed: `job.inbox_closed and ${restartField('count')} is null`,
  signal_count: `greatest(0, job.signal_count - coalesce(${restartField('count')}::int, 0))`,
  signal_bytes: `greatest(0, job.signal_bytes - coalesce(${restartField('sizeBytes')}::bigint, 0))`,
})
  .map(([column, value]) => `${column} = ${value},`)
  .join('\n    ');

/**
 * SQL for `QueueExchange.isDrained`: the claim has taken every job that it could see, and no settlement has made
 * another job claimable.
 */
function isDrained({ settling, hasClaim, runningMax, passesSlots, floors }: ExchangeShape): string {
  if (!hasClaim || runningMax !== undefined || passesSlots || floors !== undefined) return 'false';
  const isReturned = settling === 'mixed' ? `exists (select from settled where state = 'waiting')` : 'false';
  return `(select count(*) < $5::bigint and count(*) = (select count(*) from ordinary) from picked)
    and not exists (select from suspect) and not ${isReturned}`;
}

export class ExchangeStatements {
  readonly #tables: Tables;
  /**
   * Caches the statements by their `ExchangeShape`. Shapes with `floors` or `runningMax` are not cached, because those
   * numbers are part of the SQL text, and vary.
   */
  readonly #exchanges = new Map<string, string>();

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /**
   * Returns the statement for a shape. `$2` has the settlements. With a claim, `$3` is its id, `$4` its TTL, `$5` its
   * limit and `$6` its limit of suspects. With settlements, the parameters of `notifiedColumn` come last.
   */
  exchange(shape: ExchangeShape): string {
    if (shape.floors !== undefined || shape.runningMax !== undefined) return this.#exchange(shape);
    const key = `${shape.settling} ${shape.checksLists} ${shape.hasClaim} ${shape.readsLists} ${shape.mayBatch} ${shape.passesSlots} ${shape.versions}`;
    if (!this.#exchanges.has(key)) this.#exchanges.set(key, this.#exchange(shape));
    return this.#exchanges.get(key)!;
  }

  #exchange(shape: ExchangeShape): string {
    const { settling, hasClaim, runningMax, passesSlots, floors } = shape;
    const { queueJob: job, queueHint: hint } = this.#tables;
    const hasSettlements = settling !== 'none';
    const horizon = after(`${LOOK_AHEAD_MS}`);
    const bounds = floors === undefined ? '' : `${since(floors.timed)} and due_at < ${horizon}`;
    const earliest = (from: string): string => `(select due_at from ${from} ${bounds} order by due_at limit 1)`;
    const jobs = shape.mayBatch ? `(select ${CLAIMED} from claimed union all table batched) each` : 'claimed';
    const isInBatch = shape.mayBatch ? JOINS_BATCH : 'false';
    const dueTimes = [
      floors !== undefined && horizon,
      earliest(`${job} where ${inState('waiting-time')}`),
      earliest(`${job} where ${inState('running')}`),
      earliest(`${hint} where queue = $1`),
      firstExpiry(this.#tables),
      // With `runningMax`, a claim gets nothing if another statement advanced the queue's epoch first. The due time is
      // then now, so that the worker retries immediately.
      runningMax !== undefined && `(select ${NOW} where not exists (select from advanced))`,
      // The worker also retries immediately if all jobs that the claim locked have just joined another worker's batch.
      hasClaim && `(select ${NOW} from ordinary where not exists (select from picked) limit 1)`,
      // The worker also retries immediately if the claim picked a job but did not update it. That happens if the job's
      // row changed between the statement's snapshot and the lock.
      hasClaim &&
        `(select ${NOW} where (select count(*) from picked where not ${isInBatch}) > (select count(*) from claimed))`,
      // A table scan does not see the rows that this statement writes. So the due times of those rows are read from the
      // CTEs that write them.
      hasSettlements && '(select min(due_at) from hints)',
      settling === 'mixed' && `(select min(due_at) from settled where state = 'waiting-time')`,
      // `inherited` has the jobs that got a slot but were not claimed. If such a job is already due, its due time
      // counts only if this statement has claimed nothing. A worker that has received jobs claims again anyway.
      passesSlots && `(select min(due_at) from inherited where due_at > ${NOW} or not exists (select from claimed))`,
    ];
    const parts = [
      shape.checksLists ? this.#settleMixed(true) : this.#settle(settling),
      shape.checksLists && this.#storeRecords(),
      shape.checksLists && this.#dropRecords(),
      passesSlots && this.#heirs(shape),
      hasClaim && this.#claim(shape),
      passesSlots && this.#inherit(),
      hasSettlements && hintsFor(this.#tables, passesSlots ? 'unpassed' : 'settled'),
      // `checksLists` means that the settled jobs have journals. Such jobs are never in a batch.
      hasSettlements &&
        !shape.checksLists &&
        batchRemoval(this.#tables, settling === 'mixed' ? MIXED_CLAIMS : CLAIM_IDS),
    ];
    const lists = `(select lists from (select ${claimedLists(this.#tables, '$7::text')} as lists offset 0) found
    where octet_length(lists) <= ${LOCKED_RESPONSE_MAX_BYTES})`;
    const won = `won as materialized (select string_agg(id, '${SEPARATOR}') as ids, string_agg((${WAITED})::text, '${SEPARATOR}') as waits
    from (select * from picked where ${isInBatch} or (id in (select id from claimed)) is true order by n) line)`;
    const notified = notifiedColumn(this.#tables, {
      topic: `'${ENDINGS}' || $1`,
      at: !hasClaim ? 3 : shape.readsLists ? 8 : 7,
      when: `exists (select from settled where state < 'running')`,
      // The notification's payload was built from all settlements, so it is correct only if none was rejected.
      isReady: `(select count(*) from settled) = (select count(*) from jsonb_object_keys(${PARSED}))`,
    });
    const summary = `select ${joined('id', 'settled')} as settled,
  ${hasSettlements ? `${notified},` : ''}
  ${hasClaim ? `${ifSmall('picked', joined(FIELDS, jobs))} as jobs, (select ids from won), (select waits from won),` : ''}
  ${shape.readsLists ? `${ifSmall('picked', lists)} as lists,` : ''}
  ${isDrained(shape)} as drained,
  ceil(extract(epoch from least(${dueTimes.filter(Boolean).join(',\n    ')}) - ${NOW}) * 1000)::text as due`;
    return `with ${[...parts, hasClaim && won].filter(Boolean).join(', ')} ${summary}`;
  }

  /**
   * The statement that settles jobs in an application's transaction. Unlike `exchange`, it does not look for due work,
   * because those reads could make a serializable transaction fail. With `idleMaxMs`, it also lowers the transaction's
   * idle timeout to that value.
   */
  settle(idleMaxMs: number | undefined): string {
    const timeout = idleMaxMs === undefined ? '' : `, ${idleTimeout(idleMaxMs)} as timeout`;
    return `with ${this.#settleMixed()}, ${hintsFor(this.#tables, 'settled')} select id${timeout} from settled`;
  }

  #settle(settling: Settling): string {
    if (settling === 'none') return 'settled as (select $2::text as id where false)';
    if (settling === 'mixed') return this.#settleMixed();
    const job = this.#tables.queueJob;
    const completed = `state = 'completed', due_at = ${NOW}, attempt = ${ATTEMPT}, ${claimWritten(this.#tables, CLAIM_IDS.claimOf('id'))}`;
    return `${PARSING}, settled as (
  ${settling === 'deletions' ? `delete from ${job}` : `update ${job} set ${completed}`} where ${heldJobs(this.#tables, CLAIM_IDS)}
  returning id, key, key_slots, 'completed'::text collate "C" as state, due_at, false as keeps_slot, priority
)`;
  }

  #follows(): string {
    const length = (list: string): string => `(${PARSED} -> job.id -> 'follows' ->> '${list}')::int`;
    return `and ${hasRecords(this.#tables, `coalesce(${length('journal')}, 0)`)} and (inbox > ${length('inbox')}) is not true`;
  }

  #storeRecords(): string {
    return `recorded as (
  insert into ${this.#tables.queueList} (id, list, position, record)
  select id, 'journal', (${PARSED} -> id -> 'follows' ->> 'journal')::int, ${PARSED} -> id ->> 'record' from settled
  where ${PARSED} -> id -> 'record' is not null on conflict do nothing
)`;
  }

  #dropRecords(): string {
    return `dropped as (
  delete from ${this.#tables.queueList} where id = any (array(select id from settled where ${PARSED} -> id -> 'restart' is not null))
    and list in ('journal', 'inbox') and position < (${PARSED} -> id -> 'restart' ->> list)::int
)`;
  }

  #settleMixed(checksLists: boolean = false): string {
    return `${PARSING}, settled as (
  update ${this.#tables.queueJob} job set ${checksLists ? RESTARTED : ''} ${claimWritten(this.#tables, MIXED_CLAIMS.claimOf('id'))},
    (state, due_at, attempt, result, error, progress, options, version, keeps_slot, ending, crashes) = (
    select next.state,
      case when next.state < 'waiting' then ${NOW} when kind = 'release' and delay = 0 then job.added_at else ${after('delay')} end,
      ${ATTEMPT} - (kind = 'release')::int, given.result::json, coalesce(given.error::json, job.error),
      coalesce(given.progress::json, job.progress), coalesce(given.options::json, job.options),
      coalesce(given.version, job.version), next.state = 'dead' and keeps is true and job.key is not null and job.key_slots = 1, given.ending,
      case when given.record is null then job.crashes else 0 end
    from jsonb_to_record(${PARSED} -> job.id) as given (kind text, wanted float8, seen int, yields boolean, keeps boolean, version bigint,
        result text, error text, progress text, options text, ending text, record text),
      lateral (select case when seen is null then wanted when job.inbox > seen then 0 else wanted end as delay) unless_posted,
      lateral (select case when kind = 'complete' then 'completed' when job.cancelling or kind = 'abandon' then 'cancelled' when kind = 'fail' then 'dead'
        when (kind = 'retry' or (yields and delay > 0)) and job.key_slots > 1 then 'waiting-key' when delay > 0 then 'waiting-time' else 'waiting' end as state) next)
  where ${heldJobs(this.#tables, MIXED_CLAIMS)} ${checksLists ? this.#follows() : ''} ${CHANGED}
)`;
  }

  /**
   * Defines the CTE `heirs`, which locks the next job of each ordered key whose slot a settled job has just freed.
   * Passing the slot on leaves the number of used slots unchanged, so the statement need not advance the queue's epoch.
   *
   * The statement's snapshot still shows the settled job as running. So a count of 1 used slot means that no other job
   * has a slot of that key.
   */
  #heirs({ versions }: ExchangeShape): string {
    const job = this.#tables.queueJob;
    const ofKey = `${job} where key = freed.key and ${IN_QUEUE}`;
    return `heirs as materialized (
  select heir.* from (select key from settled where key is not null and key_slots = 1 and state < 'running' and not keeps_slot) freed,
    lateral (select ctid as tid, key_slots from ${ofKey} and state = 'waiting-key' order by ${LINE_TIME}, seq limit 1) head,
    lateral (select ${candidate('-priority', NOW)}, key, due_at <= ${NOW} and crashes < ${SUSPECT_CRASHES} and version in (${versions}) as is_ready
      from ${job}
      where ctid = head.tid and head.key_slots = 1 and (select count(*) from ${ofKey} and ${USES_SLOT}) = 1 for update skip locked) heir
)`;
  }

  /**
   * Defines the CTE `inherited`, which assigns a slot to each heir that this statement has not claimed. Also defines
   * `unpassed`: the settled jobs whose slot has not gone to an heir. Only the keys in `unpassed` need a hint.
   */
  #inherit(): string {
    return `inherited as (
  update ${this.#tables.queueJob} set state = ${stateAt('due_at')}, due_at = greatest(due_at, ${NOW})
  where ${rowIn('heirs where tid not in (select tid from picked)')} returning key, due_at
), unpassed as (
  select * from settled where key not in (select key from heirs)
    or key not in (select key from claimed where key is not null union all select key from inherited)
)`;
  }

  /**
   * The CTEs that lock, pick and claim jobs. They are materialised, because the planner could otherwise run them more
   * than once and exceed the claim's limit. The constant limit `CLAIM_MAX` keeps the estimated cost below the threshold
   * for JIT compilation.
   */
  #claim({ mayBatch, runningMax, passesSlots, floors, versions }: ExchangeShape): string {
    const { queue, queueJob: job } = this.#tables;
    const isOpen = `not exists (select from ${queue} where name = $1 and paused)`;
    const locked = (rank: string, count: string): string => `select * from (
  select ${candidate(URGENCY, 'due_at')} from ${job} where queue = $1 and state = 'waiting' and ${RANK} ${rank}
    ${since(floors?.waiting)} and ${isOpen} and not ${isBatched(this.#tables)}
  order by ${RANK}, due_at, seq ${limit(count)} for update skip locked) locked`;
    const next = (ranks: readonly string[], count: string): string =>
      `select * from (${ranks.map((rank) => locked(rank, count)).join(' union all ')} ${limit(count)}) next limit ${CLAIM_MAX}`;
    // A floor can bound an index scan only if the rank is fixed. So the default priority, which most jobs have, gets a
    // scan of its own.
    const urgencies: readonly (readonly [first: number, last: number])[] =
      floors === undefined
        ? [[-PRIORITY_MAX, PRIORITY_MAX]]
        : [
            [-PRIORITY_MAX, -1],
            [0, 0],
            [1, PRIORITY_MAX],
          ];
    const wanted = (count: string): string =>
      runningMax === undefined ? `${count}::bigint` : `least(${count}::bigint, (table room))`;
    const ordinary = versions.map((version) =>
      next(
        urgencies.map(([first, last]) => ranksOf(version, first, last)),
        `(${wanted('$5')} - (select count(*) from suspect))`,
      ),
    );
    const heirs = `union all select tid, id, size, rank, due_at, seq, is_plain, is_returned from heirs where is_ready and ${isOpen}`;
    return `${runningMax === undefined ? '' : `${this.#room(runningMax)},`} suspect as materialized (
  ${next(
    versions.map((version) => ranksOf(version, SUSPECT_RANK, SUSPECT_RANK)),
    wanted('$6'),
  )}
), ordinary as materialized (
  (${ordinary.join(') union all (')})
), picked as materialized (
  select tid, id, is_plain, is_returned, due_at, size, n from (
    select tid, id, is_plain, is_returned, due_at, size, row_number() over line as n, sum(size) over line as total
    from (table suspect union all table ordinary ${passesSlots ? heirs : ''}) found
    window line as (order by rank <> ${SUSPECT_RANK}, rank, due_at, seq rows unbounded preceding)
  ) sized where n <= ${wanted('$5')} and (n = 1 or total <= ${CLAIM_MAX_BYTES})
    and not (is_plain and id in (${newlyBatched(this.#tables, 'ordinary')}))
), ${mayBatch ? `${this.#batch()},` : ''} claimed as (
  update ${job} set state = 'running', last_claim = $3, due_at = (select ${after('$4')}), last_start = ${NOW}, attempt = attempt + 1, dedupe_key = null
  where ${rowIn(mayBatch ? `picked where not ${JOINS_BATCH}` : 'picked')} returning inbox, ${CLAIMED}
)`;
  }

  /**
   * Defines the CTEs that claim jobs as a batch. The CTE `batched` only reads those jobs for the response, so
   * PostgreSQL skips it if they are too large to return.
   */
  #batch(): string {
    return `${batchDecision(this.#tables)}, batched as materialized (
  select ${CLAIMED} from ${this.#tables.queueJob} where ${rowIn(`picked where ${JOINS_BATCH}`)}
), ${batchInsertion(this.#tables)}`;
  }

  /**
   * Defines the CTE `room`: how many more jobs may run under `runningMax`. It is 0 unless this statement advances the
   * queue's epoch, so concurrent claims cannot use the same room.
   */
  #room(runningMax: number): string {
    return `${advanceEpoch(this.#tables, '(select count(*) from settled) >= 0')}, room as materialized (
  select case when exists (select from advanced) then greatest(0, ${runningMax} + (select count(*) from settled)
    - (select count(*) from ${this.#tables.queueJob} where ${inState('running')})
    - (select count(*) from ${this.#tables.queueJob} where ${batchedJobs(this.#tables)})) else 0 end
)`;
  }

  /** The statement that renews the jobs running under the claim id `$2`, with the TTL `$3`, and returns their ids. */
  reclaim(): string {
    const { queueJob: job, queueBatch } = this.#tables;
    return `with claimed as (
  update ${job} set due_at = ${after('$3')}, ${keptRunning(this.#tables, '$2::text')} where id = any (array(
    select id from ${job} where ${inState('running')} and last_claim = $2
    union all select unnest(jobs) from ${queueBatch} where queue = $1 and claim = $2
  )) and ${IN_QUEUE} and (state = 'running' and last_claim = $2 or ${IS_PLAIN}) returning id, priority, seq
) select string_agg(id, '${SEPARATOR}' order by priority desc, seq) as ids from claimed`;
  }
}
