/** Exact sliding windows, with one row per slot as `quota-rows.ts` describes. The column `place` is the slot number. */
import type { ConsumeResult, Quota, RateLimitUsage } from '../../../ports/backend.ts';
import { moreRows, RACES_MAX, type Rows } from '../../sql/quota-rows.ts';
import { UNUSED_MS, type UnusedNames } from '../../sql/unused-names.ts';
import { type Query, repeatOnConflict } from '../client.ts';
import { bytes, microseconds, NOW, NUMBERS, withoutSafeUpdates } from '../expressions.ts';
import { RECENT_PAST, unusedRowsOf } from './unused-rows.ts';

/**
 * Callers that want this many slots, and a tenth of the quota, wait for each other after a collision. Otherwise each
 * would lock some of the slots, and none would find enough.
 */
const LARGE_AMOUNT = 100;

export class ExactWindows {
  readonly #query: Query;
  readonly #table: string;
  readonly #unused: UnusedNames;

  constructor(query: Query, table: string) {
    this.#query = query;
    this.#table = table;
    this.#unused = unusedRowsOf(query, table, 'free_at');
  }

  async consume(
    name: string,
    amount: number,
    quota: Quota,
    again: (() => void) | undefined,
    withUsage: boolean,
  ): Promise<ConsumeResult> {
    const waitMs = await this.#takeSlots(name, amount, quota, again);
    // The call has been decided, and must not fail because of this query.
    return withUsage ? { waitMs, ...(await this.usage(name, quota).catch(() => ({}))) } : { waitMs };
  }

  async usage(name: string, { max }: Quota): Promise<RateLimitUsage> {
    const usage = `select count(*) as taken, max(free_at) - ${NOW} as longest from ${this.#table} where name = ? and place < ? and free_at > ${NOW}`;
    const [row] = (await this.#query(usage, [bytes(name), max])).rows;
    return { remaining: max - Number(row?.['taken']), resetMs: Number(row?.['longest'] ?? 0) / 1000 };
  }

  async reset(name: string): Promise<void> {
    const [table, key] = [this.#table, bytes(name)];
    const taken = `where name = ? and free_at > ${NOW}`;
    const [row] = (await this.#query(`select count(*) as taken from ${table} ${taken}`, [key])).rows;
    const count = Number(row?.['taken'] ?? 0);
    // Use the index that callers lock first, or they deadlock. Without the limit, the next name's row is locked too.
    const free = `update ${table} force index (free) set free_at = ${RECENT_PAST} ${taken} order by free_at limit ?`;
    // A reset that waits behind another can be rolled back once for each row that the other one moves.
    if (count > 0) await repeatOnConflict(() => this.#query(withoutSafeUpdates(free), [key, count]), count);
  }

  /** Takes all the slots or none. Returns 0 if it took them, or else the time to wait. */
  async #takeSlots(name: string, amount: number, { max, windowMs }: Quota, again?: () => void): Promise<number> {
    const [table, key, window] = [this.#table, bytes(name), microseconds(windowMs)];
    const isLarge = amount >= Math.max(LARGE_AMOUNT, max / 10);
    const take = (waitsForLocks: boolean): string => `update (
  select place, count(*) over () as found from (
    select place from ${table} force index (free) where name = ? and place < ? and free_at <= ${NOW}
    order by free_at limit ? for update${waitsForLocks ? '' : ' skip locked'}) f
) s join ${table} q on q.name = ? and q.place = s.place set q.free_at = ${NOW} + ? where s.found = ?`;
    const inspect = `select (select count(*) from ${table} where name = ? and place < ?) as slots, max(free_at) - ${NOW} as wait,
  (select max(free_at) from ${table} where name = ?) - ${NOW} as longest
from (select free_at from ${table} where name = ? and place < ? order by free_at limit ?) f`;
    for (let inserted: Rows | undefined, races = 0; ;) {
      again?.();
      const { count } = await this.#query(withoutSafeUpdates(take(isLarge && races > 0)), [
        key,
        max,
        amount,
        key,
        window,
        amount,
      ]);
      if (count > 0) return 0;
      const [row] = (await this.#query(inspect, [key, max, key, key, max, amount])).rows;
      const [slots, wait] = [Number(row?.['slots'] ?? 0), Number(row?.['wait'] ?? 0)];
      if (slots >= amount && wait <= 0 && races++ < (slots < max ? 1 : RACES_MAX)) {
        // The rows may be locked because they are being deleted as unused. Wait until they are gone.
        const awaitCleanup = `select place from ${table} force index (primary) where name = ? limit 1 lock in share mode`;
        if (wait < -microseconds(UNUSED_MS)) await this.#query(awaitCleanup, [key]);
        continue;
      }
      [inserted, races] = [moreRows(slots, inserted, amount, max), 0];
      if (inserted === undefined) {
        // The server's clock was set back, or the window has been shortened.
        const shorten = `update ${table} set free_at = ${NOW} + ? where name = ? and free_at > ${NOW} + ?`;
        if (Number(row?.['longest']) / 1000 > windowMs + 1)
          await this.#query(withoutSafeUpdates(shorten), [window, key, window]);
        return Math.max(1, Math.min(wait / 1000, windowMs));
      }
      await this.#query(
        `insert ignore into ${table} (name, place, free_at) select ?, i, ${RECENT_PAST} from ${NUMBERS} where i >= ? and i < ?`,
        [key, ...inserted],
      );
      if (slots === 0) this.#unused.addedNow(name);
    }
  }
}
