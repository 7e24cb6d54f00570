/**
 * The stored format of event streams.
 *
 * An event's row is never updated. An append also inserts narrow `pending` rows, and locks nothing that other keys
 * share. `sequence` replaces the pending rows that have become visible with `place` and `key` rows, so a transaction
 * that commits late cannot be skipped.
 *
 * A `place` row lists up to {@link RUN_MAX} consecutive events of a lane, and ends at the number `last`. Lane -1 is the
 * whole stream, and its `others` are offsets. Any other lane is a partition, and its `others` are positions.
 * Invariant: the `seqs` of a row ascend, so an index scan returns its events in their order.
 *
 * A `key` row lists as many consecutive `positions` of one hash, and ends at `pos`. With only that one, it has no list.
 */
import type { MigrationStep } from '../../sql/migrations.ts';
import { columns, identitySequence, index, table } from '../migrations/steps.ts';
import type { Tables } from '../schema.ts';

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
    append_key text collate "C",
    id text not null,
    key text not null,
    headers text not null,
    body text not null`,
  ),
  identitySequence(streamEvent),
  index('quorate_stream_event_append', streamEvent, '(append_key) where append_key is not null', true),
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
    table(
      streamKey,
      'hash int,\nstream text collate "C",\npos bigint,\npositions bigint[],\nprimary key (hash, stream, pos)',
    ),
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
      `insert into ${tables.streamPlace} (stream, lane, last, seqs, others, times)
      select stream, lane, max(number), array_agg(seq order by number), array_agg(other order by number), array_agg(time_ms order by number)
      from (
        select *, count(*) filter (where is_late) over (partition by stream, lane order by number) as late_count from (
          select stream, lane, number, other, seq, time_ms, seq < lag(seq) over (partition by stream, lane order by number) as is_late
          from ${streamEvent}, lateral (values (-1, pos, part_pos), (part, part_pos, pos)) lanes (lane, number, other) where pos is not null
        ) numbered
      ) counted group by stream, lane, late_count, number / ${RUN_MAX};
    insert into ${streamKey} (hash, stream, pos) select hash, stream, pos from ${streamEvent} where pos is not null;
    insert into ${streamPending} select stream, seq, time_ms, 16, array[seq], array[hash] from ${streamEvent} where pos is null;
    insert into ${streamReminder} select 0, name from ${stream};
    alter table ${streamEvent} drop column pos, drop column part, drop column part_pos, drop column time_ms;`,
    ),
  ];
}
