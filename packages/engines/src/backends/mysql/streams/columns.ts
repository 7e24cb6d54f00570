/**
 * The tables of event streams. A mark of the kind `key` has the version of a key. One of the kind `id` has the id of a
 * unique event, with version 1 and its fingerprint. An event's `partitions` creates its stream if that is missing.
 */
export const STREAM_COLUMNS = {
  stream: 'name varbinary(600) primary key, last bigint not null, last_ms bigint not null, part_ends blob not null',
  streamEvent: `seq bigint primary key auto_increment, stream varbinary(600) not null, pos bigint, part smallint, part_pos bigint,
    time_ms bigint not null, hash int not null, append_key varbinary(24), id varbinary(24) not null,
    event_key varbinary(600) not null, headers mediumblob not null, body longblob not null,
    index by_pos (stream, pos), index by_part (stream, part, part_pos), unique index by_append (append_key)`,
  streamRecord: `stream varbinary(600), name varbinary(600), slot int, version bigint not null, value mediumblob not null,
    primary key (stream, name, slot)`,
  streamMark: `stream varbinary(600), kind varbinary(3), name varbinary(600), version bigint not null,
    primary key (stream, kind, name)`,
  streamReminder: 'at_ms bigint, stream varbinary(600), primary key (at_ms, stream)',
} as const;

/** Version 9 makes these changes together with adding the column `version`. */
export const STREAM_EVENT_CHANGES: readonly string[] = [
  'add is_unique tinyint not null default 0',
  'add partitions smallint not null default 16',
  'modify id varbinary(128) not null',
  'add index by_hash (hash, stream, pos)',
];
