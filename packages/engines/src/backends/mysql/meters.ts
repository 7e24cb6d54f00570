/** Limits in tables. A limit is one row, a quota one for each call that it counts. */

import type { ConsumeResult, PoolLimits, Quota, RateLimitStore, TokenBucket } from '../../ports/backend.ts';
import { moreRows, RACES_MAX, type Rows } from '../sql/quota-rows.ts';
import { SCAN_LIMITS, UNUSED_MS, UnusedNames } from '../sql/unused-names.ts';
import { type Query, repeatOnConflict, returnedId } from './client.ts';
import { bytes, microseconds, NOW, NUMBERS, withoutSafeUpdates } from './expressions.ts';

export interface MeterTables {
  readonly meter: string;
  readonly quota: string;
}

/** Of new rows: free, and not yet taken for unused. */
const A_WHILE_AGO = `${NOW} - ${microseconds(UNUSED_MS / 2)}`;

/** Who want so many, and a tenth of all, wait for each other once they have met: else each locks a part of the places, and none finds enough. */
const IN_TURN_FROM = 100;

/** Each statement waits its turn in a busy pool, while as many names may be added as there are callers. */
const REMOVED_AT_ONCE = 25;

/** A row whose time has passed says no more than one that is not there. By their key, so that no other name is locked. */
function unusedIn(query: Query, table: string, time: string): UnusedNames {
  const isOld = (column: string): string => `${column} < ${NOW} - ${microseconds(UNUSED_MS)}`;
  const look = `select name, ${isOld(`max(${time})`)} as is_unused from ${table} where name > ? group by name order by name limit ?`;
  return new UnusedNames(async (after) => {
    const { rows } = await query(look, [bytes(after), SCAN_LIMITS]);
    const unused = rows.filter(({ is_unused }) => Number(is_unused) === 1).map(({ name }) => name);
    while (unused.length > 0) {
      const names = unused.splice(0, REMOVED_AT_ONCE);
      const theirs = `name in (${names.map(() => '?').join(', ')})`;
      const remove = `delete ${table} from ${table} force index (primary) where ${theirs} and ${isOld(time)}`;
      await query(withoutSafeUpdates(remove), names);
    }
    return rows.length < SCAN_LIMITS ? undefined : String(rows.at(-1)!['name']);
  }, SCAN_LIMITS);
}

export class MysqlMeters implements RateLimitStore {
  readonly pool: PoolLimits | undefined;
  readonly #query: Query;
  readonly #tables: MeterTables;
  readonly #unusedRates: UnusedNames;
  readonly #unusedQuotas: UnusedNames;

  constructor(query: Query, tables: MeterTables, pool?: PoolLimits) {
    this.pool = pool;
    this.#query = query;
    this.#tables = tables;
    this.#unusedRates = unusedIn(query, tables.meter, 'tat');
    this.#unusedQuotas = unusedIn(query, tables.quota, 'free_at');
  }

  /**
   * The generic cell rate algorithm: one time per name, up to which everything has been spent. One row is one queue. Who spends ahead may do so while that time is no further away
   * than the whole burst; so it is never further than twice that, unless the server's clock was set back or the rate was lower before.
   */
  async consume(
    name: string,
    amount: number,
    { perSecond, burst }: TokenBucket,
    ahead: boolean = false,
  ): Promise<ConsumeResult> {
    const { meter } = this.#tables;
    const key = bytes(name);
    const [cost, most] = [amount, burst].map((units) => (units / perSecond) * 1_000_000) as [number, number];
    const spent = `greatest(tat - ${NOW}, 0)`;
    const consume = `update ${meter} set tat = ${NOW} + last_insert_id(${spent} + ?) where name = ? and ${spent} + ? <= ?`;
    for (let isCorrected = false, races = 0; ; ) {
      const { count, id } = await this.#query(consume, [
        Math.ceil(cost),
        key,
        ahead ? 0 : Math.floor(cost),
        Math.ceil(most),
      ]);
      if (count > 0) {
        const aheadMs = (Number(cost > 0 ? returnedId(id, meter) : id) - Math.ceil(most)) / 1000;
        return ahead && aheadMs > 0 ? { waitMs: aheadMs, isAhead: true } : { waitMs: 0 };
      }
      const [row] = (await this.#query(`select ${spent} as spent from ${meter} where name = ?`, [key])).rows;
      if (row === undefined) {
        await this.#query(`insert ignore into ${meter} (name, tat) values (?, ${A_WHILE_AGO})`, [key]);
        this.#unusedRates.addedNow(name);
        continue;
      }
      if (Number(row['spent']) + Math.floor(cost) <= Math.ceil(most) && races++ < RACES_MAX) continue;
      const furthest = 2 * Math.ceil(most);
      if (isCorrected || Number(row['spent']) <= furthest)
        return { waitMs: Math.max(1, (Number(row['spent']) + cost - most) / 1000) };
      const correct = `update ${meter} set tat = ${NOW} + ? where name = ? and tat > ${NOW} + ?`;
      await this.#query(correct, [Math.ceil(most), key, furthest]);
      isCorrected = true;
    }
  }

  /**
   * Each place counts one call at a time, for the length of the window: so it does not matter where a window begins. Takes as many as are wanted or none, and at first waits for nobody: what
   * others are just taking is not there.
   */
  async consumeWithin(
    name: string,
    amount: number,
    { max, windowMs }: Quota,
    again?: () => void,
  ): Promise<{ waitMs: number }> {
    const { quota } = this.#tables;
    const [key, window] = [bytes(name), microseconds(windowMs)];
    const isMuch = amount >= Math.max(IN_TURN_FROM, max / 10);
    const acquire = (waits: boolean): string => `update (
  select place, count(*) over () as found from (
    select place from ${quota} force index (free) where name = ? and place < ? and free_at <= ${NOW}
    order by free_at limit ? for update${waits ? '' : ' skip locked'}) f
) s join ${quota} q on q.name = ? and q.place = s.place set q.free_at = ${NOW} + ? where s.found = ?`;
    const wait = `select (select count(*) from ${quota} where name = ? and place < ?) as places, max(free_at) - ${NOW} as wait,
  (select max(free_at) from ${quota} where name = ?) - ${NOW} as longest
from (select free_at from ${quota} where name = ? and place < ? order by free_at limit ?) f`;
    for (let made: Rows | undefined, races = 0; ; ) {
      again?.();
      const { count } = await this.#query(withoutSafeUpdates(acquire(isMuch && races > 0)), [
        key,
        max,
        amount,
        key,
        window,
        amount,
      ]);
      if (count > 0) return { waitMs: 0 };
      const [row] = (await this.#query(wait, [key, max, key, key, max, amount])).rows;
      const rows = Number(row?.['places'] ?? 0);
      if (rows >= amount && Number(row?.['wait'] ?? 0) <= 0 && races++ < (rows < max ? 1 : RACES_MAX)) {
        // They may be being removed as unused, which takes longer: this waits until they are gone.
        if (Number(row?.['wait']) < -microseconds(UNUSED_MS))
          await this.#query(
            `select place from ${quota} force index (primary) where name = ? limit 1 lock in share mode`,
            [key],
          );
        continue;
      }
      [made, races] = [moreRows(rows, made, amount, max), 0];
      if (made === undefined) {
        const waitMs = Math.max(1, Number(row?.['wait'] ?? 0) / 1000);
        // The server's clock was set back, or the window was longer before.
        if (Number(row?.['longest']) / 1000 > windowMs + 1) await this.#correct(key, window);
        return { waitMs: Math.min(waitMs, Math.max(1, windowMs)) };
      }
      await this.#query(
        `insert ignore into ${quota} (name, place, free_at) select ?, i, ${A_WHILE_AGO} from ${NUMBERS} where i >= ? and i < ?`,
        [key, ...made],
      );
      if (rows === 0) this.#unusedQuotas.addedNow(name);
    }
  }

  async left(name: string, limit: TokenBucket | Quota): Promise<number> {
    const { meter, quota } = this.#tables;
    if ('perSecond' in limit) {
      const spent = `select greatest(tat - ${NOW}, 0) as spent from ${meter} where name = ?`;
      const [row] = (await this.#query(spent, [bytes(name)])).rows;
      return limit.burst - (Number(row?.['spent'] ?? 0) * limit.perSecond) / 1_000_000;
    }
    const taken = `select count(*) as taken from ${quota} where name = ? and place < ? and free_at > ${NOW}`;
    const [row] = (await this.#query(taken, [bytes(name), limit.max])).rows;
    return limit.max - Number(row?.['taken']);
  }

  async reset(name: string): Promise<void> {
    const { meter, quota } = this.#tables;
    await this.#query(`update ${meter} set tat = ${A_WHILE_AGO} where name = ?`, [bytes(name)]);
    const taken = `where name = ? and free_at > ${NOW}`;
    const [row] = (await this.#query(`select count(*) as taken from ${quota} ${taken}`, [bytes(name)])).rows;
    const count = Number(row?.['taken'] ?? 0);
    // By the index that takers lock first, or they deadlock. With a limit, or the row after the last is locked too, which is of another name.
    const free = `update ${quota} force index (free) set free_at = ${A_WHILE_AGO} ${taken} order by free_at limit ?`;
    // Who waits behind another reset may be undone for each row that this one moves.
    if (count > 0) await repeatOnConflict(() => this.#query(withoutSafeUpdates(free), [bytes(name), count]), count);
  }

  async #correct(key: Buffer, window: number): Promise<void> {
    const correct = `update ${this.#tables.quota} set free_at = ${NOW} + ? where name = ? and free_at > ${NOW} + ?`;
    await this.#query(withoutSafeUpdates(correct), [window, key, window]);
  }
}
