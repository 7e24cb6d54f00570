/** The versions of the MySQL schema. {@link Migration} has the rules for adding one. */

import { firstColumn, type Migration, type MigrationStep, unqualified } from '../../sql/migrations.ts';
import { ACTOR_COLUMNS } from '../actors.ts';
import { ALL, withoutSafeUpdates, withoutTimeout } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { STREAM_COLUMNS, STREAM_EVENT_CHANGES } from '../streams/columns.ts';

/** The first of `columns` must belong to the primary key. */
const table = (name: string, columns: string): MigrationStep => ({
  sql: `create table if not exists ${name} (\n  ${columns.replace(/\n\s*/g, '\n  ')}) engine = InnoDB`,
  name: `table ${unqualified(name)}`,
  creates: unqualified(name),
  keyColumn: firstColumn(columns),
});

/** A condition that finds something of a table in a view of `information_schema`. */
function isDefined(onTable: string, view: string, where: string): string {
  const database = onTable.slice(0, -unqualified(onTable).length - 1);
  const schema = database === '' ? 'database()' : quoteLiteral(database.slice(1, -1).replaceAll('``', '`'));
  return `exists (select 1 from information_schema.${view}
  where table_schema = ${schema} and table_name = '${unqualified(onTable)}' and ${where})`;
}

/** MySQL has no `if not exists` for indexes and columns, so the step reads the catalog. */
function unless(isDone: string, name: string, sql: string): MigrationStep {
  const script = [
    `set @quorate_step = if(${isDone}, 'do 0', ${quoteLiteral(withoutTimeout(sql))})`,
    'prepare quorate_step from @quorate_step',
    'execute quorate_step',
    'deallocate prepare quorate_step',
  ];
  return { name, sql, script, isDone };
}

const index = (onTable: string, name: string, columns: string): MigrationStep =>
  unless(
    isDefined(onTable, 'statistics', `index_name = '${name}'`),
    `index ${name} of ${unqualified(onTable)}`,
    `create index ${name} on ${onTable} (${columns})`,
  );

/** One atomic statement that adds the column `first`, and makes further changes. */
const alteration = (onTable: string, first: string, others: readonly string[]): MigrationStep =>
  unless(
    isDefined(onTable, 'columns', `column_name = '${firstColumn(first)}'`),
    `column ${firstColumn(first)} of ${unqualified(onTable)}`,
    `alter table ${onTable} ${[`add ${first}`, ...others].join(',\n  ')}`,
  );

/** One atomic statement that gives the columns that are the keys of `names` their new names. */
function renaming(onTable: string, names: Readonly<Record<string, string>>): MigrationStep {
  const renames = Object.entries(names).map(([former, renamed]) => `rename column ${former} to ${renamed}`);
  return unless(
    `not ${isDefined(onTable, 'columns', `column_name = '${Object.keys(names)[0]}'`)}`,
    `guard of ${unqualified(onTable)} against earlier releases`,
    `alter table ${onTable} ${renames.join(', ')}`,
  );
}

/** Whether a backslash escapes depends on `sql_mode`, so text that has one is written in hexadecimal. */
const quoteLiteral = (text: string): string =>
  text.includes('\\') ? `_utf8mb4 x'${Buffer.from(text).toString('hex')}'` : `'${text.replaceAll("'", "''")}'`;

/**
 * Name a new table in `Tables` first. DDL is not transactional in MySQL, so every step must be safe to repeat and to
 * run concurrently.
 */
export const migrationsFor = (tables: Tables): readonly Migration[] => [
  {
    // The schema of the first release, which did not record its version.
    version: 1,
    steps: [
      table(tables.fence, 'name varbinary(600) primary key, token bigint not null'),
      table(
        tables.lease,
        'name varbinary(600) primary key, owner varbinary(24), token bigint not null, until bigint not null',
      ),
      table(tables.record, 'name varbinary(600) primary key, value longblob not null, rev bigint not null'),
      table(tables.log, 'name varbinary(600), pos bigint, entry longblob not null, primary key (name, pos)'),
      table(tables.meter, 'name varbinary(600) primary key, tat bigint not null'),
      table(
        tables.quota,
        'name varbinary(600), place int, free_at bigint not null, primary key (name, place), index free (name, free_at)',
      ),
      table(tables.claim, 'place int primary key'),
      table(
        tables.outbox,
        `seq bigint primary key auto_increment, name varbinary(600) not null, id binary(24) not null,
        word varbinary(600) not null, body longblob not null, sent_at timestamp not null default current_timestamp,
        pos bigint, why longblob, holds tinyint not null default 0,
        index next (name, pos), index held (name, holds, word)`,
      ),
      table(tables.number, 'name varbinary(600) primary key, last bigint not null'),
    ],
  },
  {
    version: 2,
    steps: [
      table(tables.migration, 'version int primary key, applied_at datetime not null default current_timestamp'),
      table(
        tables.expiry,
        'name varbinary(600) primary key, until bigint not null, set_at bigint not null, index due (until)',
      ),
    ],
  },
  {
    version: 3,
    steps: [
      table(
        tables.window,
        `name varbinary(600) primary key, older blob not null, opened_at bigint not null,
        last_at bigint not null, last_amount bigint not null, until bigint not null`,
      ),
    ],
  },
  {
    // `queues/transitions.ts` explains the columns.
    version: 4,
    steps: [
      table(
        tables.queue,
        'name varbinary(600) primary key, paused tinyint not null default 0, epoch bigint not null default 0',
      ),
      table(
        tables.queueJob,
        `seq bigint primary key auto_increment, id varbinary(24) not null, queue varbinary(600) not null,
        stage varbinary(9) not null, place smallint not null, due_at bigint not null, priority smallint not null,
        job_key varbinary(600), key_slots smallint not null, turn tinyint, hint bigint,
        dedupe_key varbinary(600), dedupe_open tinyint, replaces tinyint not null, duplicates bigint not null default 0,
        attempt int not null, crashes int not null default 0, last_claim varbinary(24), settled_by varbinary(24),
        cancelling tinyint not null default 0, added_at bigint not null, last_start bigint,
        size int not null, data longblob not null, options longblob, progress longblob, result longblob, error longblob,
        unique index by_id (id), unique index by_dedupe (dedupe_key, queue, dedupe_open),
        index by_stage (queue, stage, place, due_at), index by_key (queue, job_key, turn), index by_hint (queue, hint)`,
      ),
    ],
  },
  { version: 5, steps: [table(tables.actor, ACTOR_COLUMNS)] },
  { version: 6, steps: [index(tables.queueJob, 'by_line', 'queue, job_key, turn, priority desc')] },
  {
    version: 7,
    steps: [
      table(
        tables.queueList,
        `job varbinary(24) not null, list varbinary(7) not null, position int not null, record longblob not null,
        primary key (job, list, position), foreign key (job) references ${tables.queueJob} (id) on delete cascade`,
      ),
    ],
  },
  {
    version: 8,
    steps: (['stream', 'streamEvent', 'streamRecord'] as const).map((name) =>
      table(tables[name], STREAM_COLUMNS[name]),
    ),
  },
  {
    // Versions, expired jobs, the counters of inboxes and the index of runs. The length of an inbox used to be its
    // job's `progress`.
    version: 9,
    steps: [
      alteration(tables.queueJob, 'version bigint not null default 0', [
        'add named tinyint not null default 0',
        'add inbox int not null default 0',
        'add inbox_closed tinyint not null default 0',
        'add signal_count int not null default 0',
        'add signal_bytes bigint not null default 0',
        'add dropped_count int not null default 0',
        'add dropped_size bigint not null default 0',
        'add terms blob',
        'add phase varbinary(10)',
        'add index by_phase (phase, queue, added_at)',
        'modify place bigint not null',
      ]),
      alteration(tables.queueList, 'term varbinary(400)', ['add index by_term (term)']),
      {
        // MySQL cannot turn `sql_safe_updates` off for one statement, but accepts any update that has a limit.
        sql: withoutSafeUpdates(`update ${tables.queueJob} set inbox = cast(progress as signed), progress = null
  where seq > 0 and not exists (select 1 from ${tables.migration} done where done.version = 9)
    and progress is not null and id in (select job from ${tables.queueList} where list = 'inbox') ${ALL}`),
        isNeedless: `not exists (select 1 from ${tables.queueList})`,
      },
      table(tables.streamMark, STREAM_COLUMNS.streamMark),
      table(tables.streamReminder, STREAM_COLUMNS.streamReminder),
      alteration(tables.streamEvent, 'version bigint not null default 0', STREAM_EVENT_CHANGES),
      {
        sql: `insert ignore into ${tables.streamReminder} (at_ms, stream) select 0, name from ${tables.stream}
  where not exists (select 1 from ${tables.migration} done where done.version = 9)`,
      },
    ],
  },
  {
    version: 10,
    guard: [
      // A signal takes several statements, and only the first names this column. So those in flight can still finish.
      renaming(tables.queueJob, { dropped_bytes: 'dropped_size' }),
      renaming(tables.streamEvent, { append_id: 'append_key' }),
      renaming(tables.stream, { offsets: 'part_ends' }),
      renaming(tables.queueJob, { key_limit: 'key_slots', claim_id: 'last_claim', started_at: 'last_start' }),
    ],
    steps: [alteration(tables.migration, 'oldest_writer int', [])],
  },
  { version: 11, steps: [tables.queueJob, tables.streamMark].map((name) => alteration(name, 'fingerprint blob', [])) },
];
