/** The statements of event streams. `tables.ts` has the stored format. */
import { STREAM_HEADER, STREAM_PAGE_MAX, STREAM_REMINDERS_MAX } from '../../../ports/stream-store.ts';
import type { Tables } from '../schema.ts';
import { RUN_MAX } from './tables.ts';

const NOW_MS = 'floor(extract(epoch from clock_timestamp()) * 1000)::bigint';

/** The order makes the planner use the index, even if its statistics say that such rows are common. */
export const unsequenced = ({ streamPending }: Tables, name: string, columns: string, limit: number): string =>
  `select ${columns} from ${streamPending} where stream = ${name} order by seq limit ${limit}`;

/**
 * The events of the range `r`, which has a `lane`, and goes from `after` through `through`. Each step is a lateral
 * subquery with a limit, so that the plan and its cost do not depend on statistics.
 */
export const eventsIn = ({ stream, streamPlace, streamEvent }: Tables, limit: string): string => `lateral (
  select seqs[n] as seq, times[n] as time_ms,
    case lane when -1 then last - size + n else others[n] end as pos, case lane when -1 then others[n] else last - size + n end as part_pos
  from (
    select *, cardinality(seqs) as size from ${streamPlace}
    where stream = $1 and lane = r.lane and last > r.after and last < r.through + ${RUN_MAX} order by last
  ) run, generate_series(greatest(1, r.after + 1 - last + size)::int, least(size, r.through - last + size)::int) n limit ${limit}
) p, lateral (
  select id, key, hash, version, is_unique, headers, body, hash % (select cardinality(offsets) from ${stream} where name = $1) as part
  from ${streamEvent} where seq = p.seq limit 1
) e`;

/**
 * In each statement, `$1` is the name of the stream. Lists are sent as JSON, which `pg` and postgres.js encode alike.
 */
export class StreamStatements {
  readonly create: string;
  readonly append: string;
  readonly sequence: string;
  readonly load: string;
  /** `$2` and `$3` are the number of ranges and the longest one's limit. A body is empty if it is larger than `$5`. */
  readonly read: string;
  readonly findAfter: string;
  readonly findBefore: string;
  readonly swap: string;
  /** Like `swap`, without waiting for the disk. */
  readonly swapLazily: string;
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
    this.append = `select ${tables.streamAppend}($1::text, $2::text::json, $3::text::json, $4::text, $5::int, $6::text::boolean, $7::text::bigint)::text as refusal`;
    this.sequence = `select ${tables.streamSequence}($1::text) as more`;
    this.load = `select json_build_object('nowMs', ${NOW_MS}, 'head', coalesce(head, 0), 'offsets', coalesce(offsets, '{}'),
  'isVersioned', (select 1 from ${streamVersion} where stream = $1 order by key limit 1) is not null,
  'hasUnsequenced', (${unsequenced(tables, '$1', '1', 1)}) is not null,
  'records', array(
    select json_build_object('set', set, 'slot', slot, 'version', version, 'value', case when version = known then '' else value end)
    from json_to_recordset($2::text::json) as wanted (set text, slots int[], known bigint), lateral (
      select * from ${streamRecord} r where stream = $1 and r.name = set and slots is null
      union all select * from ${streamRecord} r where stream = $1 and r.name = set and slot = any (slots) limit 257
    ) found)
)::text as state from (select) one left join ${stream} on name = $1`;
    this.read = `select * from ${tables.streamRead}($1::text, $2::int, $3::int, $4::text, $5::int)`;
    const find = (direction: string): string => `select to_json(array(
  select pos from ${streamKey} where hash = $2::int and stream = $1 and pos ${direction} limit $4::int))::text as positions`;
    this.findAfter = find('> $3::bigint order by pos');
    this.findBefore = find('< $3::bigint order by pos desc');
    const isGiven = 'r.stream = $1 and r.name = g.set and r.slot = g.slot';
    this.swap = `with given as materialized (
  select * from json_to_recordset($2::text::json) as g (set text, slot int, expected bigint, version bigint, value text) limit $3::int
), locked as materialized (
  select g.* from given g, lateral (select from ${streamRecord} r where ${isGiven} and r.version = g.expected for update skip locked) found
), updated as (
  update ${streamRecord} r set version = g.version, value = g.value from locked g where ${isGiven} and g.value is not null
), deleted as (
  delete from ${streamRecord} r using locked g where ${isGiven} and g.value is null
), absent as materialized (
  select * from given g where expected = 0 and not exists (select from ${streamRecord} r where ${isGiven} offset 0)
), inserted as (
  insert into ${streamRecord} (stream, name, slot, version, value)
  select $1, set, slot, version, value from absent where value is not null order by set, slot on conflict do nothing returning name, slot
)
select set, slot::text from locked union all select set, slot::text from absent where value is null union all select name collate "default", slot::text from inserted`;
    this.swapLazily = `${this.swap} union all select ${tables.asyncCommit}, ''`;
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
  select seq, pos, part, part_pos, id, key, hash, version, is_unique
  from (select -1 as lane, $2::bigint - ${STREAM_PAGE_MAX} as after, $2::bigint as through where ${isGuarded}) r, ${eventsIn(tables, String(STREAM_PAGE_MAX))}
), lanes as (
  select -1 as lane, min(pos) as low, max(pos) as high from old union all select part, min(part_pos), max(part_pos) from old group by part
), places as (${deleteFound(streamPlace, 't.lane = lanes.lane and last between low and high', 'lanes')}),
keys as (${deleteFound(streamKey, 't.hash = old.hash and t.pos = old.pos')}),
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
