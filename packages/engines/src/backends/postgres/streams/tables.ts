/**
 * The stored format of event streams, and the function that appends to them.
 *
 * An event's row is never updated. An append also inserts narrow `pending` rows, and locks nothing that other keys
 * share. `sequence` replaces the pending rows that have become visible with `place` and `key` rows, so a transaction
 * that commits late cannot be skipped.
 *
 * A `place` row lists up to {@link RUN_MAX} consecutive events of a lane, and ends at the number `last`. Lane -1 is the
 * whole stream, and its `others` are offsets. Any other lane is a partition, and its `others` are positions.
 */
import { type MigrationStep, unqualified } from '../../sql/migrations.ts';
import { columns, index, table } from '../migrations/steps.ts';
import { quoteLiteral, type Tables } from '../schema.ts';

/** With longer arrays, the server would compress the rows. */
export const RUN_MAX = 64;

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

/** Inserts the places of `events`, which has `stream`, `seq`, `pos`, `part`, `part_pos` and `time_ms`. */
export const insertPlaces = ({ streamPlace }: Tables, events: string): string =>
  `insert into ${streamPlace} (stream, lane, last, seqs, others, times)
  select stream, lane, max(number), array_agg(seq order by number), array_agg(other order by number), array_agg(time_ms order by number)
  from ${events}, lateral (values (-1, pos, part_pos), (part, part_pos, pos)) lanes (lane, number, other)
  group by stream, lane, number / ${RUN_MAX}`;

/** Moves the numbers out of the events' rows, and adds versions, unique ids and reminders. */
export function streamPlaceSchema(tables: Tables): MigrationStep[] {
  const { stream, streamEvent, streamPending, streamKey, streamReminder } = tables;
  return [
    table(
      streamPending,
      `stream text collate "C",
      seq bigint,
      time_ms bigint not null,
      partitions int not null,
      seqs bigint[] not null,
      hashes int[] not null,
      primary key (stream, seq)`,
    ),
    table(
      tables.streamPlace,
      `stream text collate "C",
      lane int,
      last bigint,
      seqs bigint[] not null,
      others bigint[] not null,
      times bigint[] not null,
      primary key (stream, lane, last)`,
    ),
    table(streamKey, 'hash int,\nstream text collate "C",\npos bigint,\nprimary key (hash, stream, pos)'),
    table(
      tables.streamVersion,
      'stream text collate "C",\nkey text collate "C",\nversion bigint not null,\nprimary key (stream, key)',
      { fillfactor: 80 },
    ),
    table(tables.streamId, 'stream text collate "C",\nid text collate "C",\nprimary key (stream, id)'),
    table(streamReminder, 'at_ms bigint,\nstream text collate "C",\nprimary key (at_ms, stream)'),
    columns(
      streamEvent,
      ['version bigint', 'is_unique boolean'],
      `${insertPlaces(tables, `(select * from ${streamEvent} where pos is not null) e`)};
    insert into ${streamKey} (hash, stream, pos) select hash, stream, pos from ${streamEvent} where pos is not null;
    insert into ${streamPending} select stream, seq, time_ms, 16, array[seq], array[hash] from ${streamEvent} where pos is null;
    insert into ${streamReminder} select 0, name from ${stream};
    alter table ${streamEvent} drop column pos, drop column part, drop column part_pos, drop column time_ms;`,
    ),
    appendFunction(tables),
  ];
}

/**
 * It is a function because it must read after it has waited for a key, and must undo its ids after a conflict. It
 * returns null, the key's version if that is not the expected one, or -1 if the stream is not versioned.
 *
 * Bodies are passed separately, because PostgreSQL cannot extract a field from JSON that contains `\u0000`. Its plans
 * are kept while the tables grow, so they must not scan a table that was empty.
 */
const appendFunction = ({ streamAppend }: Tables): MigrationStep => ({
  sql: `create or replace function ${streamAppend}(
    stream_name text, events json, bodies json, request_id text default null, partition_count int default 16,
    is_versioned boolean default null, expected_version bigint default null
  ) returns bigint language plpgsql set enable_seqscan = off set jit = off as $append$
  declare
    has_versions boolean;
    new_ids text[];
    first_new bigint := 1;
    versions bigint[];
    refusal bigint;
  begin
    select versioned, case when is_versioned and not versioned then case
        when exists (select from quorate_stream_place where stream = stream_name)
          or exists (select from quorate_stream_pending where stream = stream_name) then -1 end end
      into has_versions, refusal
      from (select exists (select from quorate_stream_version where stream = stream_name) as versioned offset 0) v;
    if refusal is not null then return refusal; end if;
    has_versions := has_versions or is_versioned is true;
    if has_versions then
      -- Locks the keys, so that their events get their sequence numbers in the order of their versions.
      insert into quorate_stream_version select distinct stream_name, key, 0 from json_to_recordset(events) as given (key text)
        order by key on conflict (stream, key) do update set version = 0 where false;
    end if;
    if request_id is not null then
      if exists (select from quorate_stream_event where append_id = request_id) then first_new := null; end if;
    end if;
    if first_new is not null and strpos(events::text, '"isUnique"') > 0 then
      with given as (
        select * from rows from (json_to_recordset(events) as (id text, "isUnique" boolean)) with ordinality
      ), added as (
        insert into quorate_stream_id select stream_name, id from given where "isUnique" order by id on conflict do nothing returning id
      )
      select array(table added), min(ordinality) into new_ids, first_new from given where "isUnique" is not true or id in (table added);
    end if;
    if has_versions and first_new is not null then
      select array_agg(version order by ordinality) into versions from (
        select ordinality, (select version from quorate_stream_version v where stream = stream_name and v.key = given.key)
          + count(*) filter (where "isUnique" is not true or id in (select unnest(new_ids))) over (partition by key order by ordinality) as version
        from rows from (json_to_recordset(events) as (id text, "isUnique" boolean, key text)) with ordinality as given
      ) counted;
      if versions[first_new] - 1 <> expected_version then
        refusal := versions[first_new] - 1;
        delete from quorate_stream_id where stream = stream_name and id = any (new_ids);
      else
        insert into quorate_stream_version select stream_name, key, max(versions[ordinality])
          from rows from (json_to_recordset(events) as (key text)) with ordinality group by key
          on conflict (stream, key) do update set version = excluded.version;
      end if;
    end if;
    if has_versions and (first_new is null or refusal is not null or new_ids is not null) then
      delete from quorate_stream_version where stream = stream_name and version = 0
        and key = any (array(select key from json_to_recordset(events) as given (key text)));
    end if;
    if first_new is null or refusal is not null then return refusal; end if;
    with inserted as (
      insert into quorate_stream_event (stream, append_id, id, is_unique, key, hash, version, headers, body)
      select stream_name, case when n = first_new then request_id end, id, is_unique, key, hash, versions[n], headers, body::text
      from rows from (json_to_recordset(events) as (id text, "isUnique" boolean, key text, hash int, headers text), json_array_elements(bodies))
        with ordinality as given (id, is_unique, key, hash, headers, body, n)
      where is_unique is not true or id in (select unnest(new_ids)) order by n returning seq, hash
    )
    insert into quorate_stream_pending
    select stream_name, min(seq), floor(extract(epoch from clock_timestamp()) * 1000), partition_count, array_agg(seq), array_agg(hash)
    from (select *, row_number() over (order by seq) as n from inserted) numbered group by (n - 1) / 100;
    return null;
  end $append$;
  -- It uses the tables beside it, whatever the caller's search_path.
  execute (select format('alter function %s set search_path = %s, pg_temp', oid::regprocedure, pronamespace::regnamespace)
    from pg_proc where oid = to_regproc(${quoteLiteral(streamAppend)}));`,
});
