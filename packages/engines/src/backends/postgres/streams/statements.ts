/**
 * The tables and statements of event streams. Producers insert rows without a position, and lock nothing that they
 * share. `sequence` numbers the rows that have become visible, so a transaction that commits late cannot be skipped.
 */
import { STREAM_PAGE_MAX } from '../../../ports/stream-store.ts';
import { type MigrationStep, unqualified } from '../../sql/migrations.ts';
import { countFitting } from '../bounded-read.ts';
import { index, table } from '../migrations/steps.ts';
import type { Tables } from '../schema.ts';

export const streamSchema = ({ stream, streamEvent, streamRecord }: Tables): MigrationStep[] => [
  table(
    stream,
    `name text collate "C" primary key,
    head bigint not null default 0,
    time_ms bigint not null default 0,
    offsets bigint[] not null`,
    { fillfactor: 50 },
  ),
  table(
    streamEvent,
    `seq bigint generated always as identity primary key,
    pos bigint,
    part_pos bigint,
    time_ms bigint not null default floor(extract(epoch from clock_timestamp()) * 1000),
    hash int not null,
    part smallint,
    stream text collate "C" not null,
    append_id text collate "C",
    id text not null,
    key text not null,
    headers text not null,
    body text not null`,
  ),
  {
    sql: '-- The table has created the sequence of its identity column.',
    creates: `${unqualified(streamEvent)}_seq_seq`,
  },
  index('quorate_stream_event_new', streamEvent, '(stream, seq) where pos is null'),
  index('quorate_stream_event_pos', streamEvent, '(stream, pos) where pos is not null'),
  index('quorate_stream_event_part', streamEvent, '(stream, part, part_pos) where part is not null'),
  index('quorate_stream_event_append', streamEvent, '(append_id) where append_id is not null', true),
  table(
    streamRecord,
    `stream text collate "C",
    name text collate "C",
    slot int,
    version bigint not null,
    value text not null,
    primary key (stream, name, slot)`,
    { fillfactor: 50 },
  ),
];

/** The order makes the planner use the index, even if its statistics say that such rows are common. */
export const unsequenced = ({ streamEvent }: Tables, name: string, columns: string, limit: number): string =>
  `select ${columns} from ${streamEvent} where stream = ${name} and pos is null order by seq limit ${limit}`;

/**
 * In each statement, `$1` is the name of the stream. Lists are sent as JSON, which `pg` and postgres.js encode alike.
 */
export class StreamStatements {
  readonly create: string;
  readonly appendOne: string;
  readonly append: string;
  readonly sequence: string;
  readonly load: string;
  readonly swap: string;
  /** Like `swap`, without waiting for the disk. */
  readonly swapLazily: string;
  readonly swapWithin: string;
  readonly trim: string;
  readonly names: string;
  readonly #events: string;

  constructor(tables: Tables) {
    const { stream, streamEvent, streamRecord } = tables;
    this.#events = streamEvent;
    this.create = `insert into ${stream} (name, offsets) select $1, array_fill(0::bigint, array[$2::int])
where not exists (select from ${stream} where name = $1) on conflict do nothing`;
    const insert = `insert into ${streamEvent} (stream, append_id, id, key, hash, headers, body)`;
    this.appendOne = `${insert} values ($1, null, $2, $3, $4::int, $5, $6)`;
    // Bodies are sent separately, because PostgreSQL cannot extract a field from JSON that contains `\u0000`.
    this.append = `${insert}
select $1, case when n = 1 then $2::text end, id, key, hash, headers, body::text
from rows from (json_to_recordset($3::text::json) as (id text, key text, hash int, headers text), json_array_elements($4::text::json))
  with ordinality as given (id, key, hash, headers, body, n)
where $2::text is null or (select 1 from ${streamEvent} where append_id = $2::text order by append_id limit 1) is null order by n`;
    // It takes effect only if the counter still has the value in its snapshot, so it needs no lease. The places are
    // looked up in one JSON object, because a join can compare every event with every place if the statistics are old.
    this.sequence = `with tail as materialized (select head, time_ms, offsets from ${stream} where name = $1),
fresh as materialized (
  select seq, time_ms, hash % (select cardinality(offsets) from tail) as part
  from (${unsequenced(tables, '$1', 'seq, time_ms, hash', STREAM_PAGE_MAX)}) f where exists (select from tail)
), advanced as (
  update ${stream} set head = head + (select count(*) from fresh), time_ms = greatest(time_ms, (select max(time_ms) from fresh)),
    offsets = array(select o + (select count(*) from fresh where part = i - 1) from unnest(offsets) with ordinality u (o, i) order by i)
  where name = $1 and head = (select head from tail) and exists (select from fresh) returning 1
), places as materialized (
  select jsonb_object_agg(seq, place) as by_seq from (
    select seq, array[head + row_number() over (order by seq), part, offsets[part + 1] + row_number() over (partition by part order by seq),
      greatest(tail.time_ms, max(fresh.time_ms) over (order by seq))] as place from fresh, tail
  ) p
), numbered as (
  update ${streamEvent} e set (pos, part, part_pos, time_ms) = (
    select (p -> 0)::bigint, (p -> 1)::smallint, (p -> 2)::bigint, (p -> 3)::bigint
    from (select (select by_seq from places) -> e.seq::text as p offset 0) found
  ) where seq = any (array(select seq from fresh)) and exists (select from advanced)
)
select count(*) = ${STREAM_PAGE_MAX} or (count(*) > 0 and not exists (select from advanced)) as more from fresh`;
    this.load = `select json_build_object('nowMs', floor(extract(epoch from clock_timestamp()) * 1000)::bigint, 'head', head, 'offsets', offsets,
  'hasUnsequenced', (${unsequenced(tables, '$1', '1', 1)}) is not null,
  'records', array(select json_build_object('set', r.name, 'slot', slot, 'version', version, 'value', value) from ${streamRecord} r
    where stream = $1 and r.name = any (array(select json_array_elements_text($2::text::json))))
)::text as state from ${stream} where name = $1`;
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
    this.trim = `delete from ${streamEvent} where ${tables.lockTimeout} and stream = $1 and pos > $2::bigint - ${STREAM_PAGE_MAX} and pos <= $2::bigint`;
    this.names = `select name from ${stream}`;
  }

  /**
   * Returns a range as one row with a list in each column, which costs the server and the driver much less than a row
   * for each event. `$2` and `$3` are the ends of the range.
   *
   * - `none`: the bodies are empty.
   * - `small`: a body is empty if it is larger than `$4`.
   * - `fitting`: the range ends when its bodies exceed `$4`.
   */
  read(partition: number | undefined, bodies: 'none' | 'small' | 'fitting'): string {
    const number = partition === undefined ? 'pos' : 'part_pos';
    const found = `select pos, part, part_pos, time_ms, id, key, headers, body from ${this.#events}
  where stream = $1 ${partition === undefined ? '' : `and part = ${partition}`} and ${number} > $2::bigint and ${number} <= $3::bigint
  order by ${number} limit ${STREAM_PAGE_MAX}`;
    const body = {
      none: "''",
      small: "case when octet_length(body) <= $4::bigint then body else '' end",
      fitting: 'body',
    }[bodies];
    // JSON text cannot contain the separator.
    const select = `select array_agg(pos)::text as positions, array_agg(part)::text as partitions, array_agg(part_pos)::text as offsets,
  array_agg(time_ms)::text as times, string_agg(id, ' ') as ids, to_json(array_agg(key))::text as keys,
  string_agg(headers, chr(1)) as headers, string_agg(${body}, chr(1)) as bodies`;
    if (bodies !== 'fitting') return `${select} from (${found}) f`;
    return `with found as materialized (${found})
${select} from (select * from found order by pos limit (${countFitting('$4::bigint')})) f`;
  }
}
