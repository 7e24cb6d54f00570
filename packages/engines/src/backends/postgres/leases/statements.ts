/**
 * The statements on the lease table. These details matter:
 * - A name is inserted once and then only updated. An upsert by a refused waiter would lock the row and delay the
 *   holder's renewal.
 * - With `skip locked`, an acquisition never waits behind a guarded transaction. It would occupy a connection
 *   meanwhile, and its expiry time would go stale.
 * - The guard's `for key share` blocks `for update`, but not renewals and releases, which change no key.
 * - `clock_timestamp()` is used because `now()` does not advance within a transaction.
 */
import { MS_UNTIL, NEXT_VERSION, TIME_AFTER } from '../expressions.ts';
import type { Tables } from '../schema.ts';

/** The name of the row whose token is the lower bound for new names. It is too long for a lock, and has no owner. */
const FLOOR = `repeat('floor ', 101)`;

/** The leases that a statement asks for. `attempt` and `ttlMs` may refer to the column `name`. */
interface Wanted {
  /** A query for the names, and a condition that is true for them. */
  readonly names: string;
  readonly isNamed: string;
  readonly attempt: string;
  readonly ttlMs: string;
}

const ONE: Wanted = { names: 'select $1::text', isNamed: 'name = $1', attempt: '$2', ttlMs: '$3' };

/** `$1` is a JSON object with the attempt and the TTL for each name. The order of the inserts prevents deadlocks. */
const MANY: Wanted = {
  names: 'select jsonb_object_keys($1::text::jsonb) order by 1',
  isNamed: 'name = any (array(select jsonb_object_keys($1::text::jsonb)))',
  attempt: '((select $1::text::jsonb) -> name ->> 0)',
  ttlMs: '((select $1::text::jsonb) -> name ->> 1)',
};

/**
 * Returns for each `name` its `token` if the lease was acquired, and otherwise `wait` and `holder`. An attempt that
 * already holds the lease has lost the response, and gets the same token again.
 */
const acquiring = ({ lease }: Tables, { names, isNamed, attempt, ttlMs }: Wanted, more: string = ''): string =>
  `with free as (
  select name as free_name from ${lease}
  where ${isNamed} and (until < clock_timestamp() or owner = ${attempt}) for update skip locked
), taken as (
  update ${lease} set owner = ${attempt}, until = ${TIME_AFTER(ttlMs)},
    token = case when owner = ${attempt} and until >= clock_timestamp() then token else ${NEXT_VERSION('token')} end
  from free where name = free_name returning name, token
), born as (
  insert into ${lease} (name, owner, token, until)
  select name, ${attempt}, ${NEXT_VERSION(`coalesce((select token from ${lease} where name = ${FLOOR}), 0)`)}, ${TIME_AFTER(ttlMs)}
  from (${names}) wanted (name) where not exists (select from ${lease} l where l.name = wanted.name offset 0)
  on conflict (name) do nothing returning name, token
)${more}
select name, token::text as token, null::float8 as wait, null as holder, false as is_new from taken
union all select name, token::text, null, null, true from born
union all
select name, null, ${MS_UNTIL('until')}, token::text, false
from ${lease} where ${isNamed} and name not in (select name from taken)`;

/**
 * Acquires one lease. Takes `$1` name, `$2` attempt and `$3` TTL.
 *
 * @param more Further parts of the `with` clause. They can use `taken` and `born`.
 */
export const acquireStatement = (tables: Tables, more?: string): string => acquiring(tables, ONE, more);

export type LeaseStatements = Readonly<
  Record<
    'acquire' | 'acquireEach' | 'acquireKnown' | 'renew' | 'release' | 'held' | 'waiters' | 'guard' | 'removeUnused',
    string
  >
>;

export function leaseStatements(tables: Tables): LeaseStatements {
  const { lease, waiting, asyncCommit } = tables;
  const oldestToken = `(extract(epoch from ${TIME_AFTER('-$3')}) * 1e6)::bigint`;
  return {
    acquire: acquireStatement(tables),
    acquireEach: acquiring(tables, MANY),
    // For a free name that already has a row. It takes half the time, most of which is planning.
    acquireKnown: `update ${lease} set owner = $2, until = ${TIME_AFTER('$3')}, token = ${NEXT_VERSION('token')}
where name = (select name from ${lease} where name = $1 and until < clock_timestamp() for update skip locked) returning token::text as token`,
    renew: `update ${lease} set until = ${TIME_AFTER('$3')}
where name = $1 and token = $2::bigint and owner is not null and until > clock_timestamp() returning 1 as done`,
    // It need not wait for the disk. The next acquisition does, and if a crash loses the release, the lease expires.
    release: `update ${lease} set until = '-infinity', owner = null where name = $1 and owner = $2
returning ${asyncCommit} as done`,
    // A token is the time of the grant in microseconds.
    held: `select name, token::text as token, token / 1000.0 as since,
  extract(epoch from until - clock_timestamp())::float8 * 1000 as left_ms
from ${lease} where owner is not null and until > clock_timestamp()`,
    waiters: `select name, count(*)::text as count from ${waiting} where until > clock_timestamp()`,
    guard: `select 1 as held from ${lease} where name = $1 and token = $2::bigint and owner is not null for key share`,
    // It is one statement, so that a process that no longer finds a name does find the raised floor.
    removeUnused: `with looked as materialized (
  select name from ${lease} where name > $1 order by name limit $2::int
), floor as (
  insert into ${lease} as l (name, token) values (${FLOOR}, ${oldestToken}) on conflict (name) do update set token = greatest(l.token, excluded.token)
  returning ${asyncCommit}
), due as (
  select name from ${lease} where name in (select name from looked) and name <> ${FLOOR} and token < ${oldestToken}
    and until < ${TIME_AFTER('-$3')} for update skip locked
), gone as (delete from ${lease} where name in (select name from due))
select max(name) as last from looked having count(*) = $2::int`,
  };
}
