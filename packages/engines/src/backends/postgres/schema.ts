/** The tables, and how SQL names them. */
import { checkName } from '../../runtime/validation/arguments.ts';
import { DURABLE, FORGETFUL, IMPATIENT, PATIENT } from './expressions.ts';

export interface Tables {
  readonly lease: string;
  /** Who waits for a lease and can be told. */
  readonly waiting: string;
  readonly record: string;
  readonly log: string;
  readonly meter: string;
  readonly quota: string;
  /** When records may go. */
  readonly expiry: string;
  readonly outbox: string;
  /** A sequence: in which order messages came, and in which they are delivered. */
  readonly number: string;
  /** For statements that need not wait for the disk: `FORGETFUL` or `DURABLE`. */
  readonly forgetful: string;
  /** For statements that are repeated: `IMPATIENT` or `PATIENT`. */
  readonly impatient: string;
}

const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;

const prefixOf = (schema: string | undefined): string =>
  schema === undefined ? '' : `${quoted(checkName(schema, 'schema'))}.`;

/** Without a schema: wherever the connection's search path leads. `isAlone`: each statement is a transaction of its own. */
export function tablesIn(schema: string | undefined, isAlone: boolean = false): Tables {
  const prefix = prefixOf(schema);
  const named = (name: string): string => `${prefix}quorate_${name}`;
  return {
    lease: named('lease'),
    waiting: named('waiting'),
    record: named('record'),
    log: named('log'),
    meter: named('meter'),
    quota: named('quota'),
    expiry: named('expiry'),
    outbox: named('outbox'),
    number: named('outbox_number'),
    forgetful: isAlone ? FORGETFUL : DURABLE,
    impatient: isAlone ? IMPATIENT : PATIENT,
  };
}

/**
 * One statement, so that it is done wholly or not at all, whoever runs it; and it may be run again. The lock is there because `if not exists` of two connections at
 * once fails. Who has waited for it may believe still that there is no such schema: the server tells a connection what is new when it opens a table. And it
 * asks for the right to create a schema before it looks whether there is one. Rows that are updated all the time stay on their page, and their indexes as they are, when the page has room.
 */
export function migrationOf(schema: string | undefined, tables: Tables): string {
  const { lease, waiting, record, log, meter, quota, expiry, outbox, number } = tables;
  const create =
    schema === undefined
      ? `if (${schemaOf(`'${lease}'`)}) <> current_schema() then
    raise warning 'new tables quorate_* in % hide those that search_path has led to so far', current_schema();
  end if;
  `
      : `if not exists (select from pg_namespace where nspname = '${schema.replaceAll("'", "''")}') then\n    create schema if not exists ${quoted(schema)};\n  end if;\n  `;
  let tag = '$quorate$';
  while (schema?.includes(tag)) tag = tag.replace('quorate', 'quorate_');
  return `do ${tag} begin
  perform pg_advisory_xact_lock(hashtextextended('quorate migration', 0));
  ${create}create table if not exists ${lease} (
    name text collate "C" primary key,
    owner text,
    token bigint not null default 0,
    until timestamptz not null default '-infinity'
  ) with (fillfactor = 50);
  create unlogged table if not exists ${waiting} (
    name text collate "C",
    attempt text,
    channel text not null,
    since timestamptz not null default clock_timestamp(),
    until timestamptz not null,
    primary key (name, attempt)
  );
  create table if not exists ${record} (
    key text collate "C" primary key,
    value bytea not null,
    rev bigint not null
  ) with (fillfactor = 80);
  create table if not exists ${log} (
    log text collate "C",
    pos bigint,
    entry bytea not null,
    primary key (log, pos)
  );
  create table if not exists ${meter} (
    name text collate "C" primary key,
    tat timestamptz not null default '-infinity'
  ) with (fillfactor = 50);
  create table if not exists ${quota} (
    name text collate "C",
    place int,
    free_at timestamptz not null default '-infinity',
    primary key (name, place)
  ) with (fillfactor = 50);
  create table if not exists ${expiry} (
    key text collate "C" primary key,
    until timestamptz not null
  );
  ${indexOf('quorate_expiry_until', expiry, '(until)')}
  create sequence if not exists ${number};
  create table if not exists ${outbox} (
    seq bigint primary key default nextval('${number.replaceAll("'", "''")}'),
    name text collate "C" not null,
    id text not null,
    key text collate "C" not null,
    body json not null,
    sent_at timestamptz not null default now(),
    pos bigint,
    why text,
    holds boolean not null default false
  );
  ${indexOf('quorate_outbox_new', outbox, '(name, seq) where pos is null')}
  ${indexOf('quorate_outbox_next', outbox, '(name, pos) where pos is not null')}
  ${indexOf('quorate_outbox_aside', outbox, '(name, key) where why is not null')}
end ${tag};
`;
}

/** postgres.js prints a notice for all that another instance has just made. */
export const withoutNotices = (migration: string): string =>
  migration.replace('begin\n', 'begin\n  set local client_min_messages = warning;\n');

/** `table`: an expression. No row when there is no such table. */
export const schemaOf = (table: string): string =>
  `select nspname from pg_class join pg_namespace on pg_namespace.oid = relnamespace where pg_class.oid = to_regclass(${table})`;

/** `if not exists` alone would lock the table first, and hold up all who write there. */
function indexOf(name: string, table: string, columns: string): string {
  return `if not exists (select from pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = to_regclass('${table.replaceAll("'", "''")}') and relname = '${name}') then
    create index if not exists ${name} on ${table} ${columns};
  end if;`;
}

/** Whatever that text creates, so that one can ask whether it is there. */
export function createdBy(schema: string | undefined, migration: string): string[] {
  const names = migration.matchAll(
    /create (?:(?:unlogged )?table|index|sequence) if not exists (?:"(?:[^"]|"")*"\.)?(\w+)/g,
  );
  return Array.from(names, ([, name]) => prefixOf(schema) + name);
}
