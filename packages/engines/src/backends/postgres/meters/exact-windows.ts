/** Exact sliding windows, with one row per slot as `quota-rows.ts` describes. The column `place` is the slot number. */
import { LruMap } from '@quorate/patterns/resilience';
import type { ConsumeResult, Quota, RateLimitUsage } from '../../../ports/backend.ts';
import { INITIAL_ROWS, moreRows, RACES_MAX, type Rows } from '../../sql/quota-rows.ts';
import { UNUSED_MS, type UnusedNames } from '../../sql/unused-names.ts';
import type { Query } from '../client.ts';
import { TIME_AFTER } from '../expressions.ts';
import type { Tables } from '../schema.ts';
import { msUntil, RECENT_PAST, unusedRowsOf } from './unused-rows.ts';

/** The number of limits whose next slot is remembered. */
const HINTS_MAX = 1024;
/** Half of the processes that collide on a slot skip up to this many, so that they do not collide again. */
const SKIP_MAX = 400;

function statementsFor({ quota }: Tables) {
  const longAgo = TIME_AFTER(`(${-UNUSED_MS})`);
  // There is no join with the free slots: for a name that the statistics lack, it would scan all slots for each one.
  const slots = `from ${quota} where name = $1 and place < $3::int`;
  const free = `${slots} and free_at <= clock_timestamp()`;
  const takeSlot = `update ${quota} set free_at = ${TIME_AFTER('$3')}
where name = $1 and place = $2::int and free_at <= clock_timestamp() returning`;
  return {
    /** The common case, in a statement that is cheap to plan. It changes nothing if the slot is taken. */
    takeSlot: `${takeSlot} 1 as taken`,
    takeSlotAndCount: `${takeSlot} (select count(*)::int + 1 from ${quota} where name = $1 and place < $4::int and free_at > clock_timestamp()) as taken`,
    // A caller that cannot get enough slots locks none, so that others can have them. Older releases reset a slot to
    // -infinity, from which some server versions cannot subtract.
    consume: `with free as materialized (
  select place ${free} and (select count(*) from (select ${free} limit $2::int) as some_free) = $2::int limit $2::int for update skip locked
), taken as (
  update ${quota} q set free_at = ${TIME_AFTER('$4')}
  where q.name = $1 and q.place = any (array(select place from free)) and (select count(*) from free) = $2::int returning q.place
)
select 0::float8 as wait, $3::int as slots, max(place) + 1 as next, false as outlasts, false as unused from taken having count(*) > 0
union all select greatest(1, ${msUntil('greatest(max(free_at), clock_timestamp())')}), (select count(*)::int ${slots}), (array_agg(place order by free_at))[1],
  exists (select ${slots} and free_at > ${TIME_AFTER('$4')}), max(free_at) < ${longAgo}
from (select place, free_at ${slots} order by free_at limit $2::int) as first where not exists (select from taken)`,
    /** `consume` also skips rows that are being deleted as unused. This waits until they are gone. */
    awaitCleanup: `select from ${quota} where name = $1 and free_at < ${longAgo} limit 1 for key share`,
    insert: `insert into ${quota} (name, place, free_at) select $1, generate_series($2::int, $3::int - 1), ${RECENT_PAST} on conflict (name, place) do nothing`,
    shorten: `update ${quota} set free_at = ${TIME_AFTER('$2')} where name = $1 and free_at > ${TIME_AFTER('$2')}`,
    usage: `select count(*)::int as taken, ${msUntil('max(free_at)')} as reset from ${quota} where name = $1 and place < $2::int and free_at > clock_timestamp()`,
    /** Free slots stay unlocked, or concurrent callers would skip them. */
    reset: `update ${quota} set free_at = ${RECENT_PAST} where name = $1 and free_at > clock_timestamp()`,
  };
}

export class ExactWindows {
  readonly #query: Query;
  readonly #sql: ReturnType<typeof statementsFor>;
  readonly #unused: UnusedNames;
  readonly #random: () => number;
  /** By name: a slot that is probably free. Each process cycles through the slots separately. */
  readonly #hints = new LruMap<number>(HINTS_MAX);

  /** @param random Returns a number from 0 to 1. */
  constructor(query: Query, tables: Tables, random: () => number) {
    this.#query = query;
    this.#sql = statementsFor(tables);
    this.#unused = unusedRowsOf(query, tables.quota, 'free_at');
    this.#random = random;
  }

  async consume(
    name: string,
    amount: number,
    quota: Quota,
    again: (() => void) | undefined,
    withUsage: boolean,
  ): Promise<ConsumeResult> {
    const { max, windowMs } = quota;
    if (amount === 1) {
      const slot = (this.#hints.peek(name) ?? Math.floor(this.#random() * Math.min(max, INITIAL_ROWS))) % max;
      this.#hints.set(name, slot + 1);
      const [row] = withUsage
        ? await this.#query(this.#sql.takeSlotAndCount, [name, slot, windowMs, max])
        : await this.#query(this.#sql.takeSlot, [name, slot, windowMs]);
      if (row !== undefined)
        return withUsage ? { waitMs: 0, remaining: max - Number(row['taken']), resetMs: windowMs } : { waitMs: 0 };
    }
    const waitMs = await this.#takeAnySlots(name, amount, quota, again);
    // The call has been decided, and must not fail because of this query.
    return withUsage ? { waitMs, ...(await this.usage(name, quota).catch(() => ({}))) } : { waitMs };
  }

  async usage(name: string, { max }: Quota): Promise<RateLimitUsage> {
    const [row] = await this.#query(this.#sql.usage, [name, max]);
    return { remaining: max - Number(row?.['taken']), resetMs: Math.max(0, Number(row?.['reset'] ?? 0)) };
  }

  async reset(name: string): Promise<void> {
    await this.#query(this.#sql.reset, [name]);
  }

  /** Returns 0 if it took them, or else the time to wait. */
  async #takeAnySlots(name: string, amount: number, { max, windowMs }: Quota, again?: () => void): Promise<number> {
    const attempt = async (): Promise<{ waitMs: number; slots: number; outlasts: boolean; isUnused: boolean }> => {
      again?.();
      const [row] = await this.#query(this.#sql.consume, [name, amount, max, windowMs]);
      const skip = Number(row?.['wait']) === 0 ? Math.max(0, Math.floor((2 * this.#random() - 1) * SKIP_MAX)) : 0;
      if (typeof row?.['next'] === 'number') this.#hints.set(name, row['next'] + skip);
      return {
        waitMs: Number(row?.['wait'] ?? 1),
        slots: Number(row?.['slots'] ?? 0),
        outlasts: row?.['outlasts'] === true,
        isUnused: row?.['unused'] === true,
      };
    };
    let outcome = await attempt();
    if (outcome.isUnused) {
      await this.#query(this.#sql.awaitCleanup, [name]);
      outcome = await attempt();
    }
    const isNew = outcome.slots === 0;
    for (let inserted: Rows | undefined; outcome.waitMs > 0;) {
      inserted = moreRows(outcome.slots, inserted, amount, max);
      if (inserted === undefined) break;
      await this.#query(this.#sql.insert, [name, ...inserted]);
      outcome = await attempt();
    }
    // The minimum wait means that the slots are free, but were locked.
    for (let races = 0; outcome.waitMs === 1 && races < RACES_MAX; races++) outcome = await attempt();
    if (isNew) this.#unused.addedNow(name);
    // The server's clock was set back, or the window has been shortened.
    if (outcome.outlasts) await this.#query(this.#sql.shorten, [name, windowMs]);
    return Math.min(outcome.waitMs, windowMs);
  }
}
