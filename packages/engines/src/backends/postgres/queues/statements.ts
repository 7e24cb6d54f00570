/**
 * The SQL of job queues. Each operation is one statement without session state, so it works through a pooler. `$1` is
 * always the name of the queue. Lists are passed and returned as JSON text, which all drivers treat alike.
 *
 * Only `maintain` assigns the free slots of a key. Any statement that adds a job to a key or frees a slot also inserts
 * a hint for that key. The hint commits together with the change, so `maintain` misses no key, and adding a job locks
 * nothing.
 *
 * The statements that make and end claims are in `exchange.ts`. When a job with an ordered key finishes, they can pass
 * its slot directly to the key's next job, without `maintain`.
 */

import type { EndedJobState, FinishedJobState, QueueRetention } from '../../../ports/queue-store.ts';
import { DELETED_ROWS_MAX, MAINTAIN_MAX } from '../../support/queues/queue-limits.ts';
import { NO_LOCK_TIMEOUT } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { batchExpiry, firstExpiry, heldJobs, keptRunning, lockedJobs } from './batches.ts';
import { andMeets, LOCKED_STATE } from './condition.ts';
import { DEBOUNCE, LIMITED_DEBOUNCE } from './debounce.ts';
import type { Floors } from './floors.ts';
import {
  advanceEpoch,
  after,
  CHANGED,
  dueAt,
  epochMs,
  GIVEN,
  hintsFor,
  IDS,
  IN_QUEUE,
  idIn,
  inState,
  limit,
  NOW,
  since,
  stateAt,
} from './fragments.ts';
import { overtaking } from './intake-order.ts';
import { termInsertion } from './job-index.ts';
import { IS_PIN, IS_PINNED, pinRenewal } from './pins.ts';
import { LINE_TIME, PHASE, RANK, USES_SLOT } from './tables.ts';

/**
 * A floor (see `floors.ts`) is at least this far in the past. Scans that start at the floor therefore still find a job
 * whose `add` took up to this long to commit.
 */
const FLOOR_MARGIN_MS = 1000;
/**
 * The `probe` statement reads up to this many waiting jobs with a positive priority, and as many with a negative one.
 * If it reaches the limit, it cannot know their earliest `due_at`. It then returns 0 as the floor, so claims scan all
 * jobs.
 */
const PROBED_MAX = 1000;

const IS_STOPPING = `exists (select from former where state = 'running')`;

/**
 * SQL for the position, among the jobs passed to `add`, of the job whose `column` matches the current row. Uses a JSON
 * map, because a join could take quadratic time.
 */
const positionBy = (column: string): string =>
  `((select jsonb_object_agg(${column}, n) from given where ${column} is not null) -> ${column})`;

/** SQL for a JSON list with a pair for each duplicate in an `add`: its position, and the id of the existing job. */
const TWIN_IDS = `to_json(array(select json_build_array(${positionBy('dedupe_key')}, id)
    from (select dedupe_key, id from added where dedupe_key is not null union all table twins) kept
    where ${positionBy('id')} is null))::text`;

const IS_UNBATCHED = idIn('locked where id not in (table batched)');

const REDRIVEN = `state = case when key is null or keeps_slot then 'waiting' else 'waiting-key' end, keeps_slot = false,
    due_at = ${NOW}, attempt = 0, crashes = 0`;

/**
 * The assignments that end an expired claim. The job waits again, and is due from the time at which it was added, so it
 * goes ahead of newer jobs. If its cancellation was requested, it is cancelled instead.
 */
const RECOVERED = `crashes = crashes + 1, state = case when cancelling then 'cancelled' else 'waiting' end,
    due_at = case when cancelling then ${NOW} else added_at end`;

export interface AddShape {
  /** Whether any new job has a chosen id or a dedupe key, and so may collide with an existing or concurrent job. */
  readonly mayCollide: boolean;
  /** Whether any new job may replace a cancelled job with the same id. It implies `mayCollide`. */
  readonly replacesCancelled: boolean;
  /** Whether any new job has a fingerprint. It implies `mayCollide`. */
  readonly hasFingerprints: boolean;
  /** Whether any new job has a `waitMaxMs`. It implies `mayCollide`. */
  readonly limitsWait?: boolean;
  /** How long to wait for a row lock. Undefined in a transaction of the application. */
  readonly lockTimeoutMs: number | undefined;
  /** Whether any new job has search terms. `$4` is then the result of `termPrefixOf`. */
  readonly isIndexed: boolean;
  /**
   * Whether the response may not fit into the socket's buffer. The statement then sets a TCP timeout, so that a client
   * that stops reading cannot keep its locks.
   */
  readonly mayStall: boolean;
  /** Whether any new job has `behind`, and so must not overtake the jobs of an intake. */
  readonly checksIntake: boolean;
}

export class QueueStatements {
  readonly #tables: Tables;

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /**
   * The statement that adds one job for which `isPlainJob` holds. That is the most common call, and this statement is
   * much quicker to plan than that of `add`.
   */
  addPlain(): string {
    return `insert into ${this.#tables.queueJob} (queue, id, priority, data, options, size, state, due_at, key_slots)
values ($1, $2, $3::int, $4::text::json, $5::text::json, octet_length($4::text), 'waiting', ${NOW}, 1) on conflict (id) do nothing returning 1 as added`;
  }

  /**
   * The statement that adds jobs. `$2` lists the jobs, and `$3` their payloads. The payloads are separate, because
   * PostgreSQL cannot extract a field from a JSON object if it contains an escaped NUL.
   *
   * In a transaction, it locks each existing job that has the dedupe key of a new job, so that the existing job cannot
   * start before the commit. Unless the new job is debounced, that lock is shared, and blocks no other `add`.
   */
  add(shape: AddShape): string {
    const { mayCollide, replacesCancelled, hasFingerprints, lockTimeoutMs, isIndexed, mayStall, checksIntake } = shape;
    const { dueAt: twinDueAt, state: twinState } = shape.limitsWait ? LIMITED_DEBOUNCE : DEBOUNCE;
    const job = this.#tables.queueJob;
    const ifReplaced = (column: string, value: string): string =>
      `${column} = case when excluded.id in (select id from given where replaces) then ${value} else twin.${column} end`;
    const twins = `select dedupe_key, id from ${job}
  where queue = $1 and dedupe_key = any (array(select dedupe_key from given where dedupe_key is not null and replaces is not true))
  ${lockTimeoutMs === undefined ? 'for key share' : ''}`;
    const onConflict = mayCollide
      ? `where (dedupe_key is null or dedupe_key not in (select dedupe_key from twins)) and ${this.#lockTimeout(lockTimeoutMs)} order by n
  on conflict (queue, dedupe_key) where dedupe_key is not null do update set
    ${['data', 'size', 'options'].map((column) => ifReplaced(column, `excluded.${column}`)).join(',\n    ')},
    ${ifReplaced('due_at', twinDueAt)}, ${ifReplaced('state', twinState)}`
      : 'order by n on conflict (id) do nothing';
    const isNew = `(select 1 from ${job} where id = jobs.id) is null`;
    // The CTE `freed` (see `#freeIds`) deletes the cancelled jobs. The condition on its count is always true. It only
    // makes the server run that delete before it inserts the new jobs with the same ids.
    const isWanted = replacesCancelled
      ? `(${isNew} or id in (select id from former)) and not ${IS_STOPPING} and (select count(*) from freed) >= 0`
      : isNew;
    const unlessUsed = `${hasFingerprints ? 'and not exists (table used)' : ''} ${checksIntake ? 'and not exists (table overtaking)' : ''}`;
    return `with ${checksIntake ? `${overtaking(this.#tables)},` : ''} ${hasFingerprints ? `${this.#usedIds()},` : ''} ${replacesCancelled ? `${this.#freeIds(lockTimeoutMs, unlessUsed)},` : ''} given as (
  select *, ${dueAt('delay', 'run_at')} as due_at from rows from (
    json_to_recordset($2::text::json) as (
      id text, key text, key_slots int, dedupe_key text, replaces boolean, priority int, delay float8, run_at float8, options text, offset_us int,
      version bigint, named boolean, fingerprint text, terms text, wait_max float8),
    json_array_elements($3::text::json)
  ) with ordinality as jobs (id, key, key_slots, dedupe_key, replaces, priority, delay, run_at, options, offset_us, version, named, fingerprint, terms, wait_max, data, n)
  where ${mayCollide ? isWanted : 'true'} ${unlessUsed}
), ${mayCollide ? `twins as materialized (${twins}),` : ''} added as (
  insert into ${job} as twin (id, queue, state, due_at, priority, key, key_slots, dedupe_key, size, data, options, version, named, fingerprint, terms)
  select id, $1::text, case when key is null then ${stateAt('due_at')} else 'waiting-key' end,
    due_at + case when key is null and due_at <= ${NOW} then offset_us else 0 end * interval '1 microsecond',
    priority, key, key_slots, dedupe_key, octet_length(data::text), data, options::json, coalesce(version, 0), named is true, fingerprint, terms
  from given ${onConflict}
  ${CHANGED}, dedupe_key, named, seq, added_at, terms
), ${isIndexed ? `indexed as (${termInsertion(this.#tables, '$4::text', 'added')}),` : ''} ${hintsFor(this.#tables, 'added')}
select ${mayCollide ? TWIN_IDS : 'null'} as twins,
  ${mayCollide ? `to_json(array(select ${positionBy('id')} from added where named and ${positionBy('id')} is not null))::text` : 'null'} as named,
  ${mayStall ? `set_config('tcp_user_timeout', '10s', true) as timeout,` : ''}
  ${replacesCancelled ? IS_STOPPING : 'false'} as stopping,
  ${checksIntake ? '(select json_agg(id) from overtaking)::text' : 'null'} as overtaking,
  ${hasFingerprints ? '(select json_agg(array[id, fingerprint]) from used)::text' : 'null'} as used`;
  }

  /**
   * Defines the CTE `used`: the ids of new jobs that are already stored with a different fingerprint. It misses an id
   * that a concurrent statement is adding. The insert then violates the primary key, and the retry of `add` finds that
   * id.
   */
  #usedIds(): string {
    return `used as materialized (
  select jobs.id, stored.fingerprint from json_to_recordset($2::text::json) as jobs (id text, fingerprint text, replaces_cancelled boolean),
    lateral (select fingerprint, state from ${this.#tables.queueJob} where id = jobs.id offset 0) stored
  where stored.fingerprint <> jobs.fingerprint and (replaces_cancelled and state = 'cancelled') is not true
)`;
  }

  /**
   * The CTEs that delete the cancelled jobs whose ids new jobs reuse (`replacesCancelled`). They delete nothing if one
   * of these ids belongs to a job that has been asked to stop but is still running.
   *
   * Above `read committed`, the snapshot may show a job as unfinished although it has been cancelled since. The new job
   * would then be dropped as a duplicate. To prevent that, the CTE `changed` locks the rows that may have changed,
   * which are those with an `xmax`. If one has changed, the lock causes a serialization failure.
   */
  #freeIds(lockTimeoutMs: number | undefined, unlessUsed: string): string {
    const job = this.#tables.queueJob;
    const ids = `id = any (array(
    select id from json_to_recordset($2::text::json) as jobs (id text, replaces_cancelled boolean) where replaces_cancelled))`;
    const hasSnapshot =
      lockTimeoutMs === undefined ? `current_setting('transaction_isolation') not like 'read%'` : 'false';
    return `changed as materialized (
  select from ${job} where ${hasSnapshot} and ${ids} and state >= 'running' and xmax::text <> '0' for share
), former as materialized (
  select id, state from ${job} where ${ids} and (select count(*) from changed) >= 0
    and (state = 'cancelled' or state = 'running' and cancelling)
), freed as (
  delete from ${job} where ${idIn('former')} and state = 'cancelled' and not ${IS_STOPPING} ${unlessUsed} and ${this.#lockTimeout(lockTimeoutMs)} returning 1
)`;
  }

  /**
   * An always-true condition that sets `lock_timeout` as a side effect. It sets nothing if `ms` is undefined, which is
   * the case in an application's transaction.
   */
  #lockTimeout(ms: number | undefined): string {
    if (ms === undefined || this.#tables.lockTimeout === NO_LOCK_TIMEOUT) return NO_LOCK_TIMEOUT;
    return `(select set_config('lock_timeout', '${ms}', true) <> '')`;
  }

  /**
   * Restores the dedupe keys that jobs lost when they were claimed, after a worker has released those jobs. `$2` maps
   * each job id to its dedupe key. The statement fails if another session concurrently adds a job with one of these
   * keys.
   */
  restoreDedupeKeys(lockTimeoutMs: number): string {
    const job = this.#tables.queueJob;
    return `update ${job} set dedupe_key = ${GIVEN} ->> id where id = any (array(
  select id from ${job} released where id = any (array(select jsonb_object_keys(${GIVEN}))) and ${IN_QUEUE}
    and state >= 'waiting' and attempt = 0 and ${this.#lockTimeout(lockTimeoutMs)}
    and (select 1 from ${job} where queue = $1 and dedupe_key = ${GIVEN} ->> released.id) is null
  for update skip locked))`;
  }

  /**
   * The statement that finds the {@link Floors}. Its column `ms` is its own duration, and `batch_ms` is the time that
   * it took to read the table of batches.
   */
  probe(): string {
    const { queueJob: job, queueHint: hint } = this.#tables;
    const first = (from: string): string => `(select due_at from ${from} order by due_at limit 1)`;
    const floor = (...times: string[]): string => epochMs(`least(${after(`-${FLOOR_MARGIN_MS}`)}, ${times})`);
    const prioritised = (
      rank: string,
    ): string => `(select case when count(*) < ${PROBED_MAX} then min(due_at) else 'epoch' end
    from (select due_at from ${job} where queue = $1 and state = 'waiting' and ${RANK} ${rank} order by ${RANK} limit ${PROBED_MAX}) found)`;
    return `with started as materialized (select clock_timestamp() as at), batches as materialized (
  select at, ${firstExpiry(this.#tables)}, clock_timestamp() - at as took from started
), floors as materialized (
  select at, took, ${floor(first(`${job} where ${inState('waiting')}`), prioritised('< 0'), prioritised('> 0'))} as waiting,
    ${floor(first(`${job} where ${inState('waiting-time')}`), first(`${job} where ${inState('running')}`), first(`${hint} where queue = $1`))} as timed,
    ${floor(first(`${job} where ${inState('completed')}`))} as completed
  from batches
) select least(waiting, timed)::text as waiting, timed::text, completed::text, (extract(epoch from took) * 1000)::text as batch_ms,
  (extract(epoch from clock_timestamp() - at) * 1000)::text as ms from floors`;
  }

  /**
   * The statement that renews claims. It skips locked rows, so that one handler's open transaction cannot block the
   * renewal of the other jobs. A row that only `appendOutput` has locked is still renewed, because a `for key share`
   * lock does not conflict with this statement.
   */
  extend(hasPins: boolean): string {
    const job = this.#tables.queueJob;
    const reported = (column: string): string =>
      `${column} = coalesce((${GIVEN} -> id ->> '${column}')::json, ${column})`;
    const held = heldJobs(this.#tables);
    return `with unlocked as materialized (select id from ${job} where ${held} and not ${IS_PINNED} for no key update skip locked), renewed as (
  update ${job} set due_at = ${after('$3')}, ${reported('progress')}, ${reported('options')}, ${keptRunning(this.#tables)}
  where ${idIn('unlocked')}
)${hasPins ? `, ${pinRenewal(this.#tables)}` : ''}, kept as materialized (select id, cancelling from ${job} where ${held})
select to_json(array(select jsonb_object_keys(${GIVEN}) collate "C" except select id from kept))::text as lost,
  to_json(array(select id from kept where cancelling))::text as cancelled`;
  }

  /**
   * The statement of `maintain`. `$2` to `$4` are `keepMs`, `keepDeadMs` and `keepIdsMs`.
   *
   * It commits without waiting for the disk. If a server crash undoes its work, a later call repeats that work. A claim
   * that builds on the work is safe, because its own commit also flushes all earlier ones.
   */
  maintain(retention: QueueRetention, floors: Floors | undefined): string {
    const { keepMax, keepCancelledMax = keepMax, keepDeadMax, keepIdsMs } = retention;
    const { queueJob: job, asyncCommit } = this.#tables;
    const due = (state: string, ageMs: string = '0', floorMs?: number): string => `select id from ${job}
    where ${inState(state)} ${since(floorMs)} and due_at <= ${after(`-${ageMs}`)} order by due_at ${limit(MAINTAIN_MAX)} for update skip locked`;
    const beyond = (state: string, countMax: number | undefined): string =>
      countMax === undefined
        ? ''
        : ` || array(select id from ${job} where state = '${state}' and id = any (array(select id from ${job} where ${inState(state)}
      order by due_at desc, seq desc offset (select ${countMax}::bigint) ${limit(MAINTAIN_MAX)})) for update skip locked)`;
    const keepsId = keepIdsMs === undefined ? 'false' : `(named and state = 'completed')`;
    return `with promoted as (
  update ${job} set state = 'waiting' where id = any (array(${due('waiting-time', '0', floors?.timed)}))
), recovered as (
  update ${job} set ${RECOVERED}
  where id = any (array(${due('running', '0', floors?.timed)})) ${CHANGED}
), outdated as materialized (
  select array(${due('completed', '$2', floors?.completed)}) || array(${due('cancelled', '$2')}) || array(${due('dead', '$3')})
    || array(${due('expired', '$4')})${beyond('completed', keepMax)}${beyond('cancelled', keepCancelledMax)}${beyond('dead', keepDeadMax)} as ids
), affordable as materialized (
  select ${this.#affordable('outdated')} as ids
), deleted as (
  delete from ${job} where id = any ((select ids from affordable)::text[]) and not ${keepsId} ${CHANGED}
), expired as (
  update ${job} set state = 'expired', size = 0, data = 'null', options = null, progress = null, result = null, error = null, key = null
  where id = any ((select ids from outdated)::text[]) and ${keepsId}
), ${hintsFor(this.#tables, '(table recovered union all select * from deleted where keeps_slot) freed')}, ${this.#assignSlots(floors)}
select (select cardinality(outdated.ids) >= least(${MAINTAIN_MAX}, cardinality(affordable.ids) + 1) from outdated, affordable) as more,
  exists (select from due_hints where ${IS_PIN}) as pins, ${firstExpiry(this.#tables)} <= ${NOW} as batches, ${asyncCommit} as durable`;
  }

  expireBatches(): string {
    return batchExpiry(this.#tables, RECOVERED);
  }

  /**
   * SQL that shortens the array `ids` in `source` to the jobs that one statement may delete. Deleting a job also
   * deletes the records of its journal, inbox and output. The array is cut where those records add up to about
   * `DELETED_ROWS_MAX`. Only the jobs of workflows have such records, and these jobs also have search terms. So `ids`
   * is not cut if no job in the queue has search terms.
   */
  #affordable(source: string): string {
    const { queueJob, queueList } = this.#tables;
    const length = (list: string): string =>
      `coalesce((select position from ${queueList} where id = old.id and list = '${list}' order by position desc limit 1), 0)::bigint`;
    return `(select case when (select true from ${queueJob} where terms is not null and ${IN_QUEUE} order by ${PHASE} limit 1) then array(
    select id from (select id, sum(records) over (order by n) - records as before from (
      select id, n, ${['journal', 'inbox', 'output'].map(length).join(' + ')} as records
      from unnest(ids) with ordinality as old (id, n) offset 0) weighed) summed where before < ${DELETED_ROWS_MAX}
  ) else ids end from ${source})`;
  }

  /**
   * The CTEs that assign free slots for the keys whose hints are due. They do so only if the statement advances the
   * queue's epoch (see `advanceEpoch`), so the count of used slots cannot miss a concurrent assignment.
   *
   * If the next job in a key's line is locked, the key gets a new hint for a later call. One call handles the oldest
   * `MAINTAIN_MAX` hints. If it reaches that limit, it also handles up to `MAINTAIN_MAX` hints whose priority is above
   * the lowest priority among those oldest hints.
   */
  #assignSlots(floors: Floors | undefined): string {
    const { queueJob: job, queueHint: hint } = this.#tables;
    const ofKey = `${job} where key = keys.key and ${IN_QUEUE}`;
    const line = `${ofKey} and state = 'waiting-key' and ${LINE_TIME} <= ${NOW}`;
    const free = `greatest(0, head.key_slots - (select count(*) from ${ofKey} and ${USES_SLOT}))`;
    return `oldest_hints as materialized (
  select seq, key, priority from ${hint} where queue = $1 ${since(floors?.timed)} and due_at <= ${NOW} order by due_at ${limit(MAINTAIN_MAX)}
), due_hints as materialized (
  select seq, key from oldest_hints union (
    select seq, key from ${hint} where ${IN_QUEUE} and priority > (select min(priority) from oldest_hints)
      and (select count(*) from oldest_hints) = ${MAINTAIN_MAX} order by priority desc ${limit(MAINTAIN_MAX)})
), ${advanceEpoch(this.#tables, 'exists (select from due_hints)')}, candidates as materialized (
  select next.id, keys.key from (select distinct key from due_hints where exists (select from advanced)) keys,
    lateral (select key_slots from ${line} order by ${LINE_TIME}, seq limit 1) head,
    lateral (
      (select id from ${line} and head.key_slots = 1 order by ${LINE_TIME}, seq limit ${free}) union all
      (select id from ${ofKey} and state = 'waiting-key' and key_slots > 1 and due_at <= ${NOW} and head.key_slots > 1
        order by priority desc, seq limit ${free})) next
), unlocked as materialized (
  select id, state from ${job} where ${idIn('candidates')} for update skip locked
), assigned as (
  update ${job} set state = ${stateAt('due_at')}, due_at = greatest(due_at, ${NOW})
  where ${idIn(`unlocked where state = 'waiting-key'`)}
), consumed as (
  delete from ${hint} where seq = any (array(select seq from due_hints where exists (select from advanced) and not ${IS_PIN}))
), postponed as (
  insert into ${hint} (queue, key, due_at)
  select distinct $1, key, ${after('100')} from candidates where id not in (select id from unlocked)
)`;
  }

  cancel(isQueuedOnly: boolean, hasCondition: boolean): string {
    const unlessRunning = (column: string, value: string): string =>
      `${column} = case when state = 'running' or id in (table batched) then ${column} else ${value} end`;
    return this.#counting(
      `update ${this.#tables.queueJob}
  set cancelling = true, dedupe_key = null, ${unlessRunning('state', `'cancelled'`)}, ${unlessRunning('due_at', NOW)}
  where ${isQueuedOnly ? IS_UNBATCHED : idIn('locked')}${andMeets(hasCondition, 3, LOCKED_STATE)}`,
      `${IDS} and state >= '${isQueuedOnly ? 'waiting' : 'running'}'`,
    );
  }

  /** Cancels those of the jobs `$2` that have never been claimed. `$3` has the result to store for each id. */
  cancelUnclaimed(): string {
    return this.#counting(
      `update ${this.#tables.queueJob}
  set dedupe_key = null, state = 'cancelled', due_at = ${NOW}, result = ((select $3::text::jsonb) ->> id)::json, ending = 'cancelled'
  where ${IS_UNBATCHED}`,
      `${IDS} and state >= 'waiting' and last_start is null`,
    );
  }

  /** Redrives dead letters. `$2` lists their ids if `byId`, and is otherwise how many of the oldest to take. */
  redrive(byId: boolean, hasCondition: boolean): string {
    return this.#counting(`update ${this.#tables.queueJob}
  set ${REDRIVEN} where ${byId ? `${IDS} and state = 'dead'` : `id = any (${this.#oldest('dead')})`}${andMeets(hasCondition, 3)}`);
  }

  /** Makes the finished jobs `$2` wait again. `$3` has the `JobReopening` for each id. */
  reopen(hasCondition: boolean): string {
    const given = (field: string): string => `((select $3::text::jsonb) -> id ->> '${field}')`;
    return this.#counting(`update ${this.#tables.queueJob}
  set ${REDRIVEN}, data = ${given('data')}::json, size = octet_length(${given('data')}),
    version = coalesce(${given('version')}::bigint, version),
    result = null, error = null, ending = null, cancelling = false, inbox_closed = false
  where ${IDS} and state in ('completed', 'cancelled', 'dead') and data::text = ${given('before')}${andMeets(hasCondition, 4)}`);
  }

  /**
   * Changes waiting or delayed jobs. `$3` is the priority, `$4` the delay and `$5` the `runAtMs`. A null `$3` keeps the
   * priority, and a null `$4` the due time.
   */
  update(): string {
    const wanted = dueAt('$4', '$5');
    const ifPutOff = (value: string, ifDue: string, column: string): string =>
      `${column} = case when $4::float8 is null then ${column} when ${wanted} > ${NOW} then ${value} else ${ifDue} end`;
    return this.#counting(
      `update ${this.#tables.queueJob} set priority = coalesce($3::int, priority),
  ${ifPutOff(wanted, `least(due_at, ${NOW})`, 'due_at')},
  ${ifPutOff(`case when state = 'waiting-key' or key_slots > 1 then 'waiting-key' else 'waiting-time' end`, `replace(state, '-time', '')`, 'state')}
  where ${IS_UNBATCHED}`,
      `${IDS} and state >= 'waiting'`,
    );
  }

  /**
   * Wraps `update`, an SQL update of jobs, in a statement that also inserts hints for the keys of the changed jobs. The
   * statement returns the number of changed jobs.
   *
   * @param toLock A condition for the jobs to lock first. Pass it if they may be in a batch. `update` can then refer to
   * the CTEs of `lockedJobs`.
   */
  #counting(update: string, toLock?: string): string {
    return `with ${toLock === undefined ? '' : `${lockedJobs(this.#tables, toLock)},`} changed as (${update} ${CHANGED}), ${hintsFor(this.#tables, 'changed')} select count(*)::text as count from changed`;
  }

  /** Deletes the oldest jobs in a state, up to the limit `$2`. */
  purge(state: EndedJobState): string {
    const source = `(select ${this.#oldest(state)} as ids offset 0) oldest`;
    return this.#deleting(`id = any (${this.#affordable(source)}::text[])`);
  }

  /** Deletes the jobs listed in `$2` that are in `state`. Without `state`, it deletes the finished and expired ones. */
  delete(state: FinishedJobState | undefined, hasCondition: boolean): string {
    return this.#deleting(
      `${IDS} and state ${state === undefined ? `< 'running'` : `= '${state}'`}${andMeets(hasCondition, 3)}`,
    );
  }

  #deleting(which: string): string {
    return `with deleted as (delete from ${this.#tables.queueJob} where ${which} ${CHANGED}),
  ${hintsFor(this.#tables, '(select * from deleted where keeps_slot) freed')}
select count(*)::text as count, bool_or(keeps_slot) as freed from deleted`;
  }

  #oldest(state: EndedJobState): string {
    return `array(select id from ${this.#tables.queueJob} where ${inState(state)}
    order by due_at, seq ${limit('$2')} for update skip locked)`;
  }

  setPaused(): string {
    return `insert into ${this.#tables.queue} (name, paused) values ($1, $2::boolean)
on conflict (name) do update set paused = excluded.paused`;
  }
}
