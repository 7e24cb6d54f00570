/**
 * The SQL of job queues. Each operation is one statement without session state, so it works through a pooler. `$1` is
 * always the name of the queue. Lists are passed and returned as JSON text, which all drivers treat alike.
 *
 * Only `maintain` gives a job a slot of its key. Any statement that adds a job to a key or frees a slot also inserts a
 * hint. `maintain` sees a hint exactly when it sees the change, so no key is forgotten, and adding a job locks nothing.
 */
import type { FinishedJobState, QueueJobState } from '../../../ports/queue-store.ts';
import { CLAIM_MAX, CLAIM_MAX_BYTES, MAINTAIN_MAX } from '../../support/queue-limits.ts';
import type { Tables } from '../schema.ts';
import type { Floors } from './floors.ts';
import { HAS_SLOT, QUEUE_NAME, RANK, SUSPECT_RANK, TURN } from './tables.ts';

/** Unlike `clock_timestamp()`, it can bound an index scan. Unlike `now()`, it advances within a transaction. */
const NOW = 'statement_timestamp()';
const after = (ms: string): string => `${NOW} + ${ms}::float8 * interval '1 millisecond'`;
const epochMs = (time: string): string => `floor(extract(epoch from ${time}) * 1000)::bigint`;

/** Floors stay this far behind the clock, so that a job whose `add` commits within this time is not missed. */
const FLOOR_MARGIN_MS = 1000;
/** With floors, `exchange` looks only this far ahead. Completed claims leave dead entries up to their old deadline. */
const LOOK_AHEAD_MS = 1000;
/** A probe looks at this many waiting jobs that have a priority. If there are more, claims get no floor. */
const PROBED_MAX = 1000;

const since = (floorMs: number | undefined): string =>
  floorMs === undefined ? '' : `and due_at >= to_timestamp(${floorMs / 1000})`;

/** A limit that the planner cannot see makes it follow the index, even if it expects few rows. */
const limit = (count: string | number): string => `limit (select ${count}::bigint)`;
/** Finds rows by primary key. A join could be planned as a quadratic loop. */
const idIn = (source: string): string => `id = any (array(select id from ${source}))`;
const asJson = (source: string): string => `(select coalesce(json_agg(each), '[]') from ${source} each)::text`;
const stateAt = (dueAt: string): string => `case when ${dueAt} > ${NOW} then 'waiting-time' else 'waiting' end`;
const inState = (state: string): string => `queue = $1 and state = '${state}' and ${RANK} = 0`;

const IN_QUEUE = `${QUEUE_NAME} = $1`;
const IDS = `id = any (array(select json_array_elements_text($2::text::json))) and ${IN_QUEUE}`;
/** `$2` is an object with an entry for each job id. */
const GIVEN = '(select $2::text::jsonb)';
const FENCED = `id = any (array(select jsonb_object_keys(${GIVEN}))) and ${IN_QUEUE}
  and state = 'running' and claim_id = ${GIVEN} -> id ->> 'claimId'`;
const CHANGED = 'returning id, key, key_limit, state, due_at';
const CLAIMED = 'id, key, attempt, crashes, data::text as data, options::text as options';
const STORED = `${CLAIMED}, priority, progress::text as progress, result::text as result, error::text as error,
  case when state < 'waiting' then state when due_at > ${NOW} then 'delayed' else 'waiting' end as state,
  ${epochMs('added_at')} as added, ${epochMs('started_at')} as started, ${epochMs('due_at')} as due`;
const POSITION = ['state', RANK, 'due_at', 'seq'];

/** The stored states of each public one, in the order of the index. */
export const STORED_STATES: Readonly<Record<QueueJobState, readonly string[]>> = {
  waiting: ['waiting', 'waiting-key', 'waiting-time'],
  delayed: ['waiting-key', 'waiting-time'],
  running: ['running'],
  completed: ['completed'],
  dead: ['dead'],
  cancelled: ['cancelled'],
};

/** The jobs of a stored state that are in a public one. They are one range of the index. */
function range(stored: string, state: QueueJobState): string {
  if (stored === 'waiting') return `queue = $1 and state = 'waiting'`;
  if (stored === state) return inState(stored);
  return `${inState(stored)} and due_at ${state === 'delayed' ? '>' : '<='} ${NOW}`;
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

  /** `$2` lists the jobs, and `$3` their payloads, which could not be extracted from an object if they contain NUL. */
  add(hasDedupeKeys: boolean): string {
    const job = this.#tables.queueJob;
    const ifReplaced = (column: string, value: string): string =>
      `${column} = case when excluded.id in (select id from given where replaces) then ${value} else twin.${column} end`;
    // The update locks the twin even if it changes nothing, so the twin cannot start before the caller has committed.
    const onConflict = hasDedupeKeys
      ? `where (select 1 from ${job} where id = given.id) is null order by n
  on conflict (queue, dedupe_key) where dedupe_key is not null do update set
    ${['data', 'size', 'due_at'].map((column) => ifReplaced(column, `excluded.${column}`)).join(',\n    ')},
    ${ifReplaced('state', `case twin.state when 'waiting-key' then twin.state else ${stateAt('excluded.due_at')} end`)}`
      : 'order by n on conflict (id) do nothing';
    return `with given as (
  select *, greatest(${after('delay')}, to_timestamp(run_at / 1000)) as due_at from rows from (
    json_to_recordset($2::text::json) as (
      id text, key text, key_limit int, dedupe_key text, replaces boolean, priority int, delay float8, run_at float8, options text),
    json_array_elements($3::text::json)
  ) with ordinality as jobs (id, key, key_limit, dedupe_key, replaces, priority, delay, run_at, options, data, n)
), added as (
  insert into ${job} as twin (id, queue, state, due_at, priority, key, key_limit, dedupe_key, size, data, options)
  select id, $1::text, case when key is null then ${stateAt('due_at')} else 'waiting-key' end, due_at, priority, key, key_limit,
    dedupe_key, octet_length(data::text), data, options::json
  from given ${onConflict}
  ${CHANGED}, dedupe_key
), ${this.#hintsFor('added')}
select ${asJson('(select dedupe_key, id from added where dedupe_key is not null)')} as kept`;
  }

  /** `$2` has the settlements. With a claim, `$3` is its id, `$4` its TTL, `$5` its limit and `$6` that of suspects. */
  exchange(hasSettlements: boolean, hasClaim: boolean, floors: Floors | undefined): string {
    const { queueJob: job, queueHint: hint } = this.#tables;
    const horizon = after(`${LOOK_AHEAD_MS}`);
    const bounds = floors === undefined ? '' : `${since(floors.timed)} and due_at < ${horizon}`;
    const earliest = (from: string): string => `(select due_at from ${from} ${bounds} order by due_at limit 1)`;
    const dueTimes = [
      ...(floors === undefined ? [] : [horizon]),
      earliest(`${job} where ${inState('waiting-time')}`),
      earliest(`${job} where ${inState('running')}`),
      earliest(`${hint} where queue = $1`),
      // A statement does not see its own changes in the tables.
      ...(hasSettlements
        ? ['(select min(due_at) from hints)', `(select min(due_at) from settled where state = 'waiting-time')`]
        : []),
    ];
    return `with ${hasSettlements ? this.#settle() : 'settled as (select $2::text as id where false)'}${hasClaim ? `, ${this.#claim(floors)}` : ''}
select (select json_agg(id) from settled)::text as settled,
  ${hasClaim ? `${asJson('claimed')} as jobs, (select json_agg(id order by n) from picked)::text as ids,` : ''}
  ceil(extract(epoch from least(${dueTimes.join(',\n    ')}) - ${NOW}) * 1000)::text as due`;
  }

  /**
   * Like `exchange` without a claim, but reads nothing else, which could make a serializable transaction fail. With
   * `idleMaxMs`, it also lowers the transaction's idle timeout to that value.
   */
  settle(idleMaxMs: number | undefined): string {
    if (idleMaxMs === undefined) return `with ${this.#settle()} select id from settled`;
    const [name, value] = [
      "'idle_in_transaction_session_timeout'",
      `'${Math.min(Math.ceil(idleMaxMs), 2 ** 31 - 1)}ms'`,
    ];
    return `with ${this.#settle()} select id,
  case when current_setting(${name})::interval not between '1ms' and ${value} then set_config(${name}, ${value}, true) end as timeout
from settled`;
  }

  #settle(): string {
    return `settled as (
  update ${this.#tables.queueJob} job set (state, due_at, attempt, result, error, progress) = (
    select next.state,
      case when next.state < 'waiting' then ${NOW} when kind = 'release' and delay = 0 then job.added_at else ${after('delay')} end,
      job.attempt - (kind = 'release')::int, given.result::json, coalesce(given.error::json, job.error),
      coalesce(given.progress::json, job.progress)
    from jsonb_to_record(${GIVEN} -> job.id) as given (kind text, delay float8, result text, error text, progress text),
      lateral (select case when kind = 'complete' then 'completed' when job.cancelling then 'cancelled' when kind = 'fail' then 'dead'
        when kind = 'retry' and job.key_limit > 1 then 'waiting-key' when delay > 0 then 'waiting-time' else 'waiting' end as state) next)
  where ${FENCED} ${CHANGED}
), ${this.#hintsFor('settled')}`;
  }

  /**
   * The subqueries are materialised, because the planner could otherwise repeat them and exceed the limit. The visible
   * `CLAIM_MAX` keeps the estimated cost below the threshold of JIT.
   */
  #claim(floors: Floors | undefined): string {
    const { queue, queueJob: job } = this.#tables;
    const locked = (rank: string, count: string): string => `select * from (
  select id, size, ${RANK} as rank, due_at, seq from ${job} where queue = $1 and state = 'waiting' and ${RANK} ${rank}
    ${since(floors?.waiting)} and not exists (select from ${queue} where name = $1 and paused)
  order by ${RANK}, due_at, seq ${limit(count)} for update skip locked) locked`;
    const next = (ranks: readonly string[], count: string): string =>
      `select * from (${ranks.map((rank) => locked(rank, count)).join(' union all ')} ${limit(count)}) next limit ${CLAIM_MAX}`;
    // A scan can start at a floor only within one rank, so the default priority gets its own.
    const ranks = floors === undefined ? [`< ${SUSPECT_RANK}`] : ['< 0', '= 0', `between 1 and ${SUSPECT_RANK - 1}`];
    return `suspect as materialized (
  ${next([`= ${SUSPECT_RANK}`], '$6')}
), ordinary as materialized (
  ${next(ranks, '($5::bigint - (select count(*) from suspect))')}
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
  extend(): string {
    const job = this.#tables.queueJob;
    return `with unlocked as materialized (select id from ${job} where ${FENCED} for update skip locked), renewed as (
  update ${job} set due_at = ${after('$3')}, progress = coalesce((${GIVEN} -> id ->> 'progress')::json, progress) where ${idIn('unlocked')}
) select ${asJson(`(select id, cancelling from ${job} where ${FENCED})`)} as held`;
  }

  /**
   * `$2` and `$3` are the retention times. It does not wait for the disk: whatever a crash undoes is due again, and a
   * claim that depends on it flushes it.
   */
  maintain(floors: Floors | undefined): string {
    const { queueJob: job, asyncCommit } = this.#tables;
    const due = (state: string, ageMs: string = '0', floorMs?: number): string => `select id from ${job}
    where ${inState(state)} ${since(floorMs)} and due_at <= ${after(`-${ageMs}`)} order by due_at ${limit(MAINTAIN_MAX)} for update skip locked`;
    return `with promoted as (
  update ${job} set state = 'waiting' where id = any (array(${due('waiting-time', '0', floors?.timed)}))
), recovered as (
  update ${job} set crashes = crashes + 1, state = case when cancelling then 'cancelled' else 'waiting' end,
    due_at = case when cancelling then ${NOW} else added_at end
  where id = any (array(${due('running', '0', floors?.timed)})) ${CHANGED}
), ${this.#hintsFor('recovered')}, deleted as (
  delete from ${job} where id = any (array(${due('completed', '$2', floors?.completed)}) || array(${due('cancelled', '$2')}) || array(${due('dead', '$3')}))
  returning 1
), ${this.#assignSlots(floors)}
select (select count(*) from deleted) >= ${MAINTAIN_MAX} as more, ${asyncCommit} as durable`;
  }

  /**
   * Slots are assigned only by a statement that advances the queue's epoch from the value in its own snapshot. That
   * snapshot then contains every earlier assignment, so the count of used slots is never too low.
   *
   * If a job that is next in line is locked, its key gets another hint.
   */
  #assignSlots(floors: Floors | undefined): string {
    const { queue, queueJob: job, queueHint: hint } = this.#tables;
    const ofKey = `${job} where key = keys.key and ${IN_QUEUE}`;
    const line = `${ofKey} and state = 'waiting-key' and ${TURN} <= ${NOW} order by ${TURN}, seq`;
    return `due_hints as materialized (
  select seq, key from ${hint} where queue = $1 ${since(floors?.timed)} and due_at <= ${NOW} order by due_at ${limit(MAINTAIN_MAX)}
), turn as (
  insert into ${queue} as current (name, epoch) select $1, 1 where exists (select from due_hints)
  on conflict (name) do update set epoch = current.epoch + 1 where current.epoch = (select epoch from ${queue} where name = $1)
  returning 1
), candidates as materialized (
  select next.id, keys.key from (select distinct key from due_hints where exists (select from turn)) keys,
    lateral (select key_limit from ${line} limit 1) head,
    lateral (select id from ${line} limit greatest(0, head.key_limit - (select count(*) from ${ofKey} and ${HAS_SLOT}))) next
), unlocked as materialized (
  select id, state from ${job} where ${idIn('candidates')} for update skip locked
), assigned as (
  update ${job} set state = ${stateAt('due_at')}, due_at = greatest(due_at, ${NOW})
  where ${idIn(`unlocked where state = 'waiting-key'`)}
), consumed as (
  delete from ${hint} where seq = any (array(select seq from due_hints where exists (select from turn)))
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

  #counting(update: string): string {
    return `with changed as (${update} ${CHANGED}), ${this.#hintsFor('changed')} select count(*)::text as count from changed`;
  }

  purge(state: FinishedJobState): string {
    return `with deleted as (delete from ${this.#tables.queueJob} where ${this.#oldest(state)} returning 1)
select count(*)::text as count from deleted`;
  }

  #oldest(state: FinishedJobState): string {
    return `id = any (array(select id from ${this.#tables.queueJob} where ${inState(state)}
    order by due_at, seq ${limit('$2')} for update skip locked))`;
  }

  setPaused(): string {
    return `insert into ${this.#tables.queue} (name, paused) values ($1, $2::boolean)
on conflict (name) do update set paused = excluded.paused`;
  }

  get(): string {
    return `select ${asJson(`(select ${STORED} from ${this.#tables.queueJob} where ${IDS})`)} as jobs`;
  }

  /** `$2` is the limit. With a cursor, the page starts in its stored state, and `$3` to `$5` are its other parts. */
  list(state: QueueJobState, isLatestFirst: boolean, cursorState: string | undefined): string {
    const beyond = isLatestFirst ? '<' : '>';
    const position = '$4::text::timestamptz, $5::bigint';
    // The comparison bounds the scan only if it starts at the first column that is not fixed.
    const afterCursor =
      cursorState === 'waiting'
        ? `and (${RANK}, due_at, seq) ${beyond} ($3::int, ${position})`
        : `and $3::int = 0 and (due_at, seq) ${beyond} (${position})`;
    const order = POSITION.map((column) => (isLatestFirst ? `${column} desc` : column));
    const parts = STORED_STATES[state]
      .filter((stored) => stored >= (cursorState ?? ''))
      .map(
        (stored) => `(select * from ${this.#tables.queueJob}
  where ${range(stored, state)} ${stored === cursorState ? afterCursor : ''} order by ${order} ${limit('$2')})`,
      );
    // The inner query is separate, because the outer one gives `state` its public meaning.
    return `select ${asJson(`(select ${STORED}, concat_ws(' ', state, ${RANK}, to_json(due_at) #>> '{}', seq) as cursor from (
  select * from (${parts.join(' union all ')}) parts order by ${order} ${limit('$2')}) page)`)} as jobs`;
  }

  /** The order keeps the planner from scanning the table in the hope of reaching the limit early. */
  counts(): string {
    const { queue, queueJob: job } = this.#tables;
    const counts = Object.entries(STORED_STATES).map(([state, stored]) => {
      const terms = stored.map(
        (each) => `(select count(*) from (select from ${job} where ${range(each, state as QueueJobState)}
    order by ${POSITION} ${limit('$2')}) found)`,
      );
      return `least($2::bigint, ${terms.join(' + ')})::text as ${state}`;
    });
    return `select ${counts.join(',\n  ')}, exists (select from ${queue} where name = $1 and paused) as paused`;
  }

  /** Jumps through the index from one name to the next. */
  names(): string {
    const { queue, queueJob: job } = this.#tables;
    return `with recursive names (name) as (
  select min(queue) from ${job} union all select (select min(queue) from ${job} where queue > name) from names where name is not null
) select name from names where name is not null union select name from ${queue} where paused`;
  }
}
