-- `shared.migration` of the first release. Do not edit: upgrade tests start from it.
do $quorate$ begin
  perform pg_advisory_xact_lock(hashtextextended('quorate migration', 0));
  if (select nspname from pg_class join pg_namespace on pg_namespace.oid = relnamespace where pg_class.oid = to_regclass('quorate_lease')) <> current_schema() then
    raise warning 'new tables quorate_* in % hide those that search_path has led to so far', current_schema();
  end if;
  create table if not exists quorate_lease (
    name text collate "C" primary key,
    owner text,
    token bigint not null default 0,
    until timestamptz not null default '-infinity'
  ) with (fillfactor = 50);
  create unlogged table if not exists quorate_waiting (
    name text collate "C",
    attempt text,
    channel text not null,
    since timestamptz not null default clock_timestamp(),
    until timestamptz not null,
    primary key (name, attempt)
  );
  create table if not exists quorate_record (
    key text collate "C" primary key,
    value bytea not null,
    rev bigint not null
  ) with (fillfactor = 80);
  create table if not exists quorate_log (
    log text collate "C",
    pos bigint,
    entry bytea not null,
    primary key (log, pos)
  );
  create table if not exists quorate_meter (
    name text collate "C" primary key,
    tat timestamptz not null default '-infinity'
  ) with (fillfactor = 50);
  create table if not exists quorate_quota (
    name text collate "C",
    place int,
    free_at timestamptz not null default '-infinity',
    primary key (name, place)
  ) with (fillfactor = 50);
  create table if not exists quorate_expiry (
    key text collate "C" primary key,
    until timestamptz not null
  );
  if not exists (select from pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = to_regclass('quorate_expiry') and relname = 'quorate_expiry_until') then
    create index if not exists quorate_expiry_until on quorate_expiry (until);
  end if;
  create sequence if not exists quorate_outbox_number;
  create table if not exists quorate_outbox (
    seq bigint primary key default nextval('quorate_outbox_number'),
    name text collate "C" not null,
    id text not null,
    key text collate "C" not null,
    body json not null,
    sent_at timestamptz not null default now(),
    pos bigint,
    why text,
    holds boolean not null default false
  );
  if not exists (select from pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = to_regclass('quorate_outbox') and relname = 'quorate_outbox_new') then
    create index if not exists quorate_outbox_new on quorate_outbox (name, seq) where pos is null;
  end if;
  if not exists (select from pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = to_regclass('quorate_outbox') and relname = 'quorate_outbox_next') then
    create index if not exists quorate_outbox_next on quorate_outbox (name, pos) where pos is not null;
  end if;
  if not exists (select from pg_index join pg_class on pg_class.oid = indexrelid
      where indrelid = to_regclass('quorate_outbox') and relname = 'quorate_outbox_aside') then
    create index if not exists quorate_outbox_aside on quorate_outbox (name, key) where why is not null;
  end if;
end $quorate$;
