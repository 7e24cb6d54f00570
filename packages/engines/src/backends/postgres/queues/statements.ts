/**
 * The SQL of job queues. Each operation is one statement without session state, so it works through a pooler. `$1` is
 * always the name of the queue. Lists are passed and returned as JSON text, which all drivers treat alike.
 *
 * Only `maintain` gives a job a slot of its key. Any statement that adds a job to a key or frees a slot also inserts a
 * hint. `maintain` sees a hint exactly when it sees the change, so no key is forgotten, and adding a job locks nothing.
 */
import type { FinishedJobState, QueueClaimRequest, QueueRetention } from '../../../ports/queue-store.ts';
import { CLAIM_MAX, CLAIM_MAX_BYTES, MAINTAIN_MAX } from '../../support/queue-limits.ts';
import { NO_LOCK_TIMEOUT } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import type { Floors } from './floors.ts';
import {
  after,
  asJson,
  CHANGED,
  CLAIMED,
  dueAt,
  epochMs,
  FENCED,
  GIVEN,
  IDS,
  IN_QUEUE,
  idIn,
  idleTimeout,
  inState,
  lengthOf,
  limit,
  NOW,
  stateAt,
} from './fragments.ts';
import { IS_PIN, IS_PINNED, pinRenewal } from './pins.ts';
import { HAS_SLOT, RANK, SUSPECT_RANK, TURN } from './tables.ts';

/** Floors stay this far behind the clock, so that a job whose `add` commits within this time is not missed. */
const FLOOR_MARGIN_MS = 1000;
/** With floors, `exchange` looks only this far ahead. Completed claims leave dead entries up to their old deadline. */
const LOOK_AHEAD_MS = 1000;
/** A probe looks at this many waiting jobs that have a priority. If there are more, claims get no floor. */
const PROBED_MAX = 1000;

/** With the name of a queue, the topic on which its finished jobs are announced. */
export const ENDINGS = '\u0001ended ';

const since = (floorMs: number | undefined): string =>
  floorMs === undefined ? '' : `and due_at >= to_timestamp(${floorMs / 1000})`;

export interface AddShape {
  /** Whether other senders may add the same jobs. */
  readonly mayCollide: boolean;
  /** How long to wait for a row lock. Undefined in a transaction of the application. */
  readonly lockTimeoutMs: number | undefined;
}

export class QueueStatements {
  readonly #tables: Tables;

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /**
   * For the commonest call: one job without a key, a dedupe key or a delay. It takes a fraction of the time to plan.
   */
  addPlain(): string {
    return `insert into ${this.#tables.queueJob} (queue, id, priority, data, options, size, state, due_at, key_limit)
values ($1, $2, $3::int, $4::text::json, $5::text::json, octet_length($4::text), 'waiting', ${NOW}, 1) on conflict (id) do nothing`;
  }

  /**
   * `$2` lists the jobs, and `$3` their payloads, which could not be extracted from an object if they contain NUL.
   *
   * In a transaction, a duplicate locks its twin, so that the twin cannot start before the commit. The lock of a plain
   * duplicate is shared, and blocks no other `add`.
   */
  add({ mayCollide, lockTimeoutMs }: AddShape): string {
    const job = this.#tables.queueJob;
    const ifReplaced = (column: string, value: string): string =>
      `${column} = case when excluded.id in (select id from given where replaces) then ${value} else twin.${column} end`;
    const twins = `select dedupe_key, id from ${job}
  where queue = $1 and dedupe_key = any (array(select dedupe_key from given where dedupe_key is not null and replaces is not true))
  ${lockTimeoutMs === undefined ? 'for key share' : ''}`;
    const onConflict = mayCollide
      ? `where (dedupe_key is null or dedupe_key not in (select dedupe_key from twins)) and ${this.#lockTimeout(lockTimeoutMs)} order by n
  on conflict (queue, dedupe_key) where dedupe_key is not null do update set
    ${['data', 'size', 'due_at'].map((column) => ifReplaced(column, `excluded.${column}`)).join(',\n    ')},
    ${ifReplaced('state', `case when twin.state = 'waiting-key' then twin.state when excluded.id in (select id from given where due_at > ${NOW}) then 'waiting-time' else 'waiting' end`)}`
      : 'order by n on conflict (id) do nothing';
    return `with given as (
  select *, ${dueAt('delay', 'run_at')} as due_at from rows from (
    json_to_recordset($2::text::json) as (
      id text, key text, key_limit int, dedupe_key text, replaces boolean, priority int, delay float8, run_at float8, options text, offset_us int),
    json_array_elements($3::text::json)
  ) with ordinality as jobs (id, key, key_limit, dedupe_key, replaces, priority, delay, run_at, options, offset_us, data, n)
  ${mayCollide ? `where (select 1 from ${job} where id = jobs.id) is null` : ''}
), ${mayCollide ? `twins as materialized (${twins}),` : ''} added as (
  insert into ${job} as twin (id, queue, state, due_at, priority, key, key_limit, dedupe_key, size, data, options)
  select id, $1::text, case when key is null then ${stateAt('due_at')} else 'waiting-key' end,
    due_at + case when key is null and due_at <= ${NOW} then offset_us else 0 end * interval '1 microsecond',
    priority, key, key_limit, dedupe_key, octet_length(data::text), data, options::json
  from given ${onConflict}
  ${CHANGED}, dedupe_key
), ${this.#hintsFor('added')}
select ${mayCollide ? asJson('(select dedupe_key, id from added where dedupe_key is not null union all table twins)') : 'null'} as kept`;
  }

  /**
   * A condition that is always true, and that bounds the wait for a lock if the statement is a transaction of its own.
   */
  #lockTimeout(ms: number | undefined): string {
    if (ms === undefined || this.#tables.lockTimeout === NO_LOCK_TIMEOUT) return NO_LOCK_TIMEOUT;
    return `(select set_config('lock_timeout', '${ms}', true) <> '')`;
  }

  /** `$2` has the dedupe key for each id. Fails if another session adds a job with one of them meanwhile. */
  restoreDedupeKeys(lockTimeoutMs: number): string {
    const job = this.#tables.queueJob;
    return `update ${job} set dedupe_key = ${GIVEN} ->> id where id = any (array(
  select id from ${job} released where id = any (array(select jsonb_object_keys(${GIVEN}))) and ${IN_QUEUE}
    and state >= 'waiting' and attempt = 0 and ${this.#lockTimeout(lockTimeoutMs)}
    and (select 1 from ${job} where queue = $1 and dedupe_key = ${GIVEN} ->> released.id) is null
  for update skip locked))`;
  }

  /** `$2` has the settlements. With a claim, `$3` is its id, `$4` its TTL, `$5` its limit and `$6` that of suspects. */
  exchange(hasSettlements: boolean, claim: QueueClaimRequest | undefined, floors: Floors | undefined): string {
    const { queueJob: job, queueHint: hint, queueListener } = this.#tables;
    const hasClaim = claim !== undefined;
    const horizon = after(`${LOOK_AHEAD_MS}`);
    const bounds = floors === undefined ? '' : `${since(floors.timed)} and due_at < ${horizon}`;
    const earliest = (from: string): string => `(select due_at from ${from} ${bounds} order by due_at limit 1)`;
    const dueTimes = [
      ...(floors === undefined ? [] : [horizon]),
      earliest(`${job} where ${inState('waiting-time')}`),
      earliest(`${job} where ${inState('running')}`),
      earliest(`${hint} where queue = $1`),
      // A claim that has lost its turn is repeated soon.
      ...(claim?.runningMax === undefined ? [] : [`(select ${NOW} where not exists (select from turn))`]),
      // A statement does not see its own changes in the tables.
      ...(hasSettlements
        ? ['(select min(due_at) from hints)', `(select min(due_at) from settled where state = 'waiting-time')`]
        : []),
    ];
    return `with ${hasSettlements ? this.#settle() : 'settled as (select $2::text as id where false)'}${hasClaim ? `, ${this.#claim(claim.runningMax, floors)}` : ''}
select (select json_agg(id) from settled)::text as settled,
  ${hasSettlements ? `exists (select from ${queueListener} where queue = '${ENDINGS}' || $1) as awaited,` : ''}
  ${hasClaim ? `${asJson('claimed')} as jobs, (select json_agg(id order by n) from picked)::text as ids,` : ''}
  ceil(extract(epoch from least(${dueTimes.join(',\n    ')}) - ${NOW}) * 1000)::text as due`;
  }

  /**
   * Like `exchange` without a claim, but reads nothing else, which could make a serializable transaction fail. With
   * `idleMaxMs`, it also lowers the transaction's idle timeout to that value.
   */
  settle(idleMaxMs: number | undefined): string {
    if (idleMaxMs === undefined) return `with ${this.#settle()} select id from settled`;
    return `with ${this.#settle()} select id, ${idleTimeout(idleMaxMs)} as timeout from settled`;
  }

  #settle(): string {
    return `settled as (
  update ${this.#tables.queueJob} job set (state, due_at, attempt, result, error, progress, options) = (
    select next.state,
      case when next.state < 'waiting' then ${NOW} when kind = 'release' and delay = 0 then job.added_at else ${after('delay')} end,
      job.attempt - (kind = 'release')::int, given.result::json, coalesce(given.error::json, job.error),
      coalesce(given.progress::json, job.progress), coalesce(given.options::json, job.options)
    from jsonb_to_record(${GIVEN} -> job.id) as given (kind text, wanted float8, seen int, yields boolean, result text, error text, progress text, options text),
      lateral (select case when seen is null then wanted when job.progress::text::int > seen then 0 else wanted end as delay) unless_posted,
      lateral (select case when kind = 'complete' then 'completed' when job.cancelling or kind = 'abandon' then 'cancelled' when kind = 'fail' then 'dead'
        when (kind = 'retry' or (yields and delay > 0)) and job.key_limit > 1 then 'waiting-key' when delay > 0 then 'waiting-time' else 'waiting' end as state) next)
  where ${FENCED} ${CHANGED}
), ${this.#hintsFor('settled')}`;
  }

  /**
   * The subqueries are materialised, because the planner could otherwise repeat them and exceed the limit. The visible
   * `CLAIM_MAX` keeps the estimated cost below the threshold of JIT.
   */
  #claim(runningMax: number | undefined, floors: Floors | undefined): string {
    const { queue, queueJob: job } = this.#tables;
    const locked = (rank: string, count: string): string => `select * from (
  select id, size + ${lengthOf('options')} as size, ${RANK} as rank, due_at, seq from ${job} where queue = $1 and state = 'waiting' and ${RANK} ${rank}
    ${since(floors?.waiting)} and not exists (select from ${queue} where name = $1 and paused)
  order by ${RANK}, due_at, seq ${limit(count)} for update skip locked) locked`;
    const next = (ranks: readonly string[], count: string): string =>
      `select * from (${ranks.map((rank) => locked(rank, count)).join(' union all ')} ${limit(count)}) next limit ${CLAIM_MAX}`;
    // A scan can start at a floor only within one rank, so the default priority gets its own.
    const ranks = floors === undefined ? [`< ${SUSPECT_RANK}`] : ['< 0', '= 0', `between 1 and ${SUSPECT_RANK - 1}`];
    const wanted = (count: string): string =>
      runningMax === undefined ? `${count}::bigint` : `least(${count}::bigint, (table room))`;
    return `${runningMax === undefined ? '' : `${this.#room(runningMax)},`} suspect as materialized (
  ${next([`= ${SUSPECT_RANK}`], wanted('$6'))}
), ordinary as materialized (
  ${next(ranks, `(${wanted('$5')} - (select count(*) from suspect))`)}
), picked as materialized (
  select id, n from (
    select id, row_number() over line as n, sum(size) over line as total from (table suspect union all table ordinary) found
    window line as (order by rank <> ${SUSPECT_RANK}, rank, due_at, seq rows unbounded preceding)
  ) sized where n = 1 or total <= ${CLAIM_MAX_BYTES}
), claimed as (
  update ${job} set state = 'running', claim_id = $3, due_at = ${after('$4')}, started_at = ${NOW}, attempt = attempt + 1, dedupe_key = null
  where ${idIn('picked')} returning ${CLAIMED}
)`;
  }

  /** How many more jobs may run. The count is exact, because only a statement that has the turn may claim. */
  #room(runningMax: number): string {
    return `${this.#turn('(select count(*) from settled) >= 0')}, room as materialized (
  select case when exists (select from turn) then greatest(0, ${runningMax} + (select count(*) from settled)
    - (select count(*) from ${this.#tables.queueJob} where ${inState('running')})) else 0 end
)`;
  }

  /**
   * Has a row if the statement advances the queue's epoch from the value in its own snapshot. That snapshot then
   * contains the changes of every statement that had the turn before.
   */
  #turn(condition: string): string {
    const { queue } = this.#tables;
    return `turn as (
  insert into ${queue} as current (name, epoch) select $1, 1 where ${condition}
  on conflict (name) do update set epoch = current.epoch + 1 where current.epoch = (select epoch from ${queue} where name = $1)
  returning 1
)`;
  }

  /** Returns the {@link Floors}, and how long it took to find them as `ms`. */
  probe(): string {
    const { queueJob: job, queueHint: hint } = this.#tables;
    const first = (from: string): string => `(select due_at from ${from} order by due_at limit 1)`;
    const floor = (...times: string[]): string => epochMs(`least(${after(`-${FLOOR_MARGIN_MS}`)}, ${times})`);
    const prioritised = (
      rank: string,
    ): string => `(select case when count(*) < ${PROBED_MAX} then min(due_at) else 'epoch' end
    from (select due_at from ${job} where queue = $1 and state = 'waiting' and ${RANK} ${rank} order by ${RANK} limit ${PROBED_MAX}) found)`;
    return `with started as materialized (select clock_timestamp() as at), floors as materialized (
  select at, ${floor(first(`${job} where ${inState('waiting')}`), prioritised('< 0'), prioritised('> 0'))} as waiting,
    ${floor(first(`${job} where ${inState('waiting-time')}`), first(`${job} where ${inState('running')}`), first(`${hint} where queue = $1`))} as timed,
    ${floor(first(`${job} where ${inState('completed')}`))} as completed
  from started
) select least(waiting, timed)::text as waiting, timed::text, completed::text,
  (extract(epoch from clock_timestamp() - at) * 1000)::text as ms from floors`;
  }

  /** Renews and returns the jobs of the claim `$2`, with the TTL `$3`. */
  reclaim(): string {
    return `with claimed as (
  update ${this.#tables.queueJob} set due_at = ${after('$3')} where ${inState('running')} and claim_id = $2 returning ${CLAIMED}, priority, seq
) select ${asJson('(select * from claimed order by priority desc, seq)')} as jobs`;
  }

  /** Skips locked rows, so that one handler's open transaction cannot block the renewal of the other jobs. */
  extend(hasPins: boolean): string {
    const job = this.#tables.queueJob;
    const reported = (column: string): string =>
      `${column} = coalesce((${GIVEN} -> id ->> '${column}')::json, ${column})`;
    return `with unlocked as materialized (select id from ${job} where ${FENCED} and not ${IS_PINNED} for update skip locked), renewed as (
  update ${job} set due_at = ${after('$3')}, ${reported('progress')}, ${reported('options')} where ${idIn('unlocked')}
)${hasPins ? `, ${pinRenewal(this.#tables)}` : ''} select ${asJson(`(select id, cancelling from ${job} where ${FENCED})`)} as held`;
  }

  /**
   * `$2` and `$3` are the retention times. It does not wait for the disk: whatever a crash undoes is due again, and a
   * claim that depends on it flushes it.
   */
  maintain({ keepMax, keepDeadMax }: QueueRetention, floors: Floors | undefined): string {
    const { queueJob: job, asyncCommit } = this.#tables;
    const due = (state: string, ageMs: string = '0', floorMs?: number): string => `select id from ${job}
    where ${inState(state)} ${since(floorMs)} and due_at <= ${after(`-${ageMs}`)} order by due_at ${limit(MAINTAIN_MAX)} for update skip locked`;
    const beyond = (state: string, countMax: number | undefined): string =>
      countMax === undefined
        ? ''
        : ` || array(select id from ${job} where state = '${state}' and id = any (array(select id from ${job} where ${inState(state)}
      order by due_at desc, seq desc offset (select ${countMax}::bigint) ${limit(MAINTAIN_MAX)})) for update skip locked)`;
    return `with promoted as (
  update ${job} set state = 'waiting' where id = any (array(${due('waiting-time', '0', floors?.timed)}))
), recovered as (
  update ${job} set crashes = crashes + 1, state = case when cancelling then 'cancelled' else 'waiting' end,
    due_at = case when cancelling then ${NOW} else added_at end
  where id = any (array(${due('running', '0', floors?.timed)})) ${CHANGED}
), ${this.#hintsFor('recovered')}, deleted as (
  delete from ${job} where id = any (array(${due('completed', '$2', floors?.completed)}) || array(${due('cancelled', '$2')}) || array(${due('dead', '$3')})
    ${beyond('completed', keepMax)}${beyond('cancelled', keepMax)}${beyond('dead', keepDeadMax)})
  returning 1
), ${this.#assignSlots(floors)}
select (select count(*) from deleted) >= ${MAINTAIN_MAX} as more, exists (select from due_hints where ${IS_PIN}) as pins, ${asyncCommit} as durable`;
  }

  /**
   * Slots are assigned only by a statement that has the turn, so the count of used slots is never too low.
   *
   * If a job that is next in line is locked, its key gets another hint.
   */
  #assignSlots(floors: Floors | undefined): string {
    const { queueJob: job, queueHint: hint } = this.#tables;
    const ofKey = `${job} where key = keys.key and ${IN_QUEUE}`;
    const line = `${ofKey} and state = 'waiting-key' and ${TURN} <= ${NOW}`;
    const free = `greatest(0, head.key_limit - (select count(*) from ${ofKey} and ${HAS_SLOT}))`;
    return `due_hints as materialized (
  select seq, key from ${hint} where queue = $1 ${since(floors?.timed)} and due_at <= ${NOW} order by due_at ${limit(MAINTAIN_MAX)}
), ${this.#turn('exists (select from due_hints)')}, candidates as materialized (
  select next.id, keys.key from (select distinct key from due_hints where exists (select from turn)) keys,
    lateral (select key_limit from ${line} order by ${TURN}, seq limit 1) head,
    lateral (
      (select id from ${line} and head.key_limit = 1 order by ${TURN}, seq limit ${free}) union all
      (select id from ${ofKey} and state = 'waiting-key' and key_limit > 1 and due_at <= ${NOW} and head.key_limit > 1
        order by priority desc, seq limit ${free})) next
), unlocked as materialized (
  select id, state from ${job} where ${idIn('candidates')} for update skip locked
), assigned as (
  update ${job} set state = ${stateAt('due_at')}, due_at = greatest(due_at, ${NOW})
  where ${idIn(`unlocked where state = 'waiting-key'`)}
), consumed as (
  delete from ${hint} where seq = any (array(select seq from due_hints where exists (select from turn) and not ${IS_PIN}))
), postponed as (
  insert into ${hint} (queue, key, due_at)
  select distinct $1, key, ${after('100')} from candidates where id not in (select id from unlocked)
)`;
  }

  /** One hint for now, and for a delayed job of an unordered key another for when it is due. */
  #hintsFor(changed: string): string {
    return `hints as (
  insert into ${this.#tables.queueHint} (queue, key, due_at)
  select distinct $1::text, key, at from ${changed}, unnest(array[${NOW}, greatest(${NOW}, ${TURN})]) at
  where key is not null and not ${HAS_SLOT} returning due_at
)`;
  }

  cancel(): string {
    const unlessRunning = (column: string, value: string): string =>
      `${column} = case state when 'running' then ${column} else ${value} end`;
    return this.#counting(`update ${this.#tables.queueJob}
  set cancelling = true, dedupe_key = null, ${unlessRunning('state', `'cancelled'`)}, ${unlessRunning('due_at', NOW)}
  where ${IDS} and state >= 'running'`);
  }

  /** `$2` is a list of ids, or a limit. */
  redrive(byId: boolean): string {
    return this.#counting(`update ${this.#tables.queueJob}
  set state = case when key is null then 'waiting' else 'waiting-key' end, due_at = ${NOW}, attempt = 0, crashes = 0
  where ${byId ? `${IDS} and state = 'dead'` : this.#oldest('dead')}`);
  }

  /** `$3` is the priority, and `$4` and `$5` are the delay and the earliest time. Null leaves a value unchanged. */
  update(): string {
    const wanted = dueAt('$4', '$5');
    const ifPutOff = (value: string, ifDue: string, column: string): string =>
      `${column} = case when $4::float8 is null then ${column} when ${wanted} > ${NOW} then ${value} else ${ifDue} end`;
    return this.#counting(`update ${this.#tables.queueJob} set priority = coalesce($3::int, priority),
  ${ifPutOff(wanted, `least(due_at, ${NOW})`, 'due_at')},
  ${ifPutOff(`case when state = 'waiting-key' or key_limit > 1 then 'waiting-key' else 'waiting-time' end`, `replace(state, '-time', '')`, 'state')}
  where ${IDS} and state >= 'waiting'`);
  }

  #counting(update: string): string {
    return `with changed as (${update} ${CHANGED}), ${this.#hintsFor('changed')} select count(*)::text as count from changed`;
  }

  /** `$2` is a limit. Without a state, it is a list of ids. */
  delete(state?: FinishedJobState): string {
    const which = state === undefined ? `${IDS} and state < 'running'` : this.#oldest(state);
    return `with deleted as (delete from ${this.#tables.queueJob} where ${which} returning 1) select count(*)::text as count from deleted`;
  }

  #oldest(state: FinishedJobState): string {
    return `id = any (array(select id from ${this.#tables.queueJob} where ${inState(state)}
    order by due_at, seq ${limit('$2')} for update skip locked))`;
  }

  setPaused(): string {
    return `insert into ${this.#tables.queue} (name, paused) values ($1, $2::boolean)
on conflict (name) do update set paused = excluded.paused`;
  }
}
