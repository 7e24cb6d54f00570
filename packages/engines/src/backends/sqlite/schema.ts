/** Quorate's tables. Times are in milliseconds since the Unix epoch. */
import { admittedSchema, creatingSteps, type Migration, type MigrationStep, versionRows } from '../sql/migrations.ts';
import type { Sql } from './driver/connection.ts';

const table = (name: string, columns: string, options = ''): MigrationStep => ({
  creates: `quorate_${name}`,
  sql: `create table if not exists quorate_${name} (${columns})${options}`,
});

/** For small rows, which are stored in the primary key's own tree. */
const keyedTable = (name: string, columns: string): MigrationStep => table(name, columns, ' without rowid');

const index = (on: string, name: string, definition: string, kind = 'index'): MigrationStep => ({
  creates: `quorate_${on}_${name}`,
  sql: `create ${kind} if not exists quorate_${on}_${name} on quorate_${on} ${definition}`,
});

const KV_ENTRY = 'version integer not null, encoding integer not null, expires integer, value blob not null';

const MIGRATIONS: readonly Migration[] = [
  {
    version: 1,
    steps: [
      keyedTable('counter', 'name text primary key, value integer not null'),
      keyedTable(
        'lease',
        'name text primary key, attempt text not null, token integer not null, since integer not null, renewed integer not null, ttl real not null',
      ),
      table('record', 'key text primary key, revision integer not null, expires integer, value blob not null'),
      index('record', 'expiry', '(expires) where expires is not null'),
      table('log', 'name text not null, position integer not null, entry blob not null, primary key (name, position)'),
      keyedTable(
        'meter',
        'name text not null, kind text not null, until real not null, state text, primary key (name, kind)',
      ),
      index('meter', 'until', '(until)'),
      keyedTable(
        'quota',
        'name text not null, total integer not null, amount integer not null, at integer not null, primary key (name, total)',
      ),
      table(
        'outbox',
        'position integer primary key autoincrement, name text not null, id text not null, key text not null, sent integer not null, holds integer not null default 0, why text, body text not null',
      ),
      index('outbox', 'order', '(name, position)'),
      index('outbox', 'dead', '(name, key) where why is not null'),
      keyedTable(
        'actor_shard',
        'name text not null, shard integer not null, generation integer not null, sequence integer not null, primary key (name, shard)',
      ),
      table(
        'actor',
        'name text not null, key text not null, shard integer not null, due integer, value text not null, primary key (name, key, shard)',
      ),
      index('actor', 'due', '(name, shard, due) where due is not null'),
      table(
        'job',
        'seq integer primary key, queue text not null, id text not null, stage text not null, turn text, dedupe text, record text not null, result text',
      ),
      index('job', 'id', '(id, queue)', 'unique index'),
      index('job', 'stage', '(queue, stage)'),
      index('job', 'turn', '(queue, turn) where turn is not null'),
      index('job', 'dedupe', '(queue, dedupe) where dedupe is not null'),
      table('job_data', 'seq integer primary key, data text not null'),
      table(
        'job_list',
        'seq integer not null, list text not null, position integer not null, record text not null, primary key (seq, list, position)',
      ),
      keyedTable('paused', 'queue text primary key'),
      keyedTable('stream', 'name text primary key, tail text not null'),
      table(
        'stream_event',
        'stream text not null, position integer not null, part integer not null, part_pos integer not null, time integer not null, append_id text, id text not null, key text not null, headers text not null, body text not null, primary key (stream, position)',
      ),
      index('stream_event', 'part', '(stream, part, part_pos)'),
      index('stream_event', 'append', '(append_id) where append_id is not null'),
      keyedTable(
        'stream_record',
        'stream text not null, name text not null, slot integer not null, version integer not null, value text not null, primary key (stream, name, slot)',
      ),
      keyedTable(
        'stream_key',
        'stream text not null, key text not null, position integer not null, primary key (stream, key, position)',
      ),
      keyedTable(
        'stream_version',
        'stream text not null, position integer not null, version integer not null, primary key (stream, position)',
      ),
      keyedTable(
        'stream_id',
        'stream text not null, id text not null, position integer not null, primary key (stream, id)',
      ),
      keyedTable('stream_reminder', 'at integer not null, stream text not null, primary key (at, stream)'),
      table('kv', `key blob primary key, ${KV_ENTRY}`),
      index('kv', 'expiry', '(expires) where expires is not null'),
      table('kv_history', `ended integer not null, key blob not null, ${KV_ENTRY}`),
      index('kv_history', 'ended', '(ended, key)'),
      keyedTable('kv_pin', 'version integer primary key, until integer not null'),
    ],
  },
  { version: 2, steps: [keyedTable('job_term', 'queue text not null, key text not null, primary key (queue, key)')] },
  // A script that can be rerun cannot add a column, so `quorate_migration` gets a second table.
  { version: 3, steps: [table('migration_writer', 'version integer primary key, oldest_writer integer not null')] },
  {
    version: 4,
    steps: [
      keyedTable(
        'stream_fingerprint',
        'stream text not null, position integer not null, fingerprint text not null, primary key (stream, position)',
      ),
    ],
  },
];

/** `pragma user_version` belongs to the application, so the version has a table. Files of version 1 may lack it. */
const VERSIONS: Migration = { version: 0, steps: [table('migration', 'version integer primary key')] };
const RECORD_VERSION = [
  `insert or ignore into quorate_migration_writer (version, oldest_writer) values ${versionRows(MIGRATIONS)}`,
  `insert or ignore into quorate_migration (version) values (${MIGRATIONS.length})`,
];

/** Version 1 did not index the delayed jobs of unordered keys. The fields are those of `queues/job-record.ts`. */
const INDEX_IDLE_JOBS = `update quorate_job set turn = 'idle/' || lower(hex(json_extract(record, '$[15]'))) || '/' || json_extract(record, '$[1]')
  where turn is null and stage glob 'delayed/*' and case when json_valid(record) then json_extract(record, '$[15]') end is not null`;

/** Before version 4, dead letters were not indexed by key. */
const INDEX_DEAD_JOBS = `update quorate_job set dedupe = '#' || lower(hex(json_extract(record, '$[15]'))) || '/' || json_extract(record, '$[1]')
  where dedupe is null and stage glob 'dead/*' and case when json_valid(record) then json_extract(record, '$[15]') end is not null`;

/** Lets the streams of an earlier release expire even if nobody uses them. */
const REMIND_OF_STREAMS =
  'insert or ignore into quorate_stream_reminder (at, stream) select 0, name from quorate_stream';

/** Indexes the events of an earlier release by key. The fields of `tail` are those of `streams.ts`. */
const INDEX_STREAM_KEYS = [
  'insert or ignore into quorate_stream_key select stream, key, position from quorate_stream_event order by 1, 2, 3',
  `update quorate_stream set tail = json_set(tail, '$.indexed',
  (select coalesce(max(position), 0) from quorate_stream_key where stream = name)) where json_valid(tail)`,
];

const STEPS = creatingSteps([VERSIONS, ...MIGRATIONS]);

export const MIGRATION_SCRIPT: string = [
  ...STEPS.map(({ sql }) => sql),
  INDEX_IDLE_JOBS,
  INDEX_DEAD_JOBS,
  REMIND_OF_STREAMS,
  ...INDEX_STREAM_KEYS,
  ...RECORD_VERSION,
]
  .map((sql) => `${sql};\n`)
  .join('');

export function checkedVersion(sql: Sql): number {
  const [row] = sql.all<{ version: number | null }>('select max(version) as version from quorate_migration');
  const version = Number(row?.version ?? 0);
  if (version <= MIGRATIONS.length) return version;
  const [writer] = sql.all<object>('select oldest_writer from quorate_migration_writer where version = ?', version);
  return admittedSchema('SQLite', { version, ...writer }, MIGRATIONS).version;
}

/** Creates what is missing. It writes nothing if the schema is complete. */
export function migrate(sql: Sql): void {
  const rows = sql.all<{ name: string }>("select name from sqlite_master where name glob 'quorate_*'");
  const existing = new Set(rows.map(({ name }) => name));
  const version = existing.has('quorate_migration') ? checkedVersion(sql) : 0;
  for (const step of STEPS) if (!existing.has(step.creates)) sql.run(step.sql);
  if (version < 2) sql.run(INDEX_IDLE_JOBS);
  if (version < 4) sql.run(INDEX_DEAD_JOBS);
  if (!existing.has('quorate_stream_reminder')) sql.run(REMIND_OF_STREAMS);
  if (!existing.has('quorate_stream_key')) for (const statement of INDEX_STREAM_KEYS) sql.run(statement);
  if (version < MIGRATIONS.length) for (const statement of RECORD_VERSION) sql.run(statement);
}
