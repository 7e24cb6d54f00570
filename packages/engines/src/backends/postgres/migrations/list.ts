/** The versions of the PostgreSQL schema. {@link Migration} has the rules for adding one. */

import type { Migration, MigrationStep } from '../../sql/migrations.ts';
import { actorSchema } from '../actors.ts';
import { kvSchema } from '../kv/tables.ts';
import { batchedJobsFunction, batchSchema } from '../queues/batches.ts';
import { intakeFunctions } from '../queues/functions.ts';
import {
  queueDeadLetterSchema,
  queueListTable,
  queuePriorityIndex,
  queueSchema,
  queueVersionSchema,
} from '../queues/tables.ts';
import { quoteLiteral, type Tables } from '../schema.ts';
import { canonicalFunction } from '../streams/fingerprint.ts';
import { streamFunctions } from '../streams/functions.ts';
import { sqlAppendFunction } from '../streams/sql-append.ts';
import { streamPlaceSchema, streamSchema } from '../streams/tables.ts';
import { deletionTriggers } from './functions.ts';
import { guardOfVersion11 } from './guard.ts';
import { columns, index, sequence, table } from './steps.ts';

export const migrationTable = (tables: Tables): MigrationStep =>
  table(tables.migration, 'version int primary key,\napplied_at timestamptz not null default now()');

/** Name a new table in `Tables` first. `script.ts` sets the privileges of everything that a step creates. */
export const migrationsFor = (tables: Tables): readonly Migration[] => [
  {
    // The schema of the first release, which did not record its version.
    version: 1,
    steps: [
      table(
        tables.lease,
        `name text collate "C" primary key,
        owner text,
        token bigint not null default 0,
        until timestamptz not null default '-infinity'`,
        { fillfactor: 50 },
      ),
      table(
        tables.waiting,
        `name text collate "C",
        attempt text,
        channel text not null,
        since timestamptz not null default clock_timestamp(),
        until timestamptz not null,
        primary key (name, attempt)`,
        { isUnlogged: true },
      ),
      table(
        tables.record,
        `key text collate "C" primary key,
        value bytea not null,
        rev bigint not null`,
        { fillfactor: 80 },
      ),
      table(
        tables.log,
        `log text collate "C",
        pos bigint,
        entry bytea not null,
        primary key (log, pos)`,
      ),
      table(
        tables.meter,
        `name text collate "C" primary key,
        tat timestamptz not null default '-infinity'`,
        { fillfactor: 50 },
      ),
      table(
        tables.quota,
        `name text collate "C",
        place int,
        free_at timestamptz not null default '-infinity',
        primary key (name, place)`,
        { fillfactor: 50 },
      ),
      table(
        tables.expiry,
        `key text collate "C" primary key,
        until timestamptz not null`,
      ),
      index('quorate_expiry_until', tables.expiry, '(until)'),
      sequence(tables.number),
      table(
        tables.outbox,
        `seq bigint primary key default nextval(${quoteLiteral(tables.number)}),
        name text collate "C" not null,
        id text not null,
        key text collate "C" not null,
        body json not null,
        sent_at timestamptz not null default now(),
        pos bigint,
        why text,
        holds boolean not null default false`,
      ),
      index('quorate_outbox_new', tables.outbox, '(name, seq) where pos is null'),
      index('quorate_outbox_next', tables.outbox, '(name, pos) where pos is not null'),
      index('quorate_outbox_aside', tables.outbox, '(name, key) where why is not null'),
    ],
  },
  { version: 2, steps: [migrationTable(tables)] },
  {
    version: 3,
    steps: [
      table(
        tables.window,
        `name text collate "C" primary key,
        times bigint[] not null,
        amounts bigint[] not null,
        until timestamptz not null`,
        { fillfactor: 50 },
      ),
    ],
  },
  { version: 4, steps: queueSchema(tables) },
  { version: 5, steps: kvSchema(tables) },
  { version: 6, steps: actorSchema(tables) },
  { version: 7, steps: [queuePriorityIndex(tables)] },
  { version: 8, steps: [queueListTable(tables)] },
  { version: 9, steps: streamSchema(tables) },
  { version: 10, steps: [...queueVersionSchema(tables), ...batchSchema(tables), ...streamPlaceSchema(tables)] },
  { version: 11, guard: [guardOfVersion11(tables)], steps: [columns(tables.migration, ['oldest_writer int'])] },
  {
    version: 12,
    steps: [
      ...[tables.queueJob, tables.streamId].map((name) => columns(name, ['fingerprint text'])),
      ...queueDeadLetterSchema(tables),
    ],
  },
];

/**
 * The functions and triggers, which are installed after the last migration. To change one, edit it in place. The
 * release that does so needs a migration too, even an empty one, so that older processes leave the function alone.
 */
export const routinesFor = (tables: Tables): readonly MigrationStep[] => [
  ...deletionTriggers(tables.queueListDeletion, tables.queueJob, tables.queueList),
  batchedJobsFunction(tables),
  ...streamFunctions(tables),
  ...intakeFunctions(tables),
  canonicalFunction(tables),
  sqlAppendFunction(tables),
];
