/**
 * The SQL of the key-value store. Lists are passed as JSON and bytes as hexadecimal text, which every client handles.
 */
import { NEXT_VERSION } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { ENTRY_COLUMNS, RETENTION_MS } from './tables.ts';

export type ScanMode = 'point' | 'forward' | 'reverse';

/** The most expired keys, and the most rows of history, that one batch removes. */
const EXPIRIES_PER_BATCH = 2000;
const SWEEP_ROWS = 10_000;
/** A read finds keys that expired less than this long ago. Before it would find older ones, it has them deleted. */
const EXPIRY_LAG_MS = 1000;
/** Ends the transaction of a process that is paused or cut off while it holds the lock. */
const BATCH_TIMEOUT = '10s';

const NOW_MS = '(extract(epoch from statement_timestamp()) * 1000)::bigint';

/**
 * The spans in `$1`. The planner assumes that an unknown limit keeps a tenth of the rows. That keeps the estimated cost
 * below the threshold for JIT compilation, which would take far longer than the statement.
 */
const SPANS = `(select i, decode(lo, 'hex') as lo, decode(hi, 'hex') as hi, at, cutoff, mode, n, bare
  from json_to_recordset($1::text::json) as given (i int, lo text, hi text, at bigint, cutoff bigint, mode text, n int, bare boolean)
  limit (select null::int)) s`;

const inSpan = (mode: ScanMode): string =>
  `s.mode = '${mode}' and ${mode === 'point' ? 'key = s.lo' : 'key >= s.lo and key < s.hi'}`;

/** Without a cutoff, expired keys are visible until they are deleted. */
const isLive = (cutoff: string): string => `coalesce(expire_at_ms > ${cutoff}, true)`;

/** Adds the state of the store to each row of `query`, or returns it alone if there is none. */
const withState = ({ kv, kvClock }: Tables, query: string): string => `select state.*, result.* from (select
  coalesce(max(version), 0)::text as latest, coalesce(max(horizon), 0)::text as horizon, ${NOW_MS}::text as now,
  coalesce((select min(expire_at_ms) from ${kv}) < ${NOW_MS} - ${EXPIRY_LAG_MS}, false) as overdue from ${kvClock}
) state left join (${query}) result on true`;

/** Reads each span at the version `at`, or at the latest if that is null. */
export function scanStatement(tables: Tables, modes: readonly ScanMode[]): string {
  const branches = modes.map((mode) => {
    const first = mode === 'point' ? 'limit 1' : `order by key ${mode === 'reverse' ? 'desc' : 'asc'} limit s.n`;
    return `(select * from (
  (select ${ENTRY_COLUMNS} from ${tables.kv} where ${inSpan(mode)} and ${isLive('s.cutoff')} and (s.at is null or version <= s.at) ${first})
  union all
  (select ${ENTRY_COLUMNS} from ${tables.kvHistory} where s.at is not null and ${inSpan(mode)} and ${isLive('s.cutoff')} and ended > s.at and version <= s.at ${first})
) versions ${first})`;
  });
  const entries = `select i, key, version::text, place, encoding, case when bare then '' else value end as value, expire_at_ms::text
from ${SPANS} cross join lateral (${branches.join(' union all ')}) entry`;
  return `${withState(tables, entries)} order by i, key`;
}

/** Counts the keys from `$1` to `$2` at the version `$3`, or at the latest if that is null. `$4` is the cutoff. */
export function countStatement(tables: Tables): string {
  const span = `key >= decode($1::text, 'hex') and key < decode($2::text, 'hex') and ${isLive('$4::bigint')}`;
  return withState(
    tables,
    `select ((select count(*) from ${tables.kv} where ${span} and ($3::bigint is null or version <= $3::bigint))
  + (select count(*) from ${tables.kvHistory} where ${span} and ended > $3::bigint and version <= $3::bigint))::text as total`,
  );
}

/** Keeps the version `$1` readable. */
export const pinStatement = ({ kvPin }: Tables): string => `insert into ${kvPin} (version, until)
values ($1::bigint, now() + interval '${RETENTION_MS} milliseconds') on conflict (version) do update set until = excluded.until`;

/**
 * The statements of a batch must see the commit of the previous batch, whatever the session's default isolation. The
 * timeouts end the transaction of a process that has stopped sending or reading.
 */
export const CONFIGURE_BATCH: string = `set transaction isolation level read committed;
set local idle_in_transaction_session_timeout = '${BATCH_TIMEOUT}'; set local tcp_user_timeout = '${BATCH_TIMEOUT}';
set local lock_timeout = '${BATCH_TIMEOUT}'`;

/** Waits for the lock on `kv_clock`, and takes the batch's version. */
export const beginBatchStatement = ({
  kv,
  kvClock,
}: Tables): string => `insert into ${kvClock} as clock (id, version, horizon)
values (1, ${NEXT_VERSION('0')}, 0) on conflict (id) do update set version = ${NEXT_VERSION('clock.version')}
returning version::text, horizon::text, coalesce((select min(expire_at_ms) from ${kv}) <= ${NOW_MS}, false) as due`;

export const expiredStatement = ({ kv }: Tables): string =>
  `select key from ${kv} where expire_at_ms <= ${NOW_MS} order by expire_at_ms limit ${EXPIRIES_PER_BATCH}`;

/** Returns `i` for the spans in which a key was written or deleted after the version `at`. */
export function conflictStatement({ kv, kvHistory }: Tables, modes: readonly ScanMode[]): string {
  const changes = modes.flatMap((mode) => [
    `select from ${kv} where ${inSpan(mode)} and version > s.at`,
    `select from ${kvHistory} where ${inSpan(mode)} and ended > s.at`,
  ]);
  return `select distinct i from ${SPANS} cross join lateral (${changes.join(' union all ')} limit 1) change`;
}

/** Applies the changes in `$1` with the version `$2`. A change without a value is a deletion. */
export const writeStatement = ({ kv, kvHistory }: Tables): string => `with change as materialized (
  select decode(key, 'hex') as key, place, encoding, decode(value, 'hex') as value, expires
  from json_to_recordset($1::text::json) as given (key text, place int, encoding int, value text, expires bigint)
), archived as (
  insert into ${kvHistory} (${ENTRY_COLUMNS}, ended)
  select ${ENTRY_COLUMNS}, $2::bigint from ${kv} where key = any (array(select key from change))
), deleted as (
  delete from ${kv} where key = any (array(select key from change where value is null))
)
insert into ${kv} (${ENTRY_COLUMNS}) select key, $2::bigint, place, encoding, value, expires from change where value is not null
on conflict (key) do update set version = excluded.version, place = excluded.place, encoding = excluded.encoding,
  value = excluded.value, expire_at_ms = excluded.expire_at_ms`;

/** Deletes old history, and raises the horizon to match. Versions are microseconds of the server's clock. */
export const sweepStatement = ({ kvClock, kvHistory, kvPin }: Tables): string => `with unpinned as (
  delete from ${kvPin} where until < now()
), swept as (
  delete from ${kvHistory} where ctid = any (array(select ctid from ${kvHistory}
    where ended <= least((${NOW_MS} - ${RETENTION_MS}) * 1000, (select min(version) from ${kvPin} where until >= now()))
    order by ended limit ${SWEEP_ROWS}))
  returning ended
)
update ${kvClock} set horizon = greatest(horizon, (select max(ended) from swept))
returning (select count(*) from swept) = ${SWEEP_ROWS} as more`;
