/** Limits in tables. A limit is one row, a quota one for each call that it counts. */
import { LruMap } from '@quorate/patterns/resilience';
import type { ConsumeResult, PoolLimits, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { moreRows, RACES_MAX, ROWS_FIRST, type Rows } from '../sql/quota-rows.ts';
import { SCAN_LIMITS, UNUSED_MS, UnusedNames } from '../sql/unused-names.ts';
import type { Query } from './client.ts';
import { TIME_AFTER } from './expressions.ts';
import type { Tables } from './schema.ts';

interface Statements {
  /** What succeeds most often, in a statement that is quickly planned. Changes nothing otherwise. */
  readonly acquire: string;
  readonly consume: string;
  readonly correct: string;
  readonly unused: UnusedNames;
}

/** More limits than that forget where they were. */
const PLACES_MAX = 1024;
/** Every other time, who has missed his place goes on so many further at most. */
const APART_MAX = 400;

/** Times are kept in whole microseconds. A cost that is rounded up to one must still fit into a burst that is as large. */
const ROUNDING_MS = 0.001;

/** Of new rows: free, and not yet taken for unused. */
const A_WHILE_AGO = TIME_AFTER(`(${-UNUSED_MS / 2})`);

const LONG_AGO = TIME_AFTER(`(${-UNUSED_MS})`);

/** A row whose time has passed says no more than one that is not there. */
function unusedIn(query: Query, table: string, time: string): UnusedNames {
  const remove = `with looked as materialized (
  select name, max(${time}) as used from ${table} where name > $1 group by name order by name limit $2::int
), removed as (
  delete from ${table} where ctid = any (array(
    select ctid from ${table} where name = any (array(select name from looked where used < ${TIME_AFTER('$3')})) and ${time} < ${TIME_AFTER('$3')} for update skip locked
  ))
)
select max(name) as last from looked having count(*) = $2::int`;
  return new UnusedNames(async (after) => {
    const [row] = await query(remove, [after, SCAN_LIMITS, -UNUSED_MS]);
    return row?.['last'] as string | undefined;
  }, SCAN_LIMITS);
}

const msUntil = (time: string): string => `extract(epoch from ${time} - clock_timestamp())::float8 * 1000`;

/**
 * The generic cell rate algorithm: one time per name, up to which everything has been spent. One row is one queue. Who spends ahead may do so while that time is no
 * further away than the whole burst; so it is never further than twice that, unless the server's clock was set back.
 */
export class PostgresMeters implements RateLimitStore {
  readonly pool: PoolLimits | undefined;
  readonly #query: Query;
  readonly #tables: Pick<Tables, 'meter' | 'quota'>;
  readonly #random: () => number;
  readonly #rate: Statements;
  readonly #quota: Statements & { readonly insert: string };
  /** Rows that are being removed as unused are passed over like those that are being taken. This waits until they are gone. */
  readonly #afterSweep: string;
  /** By name: a place that is free, or will be before the others. Each process goes its own way round, so that they seldom meet. */
  readonly #places = new LruMap<number>(PLACES_MAX);

  /** `random`: from 0 to 1. */
  constructor(query: Query, tables: Tables, random: () => number, pool?: PoolLimits) {
    const { meter, quota, asyncCommit } = tables;
    this.#query = query;
    this.#tables = tables;
    this.#random = random;
    this.pool = pool;
    const end = `greatest(tat, clock_timestamp()) + $2::float8 * interval '1 millisecond'`;
    const wait = `${msUntil(`(${end})`)} - $3::float8`;
    this.#rate = {
      acquire: `update ${meter} set tat = ${end} where name = $1 and tat < ${TIME_AFTER('$3')} returning ${asyncCommit} as taken`,
      consume: `with spent as (
  update ${meter} set tat = ${end} where name = $1 and ${wait} < ${ROUNDING_MS} + case when $4::boolean then $2::float8 else 0 end returning tat, ${asyncCommit}
), made as (
  insert into ${meter} (name, tat) select $1, clock_timestamp() + $2::float8 * interval '1 millisecond'
  where not exists (select from ${meter} where name = $1) on conflict (name) do nothing returning ${asyncCommit}
)
select true as spent, false as made, greatest(0, ${msUntil('tat')} - $3::float8)::float8 as wait from spent
union all select true, true, 0 from made
union all select false, false, greatest(1, ${wait})::float8 from ${meter} where name = $1 and not exists (select from spent)`,
      unused: unusedIn(query, meter, 'tat'),
      correct: `update ${meter} set tat = ${TIME_AFTER('$2')} where name = $1 and tat > ${TIME_AFTER('2 * $2')}`,
    };
    // Each place counts one call at a time, for the length of the window: so it does not matter where a window begins.
    // One that an earlier release has reset has been free since -infinity, from which some versions cannot subtract: others may be just taking it.
    // No join with those that are free: for a name that the statistics do not know, it would go through all places for each.
    const places = `from ${quota} where name = $1 and place < $3::int`;
    // Who cannot have enough of them locks none: others would go without.
    const free = `${places} and free_at <= clock_timestamp()`;
    this.#afterSweep = `select from ${quota} where name = $1 and free_at < ${LONG_AGO} limit 1 for key share`;
    this.#quota = {
      acquire: `update ${quota} set free_at = ${TIME_AFTER('$3')}
where name = $1 and place = $2::int and free_at <= clock_timestamp() returning 1 as taken`,
      consume: `with free as materialized (
  select place ${free} and (select count(*) from (select ${free} limit $2::int) as some_free) = $2::int limit $2::int for update skip locked
), spent as (
  update ${quota} q set free_at = ${TIME_AFTER('$4')}
  where q.name = $1 and q.place = any (array(select place from free)) and (select count(*) from free) = $2::int returning q.place
)
select 0::float8 as wait, $3::int as places, max(place) + 1 as next, false as outlasts, false as swept from spent having count(*) > 0
union all select greatest(1, ${msUntil('greatest(max(free_at), clock_timestamp())')}), (select count(*)::int ${places}), (array_agg(place order by free_at))[1],
  exists (select ${places} and free_at > ${TIME_AFTER('$4')}), max(free_at) < ${LONG_AGO}
from (select place, free_at ${places} order by free_at limit $2::int) as first where not exists (select from spent)`,
      insert: `insert into ${quota} (name, place, free_at) select $1, generate_series($2::int, $3::int - 1), ${A_WHILE_AGO} on conflict (name, place) do nothing`,
      unused: unusedIn(query, quota, 'free_at'),
      correct: `update ${quota} set free_at = ${TIME_AFTER('$2')} where name = $1 and free_at > ${TIME_AFTER('$2')}`,
    };
  }

  async consume(
    name: string,
    amount: number,
    { perSecond, burst }: TokenBucket,
    ahead: boolean = false,
  ): Promise<ConsumeResult> {
    const [costMs, burstMs] = [(amount / perSecond) * 1000, (burst / perSecond) * 1000];
    // Who asks ahead has just been refused.
    if (!ahead && (await this.#query(this.#rate.acquire, [name, costMs, burstMs - costMs + ROUNDING_MS])).length > 0)
      return { waitMs: 0 };
    const ask = async (): Promise<{ isSpent: boolean; waitMs: number } | undefined> => {
      const [row] = await this.#query(this.#rate.consume, [name, costMs, burstMs, ahead]);
      if (row?.['made'] === true) this.#rate.unused.addedNow(name);
      return row && { isSpent: row['spent'] === true, waitMs: Number(row['wait']) };
    };
    // No row: another has made it at the same moment.
    let answer = (await ask()) ?? (await ask());
    if (answer !== undefined && answer.waitMs > costMs + burstMs + 1) {
      await this.#query(this.#rate.correct, [name, burstMs]);
      answer = await ask();
    }
    const { isSpent, waitMs } = answer ?? { isSpent: false, waitMs: 1 };
    if (!isSpent) return { waitMs };
    return ahead && waitMs > 0 ? { waitMs, isAhead: true } : { waitMs: 0 };
  }

  async consumeWithin(
    name: string,
    amount: number,
    { max, windowMs }: Quota,
    again?: () => void,
  ): Promise<{ waitMs: number }> {
    if (amount === 1 && (await this.#takePlace(name, max, windowMs))) return { waitMs: 0 };
    const ask = async (): Promise<{ waitMs: number; places: number; outlasts: boolean; isSwept: boolean }> => {
      again?.();
      const [row] = await this.#query(this.#quota.consume, [name, amount, max, windowMs]);
      // All who have met are given the first free places, and would meet again at each call.
      const apart = Number(row?.['wait']) === 0 ? Math.max(0, Math.floor((2 * this.#random() - 1) * APART_MAX)) : 0;
      if (typeof row?.['next'] === 'number') this.#places.set(name, row['next'] + apart);
      return {
        waitMs: Number(row?.['wait'] ?? 1),
        places: Number(row?.['places'] ?? 0),
        outlasts: row?.['outlasts'] === true,
        isSwept: row?.['swept'] === true,
      };
    };
    let answer = await ask();
    if (answer.isSwept) {
      await this.#query(this.#afterSweep, [name]);
      answer = await ask();
    }
    const isNew = answer.places === 0;
    for (let made: Rows | undefined; answer.waitMs > 0; ) {
      made = moreRows(answer.places, made, amount, max);
      if (made === undefined) break;
      await this.#query(this.#quota.insert, [name, ...made]);
      answer = await ask();
    }
    // The least wait: they are free.
    for (let races = 0; answer.waitMs === 1 && races < RACES_MAX; races++) answer = await ask();
    if (isNew) this.#quota.unused.addedNow(name);
    // The server's clock was set back, or the window was longer before.
    if (answer.outlasts) await this.#query(this.#quota.correct, [name, windowMs]);
    return { waitMs: Math.min(answer.waitMs, windowMs) };
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    const { meter, quota } = this.#tables;
    if ('perSecond' in limit) {
      const spent = `select ${msUntil('greatest(tat, clock_timestamp())')} as ms from ${meter} where name = $1`;
      const [row] = await this.#query(spent, [name]);
      return limit.burst - (Math.max(0, Number(row?.['ms'] ?? 0)) * limit.perSecond) / 1000;
    }
    const taken = `select count(*)::int as taken from ${quota} where name = $1 and place < $2::int and free_at > clock_timestamp()`;
    const [row] = await this.#query(taken, [name, limit.max]);
    return limit.max - Number(row?.['taken']);
  }

  async reset(name: string): Promise<void> {
    const { meter, quota } = this.#tables;
    await this.#query(`update ${meter} set tat = ${A_WHILE_AGO} where name = $1`, [name]);
    // Not those that are free: who wants one meanwhile would pass over them.
    await this.#query(`update ${quota} set free_at = ${A_WHILE_AGO} where name = $1 and free_at > clock_timestamp()`, [
      name,
    ]);
  }

  async #takePlace(name: string, max: number, windowMs: number): Promise<boolean> {
    const place = (this.#places.peek(name) ?? Math.floor(this.#random() * Math.min(max, ROWS_FIRST))) % max;
    this.#places.set(name, place + 1);
    return (await this.#query(this.#quota.acquire, [name, place, windowMs])).length > 0;
  }
}
