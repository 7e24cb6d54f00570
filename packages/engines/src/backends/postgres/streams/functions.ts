/** The functions of event streams. Unlike statements, they keep their plans, also behind a pooler. */
import { STREAM_HEADER, STREAM_PAGE_MAX, STREAM_READ_MAX_BYTES } from '../../../ports/stream-store.ts';
import type { MigrationStep } from '../../sql/migrations.ts';
import { ENDINGS_MAX_LENGTH } from '../../support/queues/ending-lines.ts';
import { LOCKED_RESPONSE_MAX_BYTES } from '../locked-response.ts';
import { internalFunction } from '../migrations/functions.ts';
import { notificationSql, notifiedColumn } from '../notifications.ts';
import { type Tables, tablesIn } from '../schema.ts';
import { eventsIn, NOW_MS, runsIn } from './statements.ts';

/**
 * Each statement is planned once, because planning would cost more than running it. Plans are kept while the tables
 * grow, so they must not scan a table that was empty. A function uses the tables beside it, whatever the caller's
 * `search_path`.
 */
const define = (name: string, signature: string, body: string): MigrationStep =>
  internalFunction({
    name,
    header: `${signature}
  set plan_cache_mode = force_generic_plan set enable_seqscan = off set enable_bitmapscan = off set jit = off`,
    body: `#variable_conflict use_column\n${body}`,
    hasSearchPath: true,
  });

export const streamFunctions = (tables: Tables): MigrationStep[] => [
  define(tables.streamAppend, APPEND_SIGNATURE, APPEND),
  define(tables.streamAnnounce, ANNOUNCE_SIGNATURE, ANNOUNCE),
  define(tables.streamUnnumbered, '(stream_name text, events_max int) returns text stable', UNNUMBERED),
  define(tables.streamNumber, `(stream_name text, ${NUMBER_PARAMETERS}) returns boolean`, NUMBER),
  define(tables.streamLoad, '(stream_name text, selections json, events_max int) returns text stable', LOAD),
  define(tables.streamSwap, '(stream_name text, writes json) returns table (write_at int, write_ranges json)', SWAP),
  define(tables.streamRead, '(stream_name text, ranges json, size_max int) returns text stable', READ),
  define(tables.streamExchange, EXCHANGE_SIGNATURE, EXCHANGE),
];

/**
 * Each list has an element for each event. Ids are separated by spaces. Headers, bodies and fingerprints are
 * separated by `chr(1)`, which JSON text cannot contain. The other lists are array literals. The elements of
 * `unique_list` are true or null, and it is null if all would be. The function parses the lists, because its caller's
 * statement is planned every time.
 */
const APPEND_SIGNATURE = `(
    stream_name text, id_list text, unique_list text, key_list text, hash_list text, header_list text, body_list text,
    request_id text default null, partition_count int default 16, is_versioned boolean default null, expected_version bigint default null,
    fingerprint_list text default null
  ) returns text`;

/** The most events in one pending row. */
const PENDING_MAX = 128;

/**
 * It reads after it has waited for a key, and undoes its ids after a conflict. It returns null, the key's version if
 * that is not the expected one, -1 if the stream is not versioned, or JSON with the used ids and their fingerprints.
 */
const APPEND = `  declare
    ids text[] := string_to_array(id_list, ' ');
    keys text[] := key_list;
    has_versions boolean := exists (select from quorate_stream_version where stream = stream_name);
    new_ids text[];
    is_repeat boolean[];
    first_new bigint := 1;
    versions bigint[];
    refusal text;
    new_seqs bigint[];
    new_hashes int[];
  begin
    if is_versioned and not has_versions then
      select case when not exists (select from quorate_stream_version where stream = stream_name) and (
        exists (select from quorate_stream_place where stream = stream_name) or exists (select from quorate_stream_pending where stream = stream_name)
      ) then -1 end into refusal;
      if refusal is not null then return refusal; end if;
      has_versions := true;
    end if;
    if has_versions then
      -- Locks the keys, so that their events get their sequence numbers in the order of their versions.
      insert into quorate_stream_version select distinct stream_name, key, 0 from unnest(keys) key
        order by key on conflict (stream, key) do update set version = 0 where false;
    end if;
    if request_id is not null then
      if exists (select from quorate_stream_event where append_key = request_id) then first_new := null; end if;
    end if;
    if first_new is not null and unique_list is not null then
      with given as (
        select * from unnest(ids, unique_list::boolean[], string_to_array(fingerprint_list, chr(1), ''))
          with ordinality as given (id, is_unique, fingerprint, n)
      ), added as (
        insert into quorate_stream_id select stream_name, id, fingerprint from given where is_unique order by id
          on conflict do nothing returning id
      )
      select array(table added), array_agg(is_unique is not null and id not in (table added) order by n) into new_ids, is_repeat from given;
      first_new := array_position(is_repeat, false);
      if true = any (is_repeat) then
        select json_agg(array[id, stored]) into refusal
          from unnest(ids, is_repeat, string_to_array(fingerprint_list, chr(1), '')) as given (id, is_known, own),
            lateral (select fingerprint from quorate_stream_id i where stream = stream_name and i.id = given.id offset 0) found (stored)
          where is_known and stored <> own;
      end if;
      if refusal is not null then
        first_new := null;
        delete from quorate_stream_id where stream = stream_name and id = any (new_ids);
      end if;
    end if;
    if has_versions and first_new is not null then
      select array_agg(version order by n) into versions from (
        select n, (select version from quorate_stream_version v where stream = stream_name and v.key = given.key)
          + count(*) filter (where is_repeat[n] is not true) over (partition by key order by n) as version
        from unnest(keys) with ordinality as given (key, n)
      ) counted;
      if versions[first_new] - 1 <> expected_version then
        refusal := versions[first_new] - 1;
        delete from quorate_stream_id where stream = stream_name and id = any (new_ids);
      else
        insert into quorate_stream_version select stream_name, key, max(version)
          from unnest(keys, versions) as given (key, version) group by key
          on conflict (stream, key) do update set version = excluded.version;
      end if;
    end if;
    if has_versions and (first_new is null or refusal is not null or new_ids is not null) then
      delete from quorate_stream_version where stream = stream_name and version = 0 and key = any (keys);
    end if;
    if first_new is null or refusal is not null then return refusal; end if;
    with inserted as (
      insert into quorate_stream_event (stream, append_key, id, is_unique, key, hash, version, headers, body)
      select stream_name, case when n = first_new then request_id end, id, is_unique, key, hash, versions[n], coalesce(headers, ''), body
      from (
        select generate_series(1, cardinality(ids)) as n, unnest(ids) as id, unnest(unique_list::boolean[]) as is_unique,
          unnest(keys) as key, unnest(hash_list::int[]) as hash,
          unnest(string_to_array(header_list, chr(1))) as headers, unnest(string_to_array(body_list, chr(1))) as body
      ) given
      where is_repeat[n] is not true returning seq, hash
    )
    select array_agg(seq), array_agg(hash) into new_seqs, new_hashes from inserted;
    for low in 1 .. cardinality(new_seqs) by ${PENDING_MAX} loop
      insert into quorate_stream_pending values (stream_name, new_seqs[low], ${NOW_MS}, partition_count,
        new_seqs[low : low + ${PENDING_MAX - 1}], new_hashes[low : low + ${PENDING_MAX - 1}]);
    end loop;
    return null;
  end`;

const PENDING_JSON = 'json_build_array(seq, time_ms, partitions, seqs::text, hashes::text)';
const TAIL_JSON = `(select json_build_object('head', head, 'timeMs', time_ms, 'offsets', offsets) from quorate_stream where name = stream_name)`;

/** `own_channel` and `payload` come from `Wakeups.parametersFor`, and `refusal` is the result of `APPEND`. */
const ANNOUNCE_SIGNATURE = `(stream_name text, own_channel text, payload text, topic text, inout refusal text,
    out notified boolean, out news text)`;

/**
 * Notifies the consumers at the commit of an append. `news` is like the result of `UNNUMBERED` for the oldest pending
 * row, so that a consumer can number and claim its events with its first request.
 */
const ANNOUNCE = `  begin
    if refusal is not null then return; end if;
    notified := false;
    if own_channel is null then return; end if;
    select json_build_object('tail', ${TAIL_JSON}, 'pending', json_build_array(${PENDING_JSON}), 'hasMore', false) into news
      from quorate_stream_pending where stream = stream_name order by seq limit 1;
    if length(news) > ${ENDINGS_MAX_LENGTH} then news := null; end if;
    select ${notifiedColumn(tablesIn(undefined), { topic: 'topic', at: 2, payload: notificationSql('payload', 'news') })} into notified;
  end`;

/** Returns the counters, and the oldest pending rows with up to `events_max` events, from one snapshot. */
const UNNUMBERED = `  begin
    return (
      select json_build_object(
        'tail', ${TAIL_JSON},
        'pending', json_agg(${PENDING_JSON} order by seq) filter (where fits),
        'hasMore', count(*) = ${STREAM_PAGE_MAX} or not bool_and(fits))
      from (
        select *, sum(cardinality(seqs)) over (order by seq) <= events_max as fits
        from (select * from quorate_stream_pending where stream = stream_name order by seq limit least(events_max + 1, ${STREAM_PAGE_MAX})) oldest
      ) seen
    );
  end`;

/** It parses its parameters itself, as `APPEND` does. `numbering.ts` has their formats. */
const NUMBER_PARAMETERS = `seen_offsets text, new_offsets text, new_head bigint, new_time_ms bigint, taken_list text, places text,
    key_hashes text, key_lasts text, key_lists text, oldest text`;

/**
 * Replaces the pending rows of `taken_list`, unless they or the counters have changed. So numbering needs no lease.
 *
 * A numbering from a notification has `oldest`, which must be the first pending row. The notification of an earlier
 * row may have been lost, and this one may come from another schema.
 */
const NUMBER = `  declare
    taken bigint[] := taken_list;
  begin
    if oldest is not null then
      if oldest::jsonb is distinct from (select ${PENDING_JSON}::jsonb from quorate_stream_pending where stream = stream_name order by seq limit 1) then
        return false;
      end if;
    end if;
    update quorate_stream set head = new_head, time_ms = new_time_ms, offsets = new_offsets::bigint[]
      where name = stream_name and offsets = seen_offsets::bigint[] and cardinality(taken) = (
        select count(*) from unnest(taken) t (seq), lateral (select from quorate_stream_pending where stream = stream_name and seq = t.seq offset 0) p);
    if not found then return false; end if;
    delete from quorate_stream_pending where ctid = any (array(
      select p.ctid from unnest(taken) t (seq), lateral (select ctid from quorate_stream_pending where stream = stream_name and seq = t.seq offset 0) p));
    insert into quorate_stream_place (stream, lane, last, seqs, others, times)
      select stream_name, * from json_to_recordset(places::json) as given (lane int, last bigint, seqs bigint[], others bigint[], times bigint[]);
    insert into quorate_stream_key (hash, stream, pos, positions)
      select unnest(key_hashes::int[]), stream_name, unnest(key_lasts::bigint[]), unnest(string_to_array(key_lists, ' ', ''))::bigint[];
    return true;
  end`;

/** Returns a `StreamState`. Unless `events_max` is 0, it has the result of `UNNUMBERED` if any row is pending. */
const LOAD = `  begin
    return (
      select json_build_object('nowMs', ${NOW_MS}, 'head', coalesce(head, 0), 'offsets', coalesce(offsets, '{}'),
        'isVersioned', exists (select from quorate_stream_version where stream = stream_name),
        'hasUnsequenced', is_pending,
        'unnumbered', case when is_pending and events_max > 0 then quorate_stream_unnumbered(stream_name, events_max)::json end,
        'records', array(
          select json_build_object('set', set, 'slot', slot, 'version', version, 'value', case when version = known then '' else value end)
          from json_to_recordset(selections) as wanted (set text, slots int[], known bigint), lateral (
            select * from quorate_stream_record where stream = stream_name and name = set and slots is null
            union all
            select r.* from unnest(slots) s (slot), lateral (
              select * from quorate_stream_record where stream = stream_name and name = set and slot = s.slot offset 0) r
            offset 0
          ) found))
      from (select exists (select from quorate_stream_pending where stream = stream_name) as is_pending offset 0) one
        left join quorate_stream on name = stream_name
    );
  end`;

/** Returns the `at` and the `ranges` of the writes that it has applied. */
const SWAP = `  begin
    return query with given as materialized (
      select * from json_to_recordset(writes) as g (at int, set text, slot int, expected bigint, version bigint, value text, ranges json)
    ), locked as materialized (
      select g.*, r.ctid as row_id from given g, lateral (
        select ctid from quorate_stream_record where stream = stream_name and name = g.set and slot = g.slot and version = g.expected
        for update skip locked) r
    ), updated as (
      update quorate_stream_record r set (version, value) = (select version, value from locked where row_id = r.ctid)
      where ctid = any (array(select row_id from locked where value is not null))
    ), deleted as (
      delete from quorate_stream_record where ctid = any (array(select row_id from locked where value is null))
    ), absent as materialized (
      select * from given g where expected = 0
        and not exists (select from quorate_stream_record where stream = stream_name and name = g.set and slot = g.slot offset 0)
    ), inserted as (
      insert into quorate_stream_record (stream, name, slot, version, value)
      select stream_name, set, slot, version, value from absent where value is not null order by set, slot
      on conflict do nothing returning name, slot
    )
    select at, ranges from locked
    union all select at, ranges from absent where value is null or (set collate "C", slot) in (table inserted);
  end`;

/**
 * Returns null, or one text with the runs and a list for each field of the events, which costs the server and the
 * driver much less than a row for each event. `page.ts` parses it.
 *
 * A running total of the sizes would cost a fifth of the read. So `page` leaves out each body that exceeds its equal
 * share of `size_max`, and only those need the total. The last list has them, and ends with the last event that fits.
 */
const READ = `  begin
    return (
      with runs as materialized (
        select lane, run.* from json_to_recordset(ranges) as r (lane int, after bigint, through bigint), ${runsIn(tablesIn(undefined))}
      ), wanted as materialized (
        select sum(cardinality(seqs)) as count, size_max / sum(cardinality(seqs)) as share from runs
      ), page as (
        select count(*) < (select count from wanted) as has_gaps,
          array_agg(seq) as seqs, array_agg(octet_length(body)) as sizes, max(octet_length(body)) as largest,
          array_agg(part) filter (where lane = -1) as parts, string_agg(coalesce(version::text, ''), ',') as versions,
          string_agg(id, ' ') as ids, to_json(array_agg(key)) as keys, string_agg(headers, chr(1)) as headers,
          string_agg(case when octet_length(body) <= (select share from wanted) then body else '' end, chr(1)) as bodies
        from runs run, ${eventsIn(tablesIn(undefined))}
        having count(*) > 0
      )
      select concat_ws(chr(2),
        (select string_agg(format('{%s,%s,%s,%s,%s}', lane, first, case when has_gaps then runs.seqs else '{}' end, others, times), ',') from runs),
        case when has_gaps then seqs else '{}' end, coalesce(parts, '{}'),
        versions, ids, keys, headers, bodies, case when largest > share and size_max > 0 then (
          select string_agg(case when size > share then (select body from quorate_stream_event where seq = sized.seq) else '' end, chr(1))
          from (select *, sum(size) over (rows unbounded preceding) as total from unnest(seqs, sizes) as found (seq, size)) sized
          where total <= size_max or total = size
        ) end)
      from wanted, page
    );
  end`;

/** The pending rows of this many events fit into the response of an exchange, if they come from few appends. */
const EXCHANGE_EVENTS_MAX = 600;

const EXCHANGE_SIGNATURE = `(stream_name text, writes json, header_version bigint, selections json, ${NUMBER_PARAMETERS})
  returns table (applied_at int, result text)`;

/** Returns a row for each write that it has applied, with its events, and then one with the `StreamState`. */
const EXCHANGE = `  declare
    ranges json;
    size int := 0;
  begin
    if taken_list is not null then
      perform quorate_stream_sequence(stream_name, ${NUMBER_PARAMETERS.replace(/ (text|bigint)\b/g, '')});
    end if;
    if header_version = coalesce((select version from quorate_stream_record where stream = stream_name and name = '${STREAM_HEADER}' and slot = 0), 0) then
      for applied_at, ranges in select * from quorate_stream_write(stream_name, writes) loop
        result := case when ranges is not null and size <= ${LOCKED_RESPONSE_MAX_BYTES} then quorate_stream_read(stream_name, ranges, ${STREAM_READ_MAX_BYTES}) end;
        size := size + coalesce(octet_length(result), 0);
        return next;
      end loop;
    end if;
    return query select null::int, quorate_stream_state(stream_name, selections, ${EXCHANGE_EVENTS_MAX});
  end`;
