/** The statements of event streams. `tables.ts` has the stored format. */
import {
  STREAM_HEADER,
  STREAM_PAGE_MAX,
  STREAM_READ_MAX_BYTES,
  STREAM_REMINDERS_MAX,
} from '../../../ports/stream-store.ts';
import { LOCKED_RESPONSE_MAX_BYTES } from '../locked-response.ts';
import type { Tables } from '../schema.ts';
import { RUN_MAX } from './tables.ts';

/** The most events that one request numbers. In a larger page, more events of a key share their row. */
export const NUMBERED_MAX = 5000;

export const NOW_MS = 'floor(extract(epoch from clock_timestamp()) * 1000)::bigint';

/** The order makes the planner use the index, even if its statistics say that such rows are common. */
export const unsequenced = ({ streamPending }: Tables, name: string, columns: string, limit: number): string =>
  `select ${columns} from ${streamPending} where stream = ${name} order by seq limit ${limit}`;

/**
 * The parts of the `place` rows that are in the range `r`, which has a `lane`, and goes from `after` through `through`.
 * `first` is the number of the first event of each. The subquery is not flattened, so that the plan and its cost do not
 * depend on statistics.
 */
export const runsIn = ({ streamPlace }: Tables): string => `lateral (
  select base + low as first, seqs[low:high] as seqs, others[low:high] as others, times[low:high] as times
  from (
    select *, greatest(1, r.after + 1 - base)::int as low, (least(last, r.through) - base)::int as high
    from ${streamPlace}, lateral (select last - cardinality(seqs) as base) b
    where stream = $1 and lane = r.lane and last > r.after and last < r.through + ${RUN_MAX} and base < r.through and r.after < r.through order by last
  ) whole
) run`;

/** The events of `run` that still exist, in its order. One index scan for all costs much less than one for each. */
export const eventsIn = ({ stream, streamEvent }: Tables): string => `lateral (
  select seq, id, key, hash, version, is_unique, headers, body, hash % (select cardinality(offsets) from ${stream} where name = $1) as part
  from ${streamEvent} where seq = any (run.seqs) order by seq offset 0
) e`;

/**
 * In each statement, `$1` is the name of the stream. Lists are sent as text, which `pg` and postgres.js encode alike.
 */
export class StreamStatements {
  readonly create: string;
  /** For the application's transaction. */
  readonly appendWithin: string;
  /** It also notifies the consumers, if it may. */
  readonly append: string;
  readonly unnumbered: string;
  readonly number: string;
  readonly load: string;
  /** In this and `peekMany`, `$1` is a list of calls. */
  readonly loadMany: string;
  readonly peekMany: string;
  readonly read: string;
  readonly findAfter: string;
  readonly findBefore: string;
  readonly swap: string;
  /** The events and the state that do not fit into the response are null. */
  readonly exchange: string;
  /** Returns the events for each list of ranges in `$2`, until it has read `STREAM_READ_MAX_BYTES`. */
  readonly readEach: string;
  /** Like `exchange`, without waiting for the disk. */
  readonly exchangeLazily: string;
  readonly swapWithin: string;
  readonly trim: string;
  readonly remove: string;
  readonly names: string;
  readonly remind: string;
  readonly forget: string;
  readonly reminders: string;

  constructor(tables: Tables) {
    const { stream, streamEvent, streamRecord, streamPlace, streamKey, streamVersion } = tables;
    const { streamId, streamPending, streamReminder } = tables;
    this.create = `insert into ${stream} (name, offsets) select $1, array_fill(0::bigint, array[$2::int])
where not exists (select from ${stream} where name = $1) on conflict do nothing`;
    // It has no casts, because planning them for every call would cost a large part of a single append.
    const append = `${tables.streamAppend}($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12)`;
    this.appendWithin = `select ${append} as refusal`;
    this.append = `select * from ${tables.streamAnnounce}($1, $13, $14, $15, ${append})`;
    this.unnumbered = `select ${tables.streamUnnumbered}($1, ${NUMBERED_MAX}) as found`;
    this.number = `select ${tables.streamNumber}($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) as done`;
    this.load = `select ${tables.streamLoad}($1::text, $2::text::json, $3) as state`;
    const calls =
      'rows from (json_to_recordset($1::text::json) as (stream text, wanted json)) with ordinality as calls';
    this.loadMany = `select ${tables.streamLoad}(stream, wanted, 0) as state from ${calls} order by ordinality`;
    this.peekMany = `select ${tables.streamRead}(stream, wanted, 0) as found from ${calls} order by ordinality`;
    this.read = `select ${tables.streamRead}($1::text, $2::text::json, $3::int) as found`;
    const keyRows = `select coalesce(positions, array[pos]) as list from ${streamKey} where hash = $2::int and stream = $1`;
    this.findAfter = `select to_json(array(
  select found from (${keyRows} and pos > $3::bigint order by pos limit $4::int) k, unnest(list) found
  where found > $3::bigint limit $4::int))::text as positions`;
    this.findBefore = `select to_json(array(
  select list[n] from (
    (${keyRows} and pos >= $3::bigint order by pos limit 1)
    union all (${keyRows} and pos < $3::bigint order by pos desc limit $4::int) limit $4::int + 1
  ) k, generate_subscripts(list, 1, true) n
  where list[n] < $3::bigint limit $4::int))::text as positions`;
    this.swap = `select write_at::text as at from ${tables.streamSwap}($1::text, $2::text::json)`;
    this.exchange = `select applied_at::text as at,
  case when sum(octet_length(result)) over (partition by applied_at is null rows unbounded preceding) <= ${LOCKED_RESPONSE_MAX_BYTES} then result end as result
from ${tables.streamExchange}($1::text, $2::text::json, $3::text::bigint, $4::text::json, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)`;
    this.readEach = `with recursive given as (select $2::text::json as lists), reads (n, result, size) as (
  select -1, null::text, 0
  union all select n + 1, found, size + coalesce(octet_length(found), 0) from reads, given,
    lateral (select ${tables.streamRead}($1::text, lists -> n + 1, ${STREAM_READ_MAX_BYTES}) as found offset 0) next
  where n + 1 < json_array_length(lists) and size < ${STREAM_READ_MAX_BYTES}
) select n::text as at, result from reads where n >= 0`;
    this.exchangeLazily = `${this.exchange} union all select 'lazy', ${tables.asyncCommit}`;
    const timeout = `'idle_in_transaction_session_timeout'`;
    this.swapWithin = `update ${streamRecord} set version = $5::bigint, value = $6 where stream = $1 and name = $2 and slot = $3::int and version = $4::bigint
returning case when current_setting(${timeout})::interval not between '1ms' and $7::text::interval and $7::text is not null
  then set_config(${timeout}, $7::text, true) end as timeout`;
    const isHeader = `stream = $1 and name = '${STREAM_HEADER}' and slot = 0`;
    const isGuarded = `${tables.lockTimeout} and coalesce((select version from ${streamRecord} where ${isHeader}), 0) = $3::bigint`;
    // Rows are looked up one by one, because a join can scan the whole stream if the statistics are old.
    const deleteFound = (table: string, found: string, source: string = 'old'): string =>
      `delete from ${table} where ctid = any (array(select t.ctid from ${source}, lateral (select ctid from ${table} t where t.stream = $1 and ${found} offset 0) t))`;
    this.trim = `with old as materialized (
  select seq, first + n - 1 as pos, part, others[n] as part_pos, id, key, hash, version, is_unique
  from (select -1 as lane, $2::bigint - ${STREAM_PAGE_MAX} as after, $2::bigint as through where ${isGuarded}) r,
    ${runsIn(tables)}, ${eventsIn(tables)}, array_position(seqs, seq) n
), lanes as (
  select -1 as lane, min(pos) as low, max(pos) as high from old union all select part, min(part_pos), max(part_pos) from old group by part
), places as (${deleteFound(streamPlace, 't.lane = lanes.lane and last between low and high', 'lanes')}),
keys as (${deleteFound(streamKey, 't.hash = old.hash and t.pos = old.pos')}),
shortened as (
  update ${streamKey} set positions = array(select kept from unnest(positions) kept where kept > $2::bigint) where ctid = any (array(
    select t.ctid from (select distinct hash from old) h, lateral (
      select ctid, positions from ${streamKey} where hash = h.hash and stream = $1 and pos > $2::bigint order by pos limit 1) t
    where t.positions[1] <= $2::bigint))
),
ids as (${deleteFound(streamId, 'is_unique and t.id = old.id')}),
versions as (${deleteFound(streamVersion, 'old.version is not null and t.key = old.key and t.version = old.version')})
delete from ${streamEvent} where seq = any (array(select seq from old))`;
    this.remove = `with removed as (delete from ${stream} where name = $1 and head = $2::bigint and ${isGuarded} returning name),
header as (delete from ${streamRecord} where ${isHeader} and exists (select from removed))
select name from removed`;
    // A stream that has only events from `quorate_append()` has no row yet. Each step jumps to the next name.
    this.names = `with recursive pending (name) as (
  select min(stream) from ${streamPending}
  union all select (select min(stream) from ${streamPending} where stream > name) from pending where name is not null
)
select name from ${stream} union select name from pending where name is not null`;
    this.remind = `insert into ${streamReminder} (stream, at_ms) values ($1, $2::bigint) on conflict do nothing`;
    this.forget = `delete from ${streamReminder} where stream = $1 and at_ms = $2::bigint`;
    this.reminders = `select json_build_object('nowMs', ${NOW_MS}, 'earliest', array(
  select json_build_object('stream', stream, 'atMs', at_ms) from ${streamReminder} order by at_ms limit ${STREAM_REMINDERS_MAX}))::text as found`;
  }
}
