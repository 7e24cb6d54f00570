/** The functions of event streams. Unlike statements, they keep their plans, also behind a pooler. */
import { STREAM_PAGE_MAX } from '../../../ports/stream-store.ts';
import type { MigrationStep } from '../../sql/migrations.ts';
import { quoteLiteral, type Tables, tablesIn } from '../schema.ts';
import { eventsIn, unsequenced } from './statements.ts';
import { insertPlaces } from './tables.ts';

/**
 * Plans are kept while the tables grow, so they must not scan a table that was empty. A function has its caller's
 * privileges, and uses the tables beside it, whatever the caller's `search_path`.
 */
const define = (name: string, signature: string, body: string): MigrationStep => ({
  sql: `create or replace function ${name}${signature}
  language plpgsql set enable_seqscan = off set jit = off as $body$
${body} $body$;
  execute (select format('alter function %s set search_path = %s, pg_temp', oid::regprocedure, pronamespace::regnamespace)
    from pg_proc where oid = to_regproc(${quoteLiteral(name)}));`,
});

export const streamFunctions = ({ streamAppend, streamSequence, streamRead }: Tables): MigrationStep[] => [
  define(streamAppend, APPEND_SIGNATURE, APPEND),
  define(streamSequence, '(text, out has_more boolean)', `begin ${sequence(tablesIn(undefined))}; end`),
  define(
    streamRead,
    READ_SIGNATURE,
    `#variable_conflict use_column\nbegin return query ${read(tablesIn(undefined))}; end`,
  ),
];

const APPEND_SIGNATURE = `(
    stream_name text, events json, bodies json, request_id text default null, partition_count int default 16,
    is_versioned boolean default null, expected_version bigint default null
  ) returns bigint`;

/**
 * It reads after it has waited for a key, and undoes its ids after a conflict. It returns null, the key's version if
 * that is not the expected one, or -1 if the stream is not versioned.
 *
 * Bodies are passed separately, because PostgreSQL cannot extract a field from JSON that contains `\u0000`.
 */
const APPEND = `  declare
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
  end`;

/** It takes effect only if the counter still has the value in its snapshot, so it needs no lease. */
function sequence(tables: Tables): string {
  const { stream, streamKey, streamPending } = tables;
  return `with tail as materialized (select head, time_ms, offsets from ${stream} where name = $1),
seen as materialized (
  select *, sum(cardinality(seqs)) over (order by seq) <= ${STREAM_PAGE_MAX} as fits from (${unsequenced(tables, '$1', '*', STREAM_PAGE_MAX)}) p
), created as (
  insert into ${stream} (name, offsets) select $1, array_fill(0::bigint, array[partitions]) from seen
  where not exists (select from tail) order by seq limit 1 on conflict do nothing
), fresh as materialized (
  select stream, e.seq, hash, part, head + row_number() over w as pos,
    offsets[part + 1] + row_number() over (partition by part order by e.seq) as part_pos, greatest(tail.time_ms, max(seen.time_ms) over w) as time_ms
  from tail, seen, unnest(seqs, hashes) e (seq, hash), lateral (select hash % cardinality(offsets) as part) p
  where fits window w as (order by e.seq)
), advanced as (
  update ${stream} set head = (select max(pos) from fresh), time_ms = (select max(time_ms) from fresh), offsets = array(
    select max(o) from (select o, i from unnest(offsets) with ordinality u (o, i) union all select part_pos, part + 1 from fresh) a group by i order by i)
  where name = $1 and head = (select head from tail) and exists (select from fresh) returning 1
), placed as (
  ${insertPlaces(tables, '(select * from fresh where exists (select from advanced)) f')}
), keyed as (
  insert into ${streamKey} (hash, stream, pos) select hash, stream, pos from fresh where exists (select from advanced)
), taken as (
  delete from ${streamPending} where stream = $1 and seq = any (array(select seq from seen where fits)) and exists (select from advanced)
)
select count(*) > 0 and (count(*) = ${STREAM_PAGE_MAX} or not bool_and(fits) or not exists (select from advanced)) into has_more from seen`;
}

const READ_SIGNATURE = `(text, int, int, text, int) returns table (
    positions text, partitions text, offsets text, times text, versions text, sizes text, ids text, keys text, headers text, bodies text
  ) stable`;

/**
 * One row with a list in each column costs the server and the driver much less than a row for each event. JSON text
 * cannot contain the separator.
 */
const read = (tables: Tables): string =>
  `select array_agg(pos)::text as positions, array_agg(part)::text as partitions, array_agg(part_pos)::text as offsets,
  array_agg(time_ms)::text as times, array_agg(coalesce(version, 0))::text as versions, array_agg(octet_length(body))::text as sizes,
  string_agg(id, ' ') as ids, to_json(array_agg(key))::text as keys, string_agg(headers, chr(1)) as headers,
  string_agg(case when octet_length(body) <= $5::int then body else '' end, chr(1)) as bodies
from (select * from json_to_recordset($4::text::json) as given (lane int, after bigint, through bigint) limit $2::int) r, ${eventsIn(tables, '$3::int')}`;
